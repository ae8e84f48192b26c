-- Returns up to p_limit resource keys that have oversized tasks (see _oversized_wait), starting after p_after. It reads one entry of
-- task_wait_idx per key.
create or replace function pgqueue._oversized_keys(p_namespace text, p_after text, p_limit integer)
returns text[]
language plpgsql
stable
as $$
declare
	v_after constant text := pgqueue._oversized_wait(p_after, 0);
	v_first text := coalesce(left(v_after, -10) || ':', 'refused cost '); -- ':' is the character after the digits
	v_keys text[];
begin
	select t.waits_for into v_first from pgqueue.task_live t
	where t.namespace = p_namespace and t.waits_for > v_first and t.waits_for < 'refused cost!'
	order by t.waits_for limit 1;
	if not found then
		return null;
	end if;
	with recursive cheapest (reason, number) as (
		select v_first collate "C", 1
		union all
		select n.waits_for, c.number + 1
		from cheapest c
		cross join lateral (
			select t.waits_for from pgqueue.task_live t
			where t.namespace = p_namespace and t.waits_for > left(c.reason, -10) || ':' and t.waits_for < 'refused cost!'
			order by t.waits_for limit 1
		) n
		where c.number < p_limit
	)
	select array_agg(substring(c.reason from '".*"')::jsonb #>> '{}' order by c.number) into v_keys from cheapest c;
	return v_keys;
end
$$;
