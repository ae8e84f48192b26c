{{- /* Joins the pending task that makes the task t a duplicate. It absorbs a plain request whatever its age, but cannot stand for a newer
LATEST payload. */ -}}
{{- define "holder that counts" -}}
left join lateral (
		select b.id
		from (
			select u.task_id || u.beside as ids from pgqueue.unique_lock u
			where u.namespace = p_namespace and u.key between t.hash and t.hash
			order by u.key desc limit 1
		) u
		cross join lateral unnest(u.ids) with ordinality b (id, ordinal)
		cross join lateral (
			select o.status, {{ template "key expiry" "o" }} as key_expiry, {{ template "payload time" "o" }} as payload_time
			from pgqueue.task_live o
			where o.namespace = p_namespace and o.id = b.id
			limit 1
		) p
		where p.status in ('READY', 'RUNNING') and not pgqueue._past_expiry(p.key_expiry, p_now)
			and ((p.payload_time, b.id) > (t.payload_time, t.id) or not t.latest and (
				select y.on_duplicate from pgqueue.task_type y where y.namespace = p_namespace and y.name = t.name limit 1
			) is distinct from 'LATEST')
		order by b.ordinal
		limit 1
	) holder on true
{{- end -}}
{{- /* Whether the task o has done its key's work, or is there to be retried. */ -}}
{{- define "stands for its key" -}}
(o.status = 'SUCCESSFUL' or o.status in ('FAILED', 'LOST') and not pgqueue._past_expiry(o.expires_at, p_now))
{{- end -}}
{{- /* The same, or it may yet do that work: it returns with its member, or is still running although it has lost the key. */ -}}
{{- define "may stand for its key" -}}
({{ template "stands for its key" }}
					or o.status = 'DISCARDED' and pgqueue._is_wait(o.waits_for, 'member') and not pgqueue._past_expiry(o.expires_at, p_now)
					or o.status = 'RUNNING' and pgqueue._past_expiry({{ template "key expiry" "o" }}, p_now))
{{- end -}}
{{- /* A query for such tasks with the keys v_hashes, which includes the newest of each key. */ -}}
{{- define "former holders" -}}
select a.id, k.hash, a.payload_time, a.certain
		from (select distinct unnest(v_hashes)) k (hash)
		cross join lateral (
			select h.*
			from (
				select o.id, {{ template "payload time" "o" }} as payload_time, {{ template "stands for its key" }} as certain
				from pgqueue.task_history o
				where o.namespace = p_namespace and o.lock_key between k.hash and k.hash and {{ template "may stand for its key" }}
				order by o.lock_key
			) h
			order by h.payload_time desc, h.id desc
			limit 1
		) a
		union all
		-- No index finds a finished task by its key until it is archived, so this reads all of those, and the running tasks.
		(select o.id, o.lock_key, {{ template "payload time" "o" }}, {{ template "stands for its key" }}
		from pgqueue.task_live o
		where o.namespace = p_namespace and o.lease_id is not null and (o.lock_key in (select unnest(v_hashes))) is true
			and {{ template "may stand for its key" }}
		order by o.lease_id)
{{- end -}}
-- Compares those of the tasks that are FAILED, LOST or DISCARDED with the other tasks of their active keys. The field "awaited" is true if
-- the newer task is not certain to do their work. The verdict and the reason are left to _explain_duplicates.
--
-- The tasks p_selected are about to be retried, so each counts as a request of its key even if it is DISCARDED or has expired. The tasks
-- p_others are only compared. p_holders_only leaves newer_id null, and so avoids the search for finished tasks.
create or replace function pgqueue._newer_requests(
	p_namespace text, p_selected uuid[], p_others uuid[], p_now timestamptz, p_holders_only boolean)
returns setof pgqueue.duplicate_explanation
language plpgsql
stable
{{ template "indexed profile" }}
as $$
declare
	v_tasks record;
	v_hashes uuid[];
