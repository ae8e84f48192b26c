-- Reports up to three halted sequences, choosing those that are halted by the oldest tasks. If more sequences are halted, it also reports
-- their total number. Finally, it reports one task that is next in its sequence, but has waited over two minutes for maintenance to unblock
-- it.
create or replace function pgqueue._diagnose_sequences(p_namespace text, p_now timestamptz)
returns setof pgqueue.finding
language plpgsql
stable
set enable_seqscan = off
set cpu_index_tuple_cost = 100
set plan_cache_mode = force_generic_plan
set jit = off
as $$
declare
	v_overdue constant timestamptz := p_now - interval '2 minutes';
	v_halted bigint;
	v_next uuid;
	v_expired boolean;
	v_sequence pgqueue.halted_sequence;
begin
	for v_sequence in select s.* from pgqueue._halted_sequences(p_namespace, null, 3) s loop
		select pgqueue._past_expiry(t.expires_at, p_now) into v_expired from pgqueue.task t
		where t.namespace = p_namespace and t.id = v_sequence.task_id;
		return next row('sequences', 'WARNING', p_namespace,
			format('Sequence %s is halted: task %s of type %s became %s %s ago, and %s behind it.', to_jsonb(v_sequence.sequence_key),
				v_sequence.task_id, v_sequence.task_name, v_sequence.status, pgqueue._format_duration(p_now - v_sequence.finished_at),
				case v_sequence.tasks_behind when 1 then '1 task waits' when 10000 then 'at least 10000 tasks wait'
					else v_sequence.tasks_behind || ' tasks wait' end),
			format(case when v_expired
				then 'It has expired. Continue without it: `select pgqueue.discard(%1$L, %2$L)`, or run it anyway: '
					'`select pgqueue.retry(%1$L, %2$L, ignore_expiry => true)`.'
				else 'Run it again with `select pgqueue.retry(%1$L, %2$L)`, or continue without it: `select pgqueue.discard(%1$L, %2$L)`. '
					'If its payload is wrong, copy_task with discard_original runs a corrected copy in its place.' end,
				v_sequence.task_id, p_namespace))::pgqueue.finding;
	end loop;
	select count(*) into v_halted
	from (select from pgqueue.sequence_entry e where e.namespace = p_namespace and e.halts and e.has_turn order by e.task_id limit 10000) s;
	if v_halted > 3 then
		return next row('sequences', 'WARNING', p_namespace,
			format('%s%s sequences are halted in all.', case when v_halted = 10000 then 'At least ' end, v_halted),
			format('`select * from pgqueue.list_halted_sequences(namespace => %L)` lists them.', p_namespace))::pgqueue.finding;
	end if;
	select n.task_id into v_next
	from (
		select e.key, e.number, e.check_at from pgqueue.sequence_entry e
		where e.namespace = p_namespace and e.check_at < v_overdue
		order by e.check_at desc
		limit 10000
	) c
	cross join lateral (
		select o.task_id from pgqueue.sequence_entry o
		where o.namespace = p_namespace and o.key = c.key and o.number between c.number + 1 and c.number + 100
			and (o.task_id is not null) is true
		order by o.number
		limit 1
	) n
	order by c.check_at, n.task_id
	limit 1;
	if found then
		return next row('sequences', 'CRITICAL', p_namespace,
			format('Task %s is next in its sequence, but has not got its turn: maintenance is not running, '
				'or an open transaction has locked it.', v_next),
			format('`select pgqueue.wake_step(%L)`. Go workers call it automatically; without them, schedule it or maintain.',
				p_namespace))::pgqueue.finding;
	end if;
end
$$;
