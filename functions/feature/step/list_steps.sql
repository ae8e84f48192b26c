create or replace function pgqueue.list_steps(
	task_id uuid,
	namespace text default null,
	errors boolean default null)
returns setof pgqueue.task_step
language plpgsql
stable
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "hot profile" }}
as $$
declare
	v_namespace text := pgqueue._authorized('list_steps', list_steps.namespace);
	v_generation uuid;
	v_received text[];
begin
	select {{ template "signal generation" "t" }} into v_generation
	from pgqueue.task t
	where t.namespace = v_namespace and t.id = list_steps.task_id;
	if not found then
		return;
	end if;
	select array_agg(s.signals[1]) into v_received
	from pgqueue.step s
	where s.namespace = v_namespace and s.task_id = list_steps.task_id and s.state = 'DONE' and s.signals is not null;
	return query
	select coalesce(s.name, g.name)::text, coalesce(case when s.kind <> 'CHILD_WAIT' then s.result end, g.value),
		coalesce(s.saved_at, g.sent_at), coalesce(s.kind, 'SIGNAL'),
		case when s.state <> 'WAITING' or g.name is null then s.state when g.value is null then 'TIMED_OUT' else 'UNREAD' end,
		coalesce(s.created_at, g.sent_at), s.deadline
	from (
		select o.* from pgqueue.step o
		where o.namespace = v_namespace and o.task_id = list_steps.task_id and (o.state <> 'FAILED' or list_steps.errors)
	) s
	full join (
		select o.* from pgqueue.signal o where o.namespace = v_namespace and o.task_id = list_steps.task_id and o.generation = v_generation
	) g on g.namespace = s.namespace and g.name = s.name and s.kind = 'SIGNAL' and s.signals is null
	where s.name is not null or (g.name = any (v_received)) is not true
	order by s.number, s.created_at, g.sent_at, g.name;
end
$$;
comment on function pgqueue.list_steps is
'Lists a task''s steps, sleeps and waits in the order in which its handler reached them, followed by the signals that it has not waited for yet. Returns no rows for an unknown task. namespace: default ''default''. errors: include the errors of save_step_error, as steps in state FAILED; default false.';