begin
	with catching_up as materialized (
		select s.task ->> 'task_name' as name, s.task ->> 'active_key' as key, coalesce(s.task -> 'payload', 'null') as payload, s.every,
			s.next_at, s.task ->> 'on_duplicate' = 'BY_PAYLOAD' or (
				select num_nonnulls(y.active_selector, y.active_key_template) > 0 from pgqueue.task_type y
				where y.namespace = p_namespace and y.name = s.task ->> 'task_name'
				limit 1
			) as derives_key
		from pgqueue.schedule s
		where s.namespace = p_namespace and s.catch_up > interval '0'
	)
	select array_agg(t.id) as ids, array_agg(t.name) as names, array_agg(t.active_key) as keys, array_agg(t.lock_key) as hashes,
		array_agg(t.payload_time) as times, array_agg(t.latest) as latest, array_agg(i.ordinal <= cardinality(p_selected)) as selected
	into v_tasks
	from unnest(p_selected || p_others) with ordinality i (id, ordinal)
	cross join lateral (
		select o.id, o.name, o.status, o.active_key, o.lock_key, {{ template "payload time" "o" }} as payload_time,
			o.payload, o.scheduled_at, (o.scheduled_at <= o.created_at) is true as may_be_tick, o.requested_at is not null as latest
		from pgqueue.task o
		where o.namespace = p_namespace and o.id = i.id
		limit 1
	) t
	where t.lock_key is not null and t.status in ('FAILED', 'LOST', 'DISCARDED')
		-- Each run of a schedule with catch_up stands for its own time. A task does not record its schedule, but all ticks have the
		-- same fraction of a second. Redeclaring an interval changes that fraction, so there the key or the payload is enough.
		and not (t.may_be_tick and not t.latest and exists (
			select from catching_up s
			where s.name = t.name and case when s.key is null then s.derives_key else s.key = t.active_key end
				and (extract(microseconds from t.scheduled_at - s.next_at)::bigint % 1000000 = 0
					or s.every is not null and (s.key is not null or s.payload = t.payload))));
	if v_tasks.ids is null then
		return;
	end if;
	v_hashes := pgqueue._hashes_for_retry(p_namespace, v_tasks.ids, v_tasks.names, v_tasks.keys, v_tasks.hashes);
	if p_holders_only then
		return query
		select t.id, t.hash, holder.id, null::uuid, null::boolean, null::text, null::text
		from unnest(v_tasks.ids, v_hashes, v_tasks.times, v_tasks.latest, v_tasks.names) t (id, hash, payload_time, latest, name)
		{{ template "holder that counts" }};
		return;
	end if;

	-- This is one statement, so that on Citus too it cannot miss a task that finishes, or is archived or deleted, meanwhile.
	return query
	with requests as (
		select t.id, t.hash, t.payload_time, t.selected as counts, t.selected as certain, true as compared, t.latest, t.name
		from unnest(v_tasks.ids, v_hashes, v_tasks.times, v_tasks.selected, v_tasks.latest, v_tasks.names)
			t (id, hash, payload_time, selected, latest, name)
		union all
		select n.id, n.hash, n.payload_time, true, n.certain, false, null, null from ({{ template "former holders" }}) n
	)
	select t.id, t.hash, holder.id, coalesce(n.id, deleted.newer_id),
		holder.id is null and deleted.done is not true and (n.id is null or not t.newest_certain), null::text, null::text
	from (
		select r.*, first_value(r.id) over newest as newest_id, first_value(r.payload_time) over newest as newest_time,
			first_value(r.counts) over newest as newest_counts, first_value(r.certain) over newest as newest_certain
		from requests r
		window newest as (partition by r.hash order by r.counts desc, r.payload_time desc, r.id desc, r.certain desc)
	) t
	left join lateral (select t.newest_id as id) n on t.newest_counts and (t.newest_time, t.newest_id) > (t.payload_time, t.id)
	left join lateral (
		select o.newer_id, o.done from pgqueue.failed_key o where o.namespace = p_namespace and o.task_id = t.id limit 1
	) deleted on true
	{{ template "holder that counts" }}
	where t.compared;
end
$$;
