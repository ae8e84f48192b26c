-- This function writes nothing, but is declared volatile so that it sees a task that the calling statement has just claimed. A stable
-- function would use that statement's snapshot, in which the task is not yet RUNNING.
create or replace function pgqueue.get_checkpoint(
	task_id uuid,
	lease_number integer,
	namespace text default null,
	errors boolean default null)
returns pgqueue.task_checkpoint
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "hot profile" }}
as $$
declare
	v_namespace text := pgqueue._authorized('get_checkpoint', get_checkpoint.namespace);
	v_checkpoint pgqueue.task_checkpoint;
begin
	select coalesce(t.generation, t.id), (
			select coalesce(jsonb_object_agg(s.name, jsonb_build_object('kind', s.kind, 'state', s.state, 'position', s.position,
					'result', case when s.kind <> 'CHILD_WAIT' then s.result end)
				|| case when s.signals is null then '{}' else jsonb_build_object('signals', s.signals) end), '{}')
			from (
				-- An open wait has no saved_at, so it follows everything that has ended.
				select s.name, s.kind, s.state, s.result, s.signals, row_number() over (order by s.saved_at, least(s.deadline, case
					when s.kind = 'SIGNAL' and s.state = 'WAITING' then (
						select min(g.sent_at) from pgqueue.signal g
						where g.namespace = v_namespace and g.task_id = get_checkpoint.task_id
							and g.generation = {{ template "signal generation" "t" }} and g.name = any (coalesce(s.signals, array[s.name])))
					end), s.number, s.name) as position
				from pgqueue.step s
				where s.namespace = v_namespace and s.task_id = get_checkpoint.task_id and (s.state <> 'FAILED' or get_checkpoint.errors)
			) s
		), t.progress
	into v_checkpoint
	from pgqueue.task_live t
	where t.namespace = v_namespace and t.id = get_checkpoint.task_id and t.lease_number = get_checkpoint.lease_number
		and t.status = 'RUNNING';
	if not found then
		perform pgqueue._raise_lease_lost(get_checkpoint.task_id, get_checkpoint.lease_number);
	end if;
	return v_checkpoint;
end
$$;
comment on function pgqueue.get_checkpoint is
'Returns what a handler needs to continue a task: its steps, its progress and the basis of its idempotency keys. Call it once per attempt, before the first step.
Each step has a position, from 1. Steps and waits that have ended come first, in the order in which they were stored, and then the open waits, by their first signal or their deadline. A handler with concurrent branches passes them in that order, so that a race has the same winner in every run.
task_id, lease_number: from claim. namespace: default ''default''. errors: include the errors of save_step_error, as steps in state FAILED; default false.
Errors: PQ011 the task is no longer running under this lease number.';
