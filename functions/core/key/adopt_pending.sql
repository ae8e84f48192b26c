create or replace function pgqueue.adopt_pending(
	task_name text,
	namespace text default null)
returns setof pgqueue.adoption
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "lookup profile" }}
as $$
declare
	v_namespace text := pgqueue._authorized('adopt_pending', adopt_pending.namespace);
	v_now timestamptz := pgqueue._now();
	v_type pgqueue.task_type;
	v_key_name constant text := pgqueue._key_name(v_namespace, adopt_pending.task_name);
	v_ids uuid[];
	v_keys text[];
	v_lock_keys uuid[];
	v_errors text[];
	v_wanted boolean[];
	v_taken uuid[];
	v_adopted uuid[];
	v_ordinal integer;
	v_request pgqueue._request;
begin
	select y.* into v_type
	from pgqueue.task_type y
	where y.namespace = v_namespace and y.name = adopt_pending.task_name and num_nonnulls(y.active_selector, y.active_key_template) > 0;
	if not found then
		raise exception using errcode = '22023',
			message = format('task %s has no declared active_key_selector, so no keys can be made for its tasks',
				pgqueue._excerpt(to_jsonb(adopt_pending.task_name))),
			hint = 'Declare one with pgqueue.declare_task().';
	end if;
	select array_agg(k.id), array_agg(k.key), array_agg(case when e.error is null then pgqueue._lock_key(v_key_name, k.key) end),
		array_agg(e.error)
	into v_ids, v_keys, v_lock_keys, v_errors
	from (
		select t.id, coalesce(d.refusal, m.refusal) as refusal, case when v_type.active_selector::text = '$'
			then pgqueue._derived_key(v_namespace, v_key_name, t.queue, t.payload) else coalesce(d.key, m.key) end as key
		from pgqueue.task_live t
		left join lateral pgqueue._declared_key(v_type.name, 'active_key', v_type.active_selector, t.payload, null) d
			on v_type.active_selector::text <> '$'
		cross join lateral pgqueue._template_key(v_type.name, 'active_key', v_type.active_key_template, t.payload, null) m
		where t.namespace = v_namespace and t.name = v_type.name and t.status in ('READY', 'RUNNING') and t.lock_key is null
			and (select true from pgqueue.failure_record r where r.namespace = v_namespace and r.task_id = t.id limit 1) is null
			and not pgqueue._past_expiry({{ template "key expiry" "t" }}, v_now)
		order by t.id
		offset 0
	) k
	cross join lateral (select coalesce((k.refusal).error_message, (pgqueue._key_error('active_key', k.key)).error_message) as error) e;
	-- A task from before the template may hold a key in another spelling.
	for v_ordinal, v_request.active_key, v_request.payload in
		select k.ordinal::integer, k.key, t.payload
		from unnest(v_ids, v_keys, v_lock_keys) with ordinality k (id, key, lock_key, ordinal)
		cross join lateral (select o.payload from pgqueue.task_live o where o.namespace = v_namespace and o.id = k.id limit 1) t
		where k.lock_key is not null and strpos(k.key, E'\\') > 0
	loop
		v_keys[v_ordinal] := coalesce(pgqueue._spelling_in_use(v_namespace, v_request, v_type, 'active_key'), v_request.active_key);
		v_lock_keys[v_ordinal] := pgqueue._lock_key(v_key_name, v_keys[v_ordinal]);
	end loop;
	-- If several tasks have the same key, _take_keys assigns it to the oldest one. But a LATEST request follows the holder or takes its
	-- place in the queue, so the holder must be a RUNNING task, or else the task that would start last. Nobody knows when a RUNNING task
	-- or a wait for a group will end, so such a task is not chosen if the request could then start before an older task.
	if v_type.on_duplicate = 'LATEST' then
		v_wanted := array(
			select row_number() over (partition by k.lock_key order by
				case when k.running and not k.passes_older then k.id end, k.running,
				case when k.in_sequence then k.id end desc nulls last,
				case when k.blocked and not k.passes_older then k.id end,
				greatest(k.run_after, v_now) desc, k.priority, k.run_after desc, k.id desc) = 1
			from (
				select i.id, i.lock_key, t.*,
					(bool_or(t.blocked or t.run_after > v_now) over older or min(t.priority) over older < t.priority) is true
						as passes_older
				from unnest(v_ids, v_lock_keys) i (id, lock_key)
				left join lateral (
					select o.status = 'RUNNING' as running, o.run_after, o.priority, not pgqueue._checked_by_claims(o.waits_for) as blocked,
						pgqueue._find_wait(pgqueue._waits(o.waits_for, o.also_waits_for), 'sequence') is not null as in_sequence
					from pgqueue.task_live o where o.namespace = v_namespace and o.id = i.id and o.status in ('READY', 'RUNNING') limit 1
				) t on true
				window older as (partition by i.lock_key order by i.id rows between unbounded preceding and 1 preceding)
			) k
			order by k.id);
	end if;
	v_taken := pgqueue._take_keys(v_namespace, v_ids, v_lock_keys, v_wanted);
	with adopted as (
		update pgqueue.task_live t
		set lock_key = i.lock_key, active_key = case when v_type.active_selector::text is distinct from '$' then i.key end
		from unnest(v_ids, v_keys, v_lock_keys) i (id, key, lock_key)
		where t.namespace = v_namespace and t.id = i.id and t.id = any (v_taken) and t.status in ('READY', 'RUNNING') and t.lock_key is null
		returning t.id
	)
	select coalesce(array_agg(a.id order by a.id), '{}') into v_adopted from adopted a;
	perform pgqueue._audit(v_namespace, 'adopt_pending', jsonb_build_object('task_name', v_type.name), v_adopted);
	-- Release the keys that were taken above for tasks that the update then skipped, because they had settled meanwhile.
	delete from pgqueue.unique_lock l
	where l.namespace = v_namespace and l.key = any (v_lock_keys) and l.task_id = any (v_taken)
		and not exists (select from pgqueue.task t where t.namespace = v_namespace and t.id = l.task_id and t.lock_key = l.key);
	-- A task that has expired or was cancelled is not named as the holder, because the caller may discard the others as its duplicates.
	return query
	select i.id, i.key, coalesce(h.task_id = i.id, false), case when not e.ending then nullif(h.task_id, i.id) end,
		case when e.ending then format('task %s has the key, but has expired or was cancelled: adopt again when it has ended', h.task_id)
			else i.error end
	from unnest(v_ids, v_keys, v_lock_keys, v_errors) i (id, key, lock_key, error)
	left join lateral pgqueue._holder(v_namespace, i.lock_key) h on h.pending
	cross join lateral (select h.task_id <> i.id and pgqueue._past_expiry(h.key_expiry, v_now) as ending) e
	where h.task_id is not null and (h.task_id <> i.id or i.id = any (v_taken)) or i.error is not null;
end
$$;
comment on function pgqueue.adopt_pending is
'Assigns active keys to pending tasks enqueued before their type declared one. If several tasks have the same key, the oldest gets it. If the type is declared with LATEST, the task that a later request has to follow gets it: a running one, or else the one that would start last. The others still run, and can run after a newer payload, for example if they fail, or wait in another queue or under another fairness key. To rule that out, discard them and enqueue the current payload. Returns one row per task, showing that it was adopted, that another task holds its key or that its payload yields no key. Tasks that have a key are skipped, so it is safe to repeat. So are failure tasks, and tasks that have expired or were cancelled. If an expired or cancelled task still has the key, the row has an error: repeat the call when that task has ended. namespace: default ''default''.
Errors: 22023 the type has no active_key_selector or active_key_template.';
