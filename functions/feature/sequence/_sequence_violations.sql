-- Returns a row for each violated invariant of sequences, for check_invariants.
create or replace function pgqueue._sequence_violations(p_namespace text)
returns setof pgqueue.violation
language plpgsql
stable
as $$
begin
	return query
	select p_namespace, 'a pending task has a place in its sequence, and waits until its turn', t.id,
		format('it is %s, waits for %s and %s', t.status, pgqueue._waits(t.waits_for, t.also_waits_for),
			case when e.has_turn then 'has the turn' when not e.has_turn then 'does not have the turn' else 'has no place' end)
	from pgqueue.task_live t
	left join lateral {{ template "entry of" "t.id" }} e on true
	where t.namespace = p_namespace and t.sequence_key is not null and t.status in ('READY', 'RUNNING')
		and (e.key = pgqueue._sequence_id(t.sequence_key)
			and e.has_turn <> (pgqueue._sequence_wait(t.sequence_key) = any (pgqueue._waits(t.waits_for, t.also_waits_for)))) is not true
	union all
	select p_namespace, 'only an unsuccessful task halts its sequence, and other settled tasks leave it', e.task_id,
		format('it is %s, and halts is %s', t.status, e.halts)
	from pgqueue.sequence_entry e
	cross join lateral (select o.status from pgqueue.task o where o.namespace = p_namespace and o.id = e.task_id limit 1) t
	where e.namespace = p_namespace and (t.status = 'SUCCESSFUL' or e.halts = (t.status in ('READY', 'RUNNING')))
	union all
	select p_namespace, 'a sequence has consecutive entries, and the first has the turn and a task or a check', null,
		format('sequence %s has %s entries, %s with the turn, and %s row in sequence_lock', s.key, s.entries, s.turns,
			case when s.locks = 1 then 'a' else 'no' end)
	from (
		select u.key, count(u.number) as entries, count(*) filter (where u.has_turn) as turns, count(*) - count(u.number) as locks,
			min(u.number) as first_number, max(u.number) as last_number,
			min(u.number) filter (where u.has_turn and u.attended) as turn_number
		from (
			select e.key, e.number, e.has_turn, e.task_id is not null or e.check_at is not null as attended
			from pgqueue.sequence_entry e
			where e.namespace = p_namespace
			union all
			select l.key, null, null, null from pgqueue.sequence_lock l where l.namespace = p_namespace
		) u
		group by u.key
	) s
	where (s.locks = 1 and s.turns = 1 and s.turn_number = s.first_number and s.entries = s.last_number - s.first_number + 1) is not true;
end
$$;
