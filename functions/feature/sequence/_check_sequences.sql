-- Advances sequences in which the entry that has the turn to run no longer has a task. Maintenance calls this function with those rows of
-- sequence_entry in p_ctids. For each sequence, it skips the entries without a task and passes the turn to the next task. If there is no
-- next task, _retire_sequences marks the sequence as idle or deletes it. The OUT parameters are:
-- woken: the queues to notify, or null if no turn was passed.
-- more: true if the caller should call again, because some sequence reached the limit of v_max_skip skipped entries per call.
-- changed: how many sequences were advanced, marked as idle or deleted.
create or replace function pgqueue._check_sequences(
	p_namespace text, p_ctids tid[], p_now timestamptz, out woken text[], out more boolean, out changed bigint)
returns record
language plpgsql
volatile
as $$
declare
	v_max_skip constant integer := greatest(10000 / cardinality(p_ctids), 10);
	v_keys uuid[];
	v_before bigint[];
	v_numbers bigint[];
	v_done uuid[];
begin
	select array_agg(e.key), array_agg(e.number) into v_keys, v_before
	from (
		select o.key, o.number
		from pgqueue.sequence_entry o
		where o.namespace = p_namespace and o.ctid = any (p_ctids) and o.has_turn
			and (select true from pgqueue.task t where t.namespace = p_namespace and t.id = o.task_id limit 1) is null
			and pgqueue._lockable(o.xmin, o.xmax, o.tableoid, o.ctid)
		for no key update skip locked
	) e;
	v_numbers := pgqueue._skip_vacant_entries(p_namespace, v_keys, v_before, v_max_skip, p_now);
	p_ctids := array(
		select (select o.ctid from pgqueue.sequence_entry o where o.namespace = p_namespace and o.key = h.key and o.number = h.number)
		from unnest(v_keys, v_numbers) with ordinality h (key, number, ordinal)
		order by h.ordinal);
	select p.passed, p.woken into v_done, woken from pgqueue._pass_turns(p_namespace, v_keys, v_numbers, p_ctids, p_now) p;
	v_done := v_done || pgqueue._retire_sequences(p_namespace, v_keys, v_numbers, p_now);
	select count(*) filter (where i.number > i.before or i.key = any (v_done)), bool_or(i.number - i.before = v_max_skip) into changed, more
	from unnest(v_keys, v_before, v_numbers) i (key, before, number);
end
$$;
