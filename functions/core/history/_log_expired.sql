-- Counts the tasks p_task_ids, which have just expired, by queue and type, and appends the counts to count_log. Maintenance later moves the
-- counts to the table statistic, and the public function count_expired reads both tables.
create or replace function pgqueue._log_expired(p_namespace text, p_task_ids uuid[], p_now timestamptz)
returns void
language plpgsql
as $$
declare
	v_id constant uuid := pgqueue._new_id(p_now);
	v_tallies pgqueue._expiry_tally[];
begin
	select array_agg(row(g.queue, g.name, p_now, g.tasks)::pgqueue._expiry_tally order by g.queue, g.name) into v_tallies
	from (
		select t.queue, t.name, count(*) as tasks
		from unnest(p_task_ids) i (id)
		cross join lateral (select o.queue, o.name from pgqueue.task_live o where o.namespace = p_namespace and o.id = i.id limit 1) t
		group by t.queue, t.name
	) g;
	insert into pgqueue.count_log (namespace, id, tallies, expired) values (p_namespace, v_id, '{}', v_tallies);
end
$$;
