-- The row filters and column lists that publications have on the queue's tables, with the names of the columns that they use.
-- PostgreSQL 14 has neither, so they are read through JSON.
create or replace function pgqueue._publication_limits(out publication name, out id regclass, out filtered name[], out listed name[])
returns setof record
language sql
stable
parallel safe
as $$
select p.pubname, c.oid::regclass,
	array(
		select a.attname from pg_attribute a
		where a.attrelid = c.oid and a.attnum > 0 and to_jsonb(r) ->> 'prqual' ~ format(':varattno %s\M', a.attnum)),
	(select array_agg(a.attname) from pg_attribute a where a.attrelid = c.oid and to_jsonb(r) -> 'prattrs' @> to_jsonb(a.attnum))
from pg_publication_rel r
join pg_publication p on p.oid = r.prpubid
join pg_class c on c.oid = r.prrelid
where c.relnamespace = 'pgqueue'::regnamespace
$$;
