-- Counts up to 10,000 of the tasks that claims have set aside for p_key (see _oversized_wait) and that still cost more than p_rate. task_id
-- and cost describe the most expensive one.
create or replace function pgqueue._count_oversized(
	p_namespace text, p_key text, p_rate integer, out tasks bigint, out task_id uuid, out cost integer)
returns record
language plpgsql
stable
strict
as $$
declare
	v_above constant text := pgqueue._oversized_wait(p_key, p_rate);
	v_highest constant text := pgqueue._oversized_wait(p_key, {{ template "max rate" }});
begin
	select count(*), (array_agg(w.id order by w.waits_for desc, w.id))[1], right(max(w.waits_for), 10)::integer into tasks, task_id, cost
	from (
		select t.id, t.waits_for from pgqueue.task_live t
		where t.namespace = p_namespace and t.waits_for > v_above and t.waits_for <= v_highest
		order by t.waits_for desc limit {{ template "max scanned" }}
	) w;
end
$$;
