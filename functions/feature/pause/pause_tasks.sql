create or replace function pgqueue.pause_tasks(
	task_name text default null,
	fairness_key text default null,
	namespace text default null,
	exact boolean default null)
returns boolean
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "hot profile" }}
as $$
declare
	v_namespace text := pgqueue._authorized('pause_tasks', pause_tasks.namespace);
	v_now timestamptz := pgqueue._now();
	v_kind text := pgqueue._pause_kind(v_namespace, pause_tasks.task_name, pause_tasks.fairness_key, pause_tasks.exact);
	v_key text := coalesce(pause_tasks.task_name, pause_tasks.fairness_key);
	v_pauses bigint;
	v_ids uuid[];
begin
	insert into pgqueue.pause (namespace, key, kind, paused_at)
	values (v_namespace, v_key, v_kind, case when pgqueue._require_primary_key('pgqueue.pause') then v_now end)
	on conflict do nothing;
	if not found then
		return false;
	end if;
	select count(*) into v_pauses from pgqueue.pause p where p.namespace = v_namespace;
	if v_pauses > 1000 then
		raise exception using errcode = '22023', message = 'a namespace can have at most 1000 paused task types and fairness keys';
	end if;
	-- The row inserted above is enough to stop claims. A task is shown as paused only once its waits_for column names the pause, which
	-- maintenance does later. Set that column now for the matching tasks among the namespace's oldest 2000, so that a small backlog is
	-- shown as paused immediately.
	v_ids := array(
		select t.id
		from (select o.id, o.name, o.fairness_key from pgqueue.task_live o where o.namespace = v_namespace order by o.id limit 2000) t
		where t.name = pause_tasks.task_name or t.fairness_key = pause_tasks.fairness_key);
	perform pgqueue._notify(v_namespace, q) from pgqueue._apply_pauses(v_namespace, v_ids, v_now) a, unnest(a.woken) q;
	perform pgqueue._audit(v_namespace, 'pause_tasks',
		jsonb_build_object('task_name', pause_tasks.task_name, 'fairness_key', pause_tasks.fairness_key));
	return true;
end
$$;
comment on function pgqueue.pause_tasks is
'Stops claims of one task type or one fairness key, in all queues, until resume_tasks. Returns false if it was paused already. The pause applies on commit, also to tasks that are enqueued or retried later. Running tasks continue, and held tasks use no attempts but can expire.
Held tasks are READY and get the wait reason pause type NAME or pause fairness KEY. For a large backlog, wake_step does that in the background.
task_name, fairness_key: pass exactly one. A class such as tenant:* is not accepted. exact: if true, such a text is taken as one key, whose tenant is named *; default false. Searches still read that text as the class. namespace: default ''default''.
Errors: 22023 bad argument, or more than 1000 pauses.';
