-- Counts and deletes the oldest rows of count_log, about p_max entries. Returns whether more may be left. The caller holds the archive chore.
create or replace function pgqueue._count_logged(p_namespace text, p_now timestamptz, p_max integer)
returns boolean
language plpgsql
as $$
declare
	v_last uuid;
	v_more boolean;
	v_tallies pgqueue._tally[];
begin
	-- An entry takes about 100 bytes, and the size of an array is known without reading it.
	select (array_agg(l.id order by l.id desc) filter (where l.earlier / 100 < p_max))[1], count(*) = p_max or max(l.earlier) / 100 >= p_max into v_last, v_more
	from (
		select o.id, sum(o.bytes) over (order by o.id) - o.bytes as earlier
		from (select c.id, pg_column_size(c.tallies) as bytes from pgqueue.count_log c where c.namespace = p_namespace order by c.id limit p_max) o
	) l;
	if v_last is null then
		return false;
	end if;
	with taken as (
		delete from pgqueue.count_log l where l.namespace = p_namespace and l.id <= v_last returning l.tallies
	)
	select array_agg(e.tally) into v_tallies from (select unnest(t.tallies) as tally from taken t) e;
	perform pgqueue._count(p_namespace, v_tallies, p_now);
	return v_more;
end
$$;
