-- Returns the row filter and column list of each pgqueue table that is named in a publication.
-- id: the table. filtered: the columns that its row filter uses. listed: its column list, or null if it has none.
-- PostgreSQL 14 lacks the catalog columns for row filters and column lists (prqual and prattrs). The query reads them through to_jsonb, so
-- that it is valid on that version too.
create or replace function pgqueue._publication_limits(out publication name, out id regclass, out filtered name[], out listed name[])
returns setof record
language sql
stable
parallel safe
as $$
select p.pubname, c.oid::regclass,
	array(
		select a.attname from pg_attribute a
		where a.attrelid = c.oid and a.attnum > 0 and to_jsonb(r) ->> 'prqual' ~ format(E':varattno %s\\M', a.attnum)),
	(select array_agg(a.attname) from pg_attribute a where a.attrelid = c.oid and to_jsonb(r) -> 'prattrs' @> to_jsonb(a.attnum))
from pg_publication_rel r
join pg_publication p on p.oid = r.prpubid
join pg_class c on c.oid = r.prrelid
where c.relnamespace = 'pgqueue'::regnamespace
$$;
