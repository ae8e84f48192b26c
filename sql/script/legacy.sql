{{- define "before 004_functions.sql" }}
-- Converts the tables and types of released schema 3 to those of schema 4. It calls no pgqueue function.
do $legacy$
declare
	v_statement text;
	v_namespaces text[];
	v_types jsonb;
begin
	if not {{ template "is legacy" }} then
		return;
	end if;

	for v_statement in
		select format('drop function %s', p.oid::regprocedure)
		from pg_proc p
		where to_regtype('pgqueue._batch') = any (p.proargtypes::oid[] || p.prorettype)
	loop
		execute v_statement;
	end loop;
	drop type pgqueue._batch;
	alter type pgqueue.disposition add value 'REPLACED';
	alter type pgqueue.retried add attribute waiting_tasks bigint;
	alter type pgqueue.worker_session add attribute queues text[], add attribute task_names text[], add attribute details jsonb,
		add attribute tasks jsonb, add attribute lost_at timestamptz;

	-- These types and views gain columns in the middle, which ALTER cannot add. Rename them here, so that they can be recreated below.
	alter type pgqueue.claimed_task rename to _upgrade_old_claimed_task;
	alter type pgqueue.activity rename to _upgrade_old_activity;
	alter type pgqueue.task_summary rename to _upgrade_old_task_summary;
	alter view pgqueue.task_view rename to _upgrade_old_task_view;
	alter view pgqueue.metrics rename to _upgrade_old_metrics;

	alter table pgqueue.task add scheduled_at timestamptz, add waits_for text collate "C", add grouped boolean;
	alter table pgqueue.unique_lock add beside uuid[];
	alter table pgqueue.lease add queues text[], add task_names text[], add closed_at timestamptz, add lost_at timestamptz, add details jsonb,
		alter expires_at drop not null;

	-- Add error_type before error_trace, because list_attempts returns this table's rows and callers see the column order. A column can
	-- only be appended, so rename the old column, append a new error_trace and move the values there.
	alter table pgqueue.attempt rename error_trace to error_type;
	alter table pgqueue.attempt add error_trace text;
	update pgqueue.attempt set error_trace = error_type, error_type = null where error_type is not null;

	alter table pgqueue.task_type add backoff interval, add max_backoff interval, add timeout interval, add lease interval,
		add window_length interval, add resource_keys text[], add on_duplicate text;
	-- Save the old values and drop their columns before updating the rows. Otherwise logical replication would send rows with both the old
	-- and the new columns, which a subscriber could not apply in either schema version.
	select jsonb_agg(t) into v_types from pgqueue.task_type t;
	alter table pgqueue.task_type drop policy, drop window_ms;
	update pgqueue.task_type t
	set backoff = (o.policy ->> 'backoff')::bigint * interval '1 millisecond',
		max_backoff = (o.policy ->> 'max_backoff')::bigint * interval '1 millisecond',
		timeout = (o.policy ->> 'timeout')::bigint * interval '1 millisecond',
		lease = (o.policy ->> 'lease')::bigint * interval '1 millisecond',
		window_length = o.window_ms * interval '1 millisecond'
	from jsonb_to_recordset(v_types) o (namespace text, name text, policy jsonb, window_ms bigint)
	where t.namespace = o.namespace and t.name = o.name;

{{ schema4 `create type pgqueue\.(claimed_task|activity|task_summary|_asking|_claimed|_ended_task|_request|_room|error_group|member_result|prunable|retention_rule|schedule_state|scope_state|settled_task|task_result|unhandled_type)` }}
{{ schema4 `create table pgqueue\.(chore|group_member|resource_key|resource_start|retention|schedule|scope)` }}
{{ schema4 `create index (group_member_task|lease_open|retention_none|schedule_due|task_wait)_idx` }}
{{ schema4 `create view` }}
{{ schema4 `comment on` }}

	insert into pgqueue.resource_key (namespace, key, holders)
	select t.namespace, k, array_agg(distinct t.id)
	from pgqueue.task t
	cross join unnest(t.resource_keys) k
	where t.status = 'RUNNING'
	group by t.namespace, k;

	-- Schema 3 neither pruned automatically nor enforced resource keys. Both stay off until the operator turns them on.
	v_namespaces := array(
		select distinct namespace from pgqueue.task
		union select distinct namespace from pgqueue.unique_window
		union select namespace from pgqueue.task_type
		union select namespace from pgqueue.queue
		union select namespace from pgqueue.lease
		union select namespace from pgqueue.role_grant where namespace <> ''
		union select 'default'
		order by 1);
	insert into pgqueue.retention (namespace, task_name, queue, retention, failed_retention)
	select n, '', '', '100 years', '100 years' from unnest(v_namespaces) n;
	insert into pgqueue.scope (namespace, key, capacity) select n, '*', 1000000 from unnest(v_namespaces) n;
	perform set_config('pgqueue.upgrade_notes', format($note$To keep the behavior of schema 3, the upgrade made two settings in these namespaces: %s%s.
Retention is 100 years: workers delete no tasks, nor do prune and maintain without a retention argument. For the defaults of 7 and 30 days: select pgqueue.set_retention(namespace => '...')
Resource keys without a declared limit are not enforced (scope * has capacity 1000000). For the default of one task per key: select pgqueue.declare_scope('*', namespace => '...')
$note$, array_to_string(v_namespaces[:20], ', '), case when cardinality(v_namespaces) > 20 then format(' and %s more', cardinality(v_namespaces) - 20) end), true);
end
$legacy$;
{{ end }}
