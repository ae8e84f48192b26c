-- The limits of a resource key: its own, or else those of its class. The row * replaces the default capacity of 1. Only the upgrade from
-- schema 3, which did not enforce resource keys, writes that row.
create or replace function pgqueue._limits(
	p_namespace text, p_key text, out capacity integer, out rate integer, out per interval, out closed_until timestamptz)
returns setof record
language sql
stable
parallel safe
as $$
select coalesce(s.capacity, c.capacity, case when coalesce(s.rate, c.rate) is not null then 1000 end,
		(select o.capacity from pgqueue.scope o where o.namespace = p_namespace and o.key = '*' limit 1), 1),
	coalesce(s.rate, c.rate),
	case when s.rate is null then c.per else s.per end, greatest(s.closed_until, c.closed_until)
from (values (1)) one (row)
left join lateral (select o.* from pgqueue.scope o where o.namespace = p_namespace and o.key = p_key limit 1) s on true
left join lateral (select o.* from pgqueue.scope o where o.namespace = p_namespace and o.key = pgqueue._class(p_key) limit 1) c on true
$$;
