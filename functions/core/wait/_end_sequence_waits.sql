-- Removes the sequence wait reason from READY tasks that were waiting for earlier tasks in their sequences, and returns the queues to
-- notify. A task becomes claimable if it has no other wait reason (see _is_wait). p_ctids identifies the tasks' rows, which the caller has
-- locked.
--
-- The sequence wait reason always comes last among a task's reasons (see _ordered_waits). So it is stored in waits_for if it is the only
-- reason, and in also_waits_for otherwise.
create or replace function pgqueue._end_sequence_waits(p_namespace text, p_ctids tid[], p_now timestamptz)
returns text[]
language plpgsql
volatile
as $$
declare
	v_queues text[];
	v_dues timestamptz[];
begin
	with released as (
		update pgqueue.task_live t
		set waits_for = case when t.also_waits_for is not null then t.waits_for end,
			also_waits_for = nullif(array_remove(t.also_waits_for, pgqueue._sequence_wait(t.sequence_key)), '{}'),
			claimable = pgqueue._claimable(t.status, case when t.also_waits_for is not null then t.waits_for end), requeued_at = p_now
		where t.namespace = p_namespace and t.ctid = any (p_ctids)
		returning t.queue, t.run_after, t.claimable
	)
	select array_agg(q.queue), array_agg(q.due) into v_queues, v_dues
	from (select r.queue, min(r.run_after) as due from released r where r.claimable group by r.queue) q;
	return array(select l
		from unnest(v_queues, v_dues) q (queue, due) cross join lateral pgqueue._queues_to_notify(p_namespace, q.queue, p_now, q.due) l);
end
$$;
