-- Finished tasks move to a partition of their own, and are counted when they move. Maintenance moves the existing ones.

alter table pgqueue.task
	add column worker text,
	add column counted boolean,
	add column kept_for uuid;
comment on column pgqueue.task.worker is 'The worker of the last attempt, copied from the lease when the task is archived.';
comment on column pgqueue.task.counted is 'What the statistics include of a task in task_live. Null: nothing. False: its creation. True: its current outcome too.';
comment on column pgqueue.task.kept_for is 'Set in task_history when the task is past its retention, but this pending group may still read its result.';
comment on column pgqueue.task.claimable is 'Whether the task is READY and waits for nothing. Null in task_history.';
comment on column pgqueue.task.lease_id is
'The worker session that runs the task or ran its last attempt. In task_live, the nil UUID marks a finished task without one, so that task_lease_idx finds every task to archive.';

-- The table becomes a partition. Its NOT NULL on claimable implies the partition's bounds, so attaching it reads no rows.
do $$
declare
	v_foreign_keys text := (
		select string_agg(format('%I on %s', c.conname, c.conrelid::regclass), ', ') from pg_constraint c where c.confrelid = 'pgqueue.task'::regclass);
	v_view_names text[];
	v_views text[];
	v_grant text;
	v_distributed boolean;
	v_notes text;
begin
	if v_foreign_keys is not null then
		raise exception 'foreign keys reference pgqueue.task: %', v_foreign_keys
			using hint = 'Drop them and upgrade again: finished tasks now move between partitions, which a foreign key treats as a deletion.';
	end if;
	select array_agg(c.oid::regclass::text), array_agg(format('create or replace view %s %s as %s', c.oid::regclass,
		'with (' || array_to_string(c.reloptions, ', ') || ')', pg_get_viewdef(c.oid)))
	into v_view_names, v_views
	from pg_class c
	where c.relkind in ('v', 'm') and c.oid not in ('pgqueue.task_view'::regclass, 'pgqueue.metrics'::regclass) and c.oid in (
		select r.ev_class from pg_depend d join pg_rewrite r on r.oid = d.objid
		where d.classid = 'pg_rewrite'::regclass and d.refclassid = 'pg_class'::regclass and d.refobjid = 'pgqueue.task'::regclass);

	alter table pgqueue.task rename to task_live;
	create table pgqueue.task (like pgqueue.task_live including defaults including comments) partition by range (claimable);
	alter table pgqueue.task alter column claimable drop not null;
	if exists (select from pg_extension e where e.extname = 'citus') then
		execute 'select true from pg_dist_partition where logicalrelid = ''pgqueue.task_live''::regclass and partmethod = ''h''' into v_distributed;
		if v_distributed then
			execute 'select create_distributed_table(''pgqueue.task'', ''namespace'', colocate_with => ''pgqueue.task_live'')';
		end if;
	end if;
	alter table pgqueue.task attach partition pgqueue.task_live for values from (minvalue) to (maxvalue);

	-- Privileges and views followed the renamed table.
	if (select c.relrowsecurity from pg_class c where c.oid = 'pgqueue.task_live'::regclass) then
		v_notes := E'Row security policies and privileges stayed on pgqueue.task_live. Create them on pgqueue.task too.\n';
	else
		for v_grant in
			select format('grant %s %s on pgqueue.task to %s %s', a.privilege_type, g.columns, a.grantee::regrole, case when a.is_grantable then 'with grant option' end)
			from pg_class c
			cross join lateral (
				select c.relacl, ''
				union all
				select o.attacl, format('(%I)', o.attname) from pg_attribute o where o.attrelid = c.oid and not o.attisdropped
			) g (acl, columns)
			cross join lateral aclexplode(g.acl) a
			where c.oid = 'pgqueue.task_live'::regclass and a.grantee not in (0, c.relowner)
		loop
			execute v_grant;
		end loop;
	end if;
	for i in 1 .. coalesce(cardinality(v_views), 0) loop
		begin
			execute v_views[i];
		exception when syntax_error_or_access_rule_violation or object_not_in_prerequisite_state then
			v_notes := format(E'%sView %s now reads pgqueue.task_live and misses archived tasks (%s). Recreate it from its source.\n', v_notes, v_view_names[i], sqlerrm);
		end;
	end loop;
	select concat(v_notes, string_agg(format(E'Publication %I now has only pgqueue.task_live. Add pgqueue.task_history to it.\n', p.pubname), '')) into v_notes
	from pg_publication_rel r
	join pg_publication p on p.oid = r.prpubid
	where r.prrelid = 'pgqueue.task_live'::regclass;
	perform set_config('pgqueue.upgrade_notes', concat(current_setting('pgqueue.upgrade_notes', true), v_notes), true);
end
$$;

-- Every task leaves a dead row in these tables. A throttled vacuum falls behind, and occupies the autovacuum worker that task_live needs.
alter table pgqueue.unique_lock set (autovacuum_vacuum_cost_delay = 0);
create table pgqueue.task_history partition of pgqueue.task default with (autovacuum_vacuum_scale_factor = 0.1, autovacuum_vacuum_cost_delay = 0);
alter table pgqueue.task_history add constraint task_history_pkey primary key (namespace, id);
create index task_history_age_idx on pgqueue.task_history (namespace, queue, name, status, finished_at) where kept_for is null;
create index task_history_kept_idx on pgqueue.task_history (namespace, kept_for) where kept_for is not null;
create index task_history_failed_idx on pgqueue.task_history (namespace, id) where status <> 'SUCCESSFUL';
create index task_history_key_idx on pgqueue.task_history (namespace, lock_key) where lock_key is not null;
comment on table pgqueue.task is 'All tasks, in the partitions task_live and task_history. Read them through task_view, and write them only through functions.';
comment on table pgqueue.task_live is 'Pending tasks, and finished tasks that maintenance has not archived yet.';
comment on table pgqueue.task_history is 'Archived tasks, until they are pruned or retried. task_count has their number.';
comment on table pgqueue.lease is
'One row per worker session. It has no index on expires_at, so that a heartbeat is a HOT update. A closed session is kept until its tasks are archived, and for a day if its worker was lost.';

create type pgqueue._tally as (
	queue text,
	name text,
	status pgqueue.task_status,
	kept integer,
	created_at timestamptz,
	finished_at timestamptz,
	run_after timestamptz,
	started_at timestamptz
);
comment on type pgqueue._tally is
'An entry to count. kept: the change in the number of archived tasks. It counts a creation if created_at is set, and an outcome if finished_at is.';

create table pgqueue.count_log (
	namespace text collate "C" not null,
	id uuid not null,
	tallies pgqueue._tally[] not null,
	primary key (namespace, id)
) with (toast_tuple_target = 8160, autovacuum_vacuum_scale_factor = 0, autovacuum_vacuum_threshold = 1000);
alter table pgqueue.count_log alter column tallies set storage external;
comment on table pgqueue.count_log is 'Entries that maintenance has yet to add to task_count and statistic. Calls only append here, so they never wait for each other.';

create table pgqueue.task_count (
	namespace text collate "C" not null,
	queue text collate "C" not null,
	name text collate "C" not null,
	status pgqueue.task_status not null,
	kept bigint not null,
	finished bigint not null,
	timed bigint not null,
	waited numeric not null,
	ran numeric not null,
	changed_at timestamptz not null,
	primary key (namespace, queue, name, status)
) with (fillfactor = 50);
comment on table pgqueue.task_count is
'Running totals. kept: rows in task_history. finished: outcomes so far. timed: those of tasks that had started, whose seconds are summed in waited and ran.';

create table pgqueue.statistic (
	namespace text collate "C" not null,
	seconds integer not null,
	at timestamptz not null,
	queue text collate "C" not null,
	name text collate "C" not null,
	created bigint not null,
	successful bigint not null,
	failed bigint not null,
	discarded bigint not null,
	waited bigint[],
	ran bigint[],
	primary key (namespace, seconds, at, queue, name)
) with (fillfactor = 80, autovacuum_vacuum_scale_factor = 0.05);
comment on table pgqueue.statistic is
'Counts and latency histograms per period of the given seconds. Minutes, hours and days are kept for 30 days, seconds for two minutes. failed includes LOST. A histogram element is 1000 * count + bucket, see _bucket.';

-- On Citus, a distributed view can read only distributed tables.
do $$
begin
	if exists (select from pg_extension e where e.extname = 'citus') then
		execute $sql$
			select create_distributed_table(t, 'namespace', colocate_with => 'pgqueue.task')
			from unnest('{pgqueue.count_log,pgqueue.task_count,pgqueue.statistic}'::regclass[]) t
			where exists (select from pg_dist_partition d where d.logicalrelid = 'pgqueue.task'::regclass and d.partmethod = 'h')$sql$;
	end if;
end
$$;

create view pgqueue._logged as
select l.namespace, e.queue collate "C" as queue, e.name collate "C" as name, e.status, e.kept, e.created_at, e.finished_at, e.run_after, e.started_at
from pgqueue.count_log l
cross join lateral unnest(l.tallies) e;
comment on view pgqueue._logged is 'The entries of count_log.';

create view pgqueue._archived as
select c.namespace, c.queue, c.name, c.status, sum(c.kept)::bigint as tasks
from (
	select o.namespace, o.queue, o.name, o.status, o.kept from pgqueue.task_count o
	union all
	select l.namespace, l.queue, l.name, l.status, l.kept from pgqueue._logged l where l.kept <> 0
) c
group by c.namespace, c.queue, c.name, c.status
having sum(c.kept) <> 0;
comment on view pgqueue._archived is 'The exact number of rows in task_history.';

create or replace view pgqueue.task_view as
select t.namespace, t.id, t.name, t.queue, t.status, t.waits_for, t.priority, t.attempt, t.max_attempts, t.run_after, t.scheduled_at, t.created_at,
	t.started_at, t.finished_at, t.cancel_requested_at, nullif(t.lease_id, '00000000-0000-0000-0000-000000000000') as lease_id, t.lease_number,
	coalesce(l.worker, t.worker) as worker, l.expires_at as lease_expires_at,
	coalesce(t.active_key, case when t.lock_key is not null
		then encode(sha256(convert_to(jsonb_build_array(t.namespace, t.name, t.queue, t.payload)::text, 'UTF8')), 'hex') end) as active_key,
	t.payload, t.metadata, t.resource_keys, t.policy, t.result, t.progress
from pgqueue.task t
left join pgqueue.lease l on l.namespace = t.namespace and l.id = t.lease_id;

create or replace view pgqueue.metrics as
select coalesce(t.namespace, q.namespace) as namespace, coalesce(t.queue, q.name) as queue,
	coalesce(t.ready, 0)::bigint as ready_tasks, coalesce(t.kept_back, 0)::bigint as kept_back_tasks,
	coalesce(t.scheduled, 0)::bigint as scheduled_tasks, coalesce(t.running, 0)::bigint as running_tasks,
	coalesce(t.successful, 0)::bigint as successful_tasks, coalesce(t.failed, 0)::bigint as failed_tasks, coalesce(t.lost, 0)::bigint as lost_tasks,
	coalesce(t.discarded, 0)::bigint as discarded_tasks,
	coalesce(t.settled_last_minute, 0)::bigint as settled_last_minute, coalesce(t.failed_last_minute, 0)::bigint as failed_last_minute,
	greatest(extract(epoch from statement_timestamp() - t.due), 0)::float8 as oldest_ready_seconds,
	(q.paused_at is not null)::integer as paused,
	coalesce(l.live, 0) as workers, coalesce(l.expired, 0) as expired_leases
from (
	select k.namespace, k.queue,
		sum(k.tasks - k.future) filter (where k.status = 'READY') as ready,
		sum(k.kept_back) filter (where k.status = 'READY') as kept_back,
		sum(k.future) filter (where k.status = 'READY') as scheduled,
		sum(k.tasks) filter (where k.status = 'RUNNING') as running,
		sum(k.tasks) filter (where k.status = 'SUCCESSFUL') as successful,
		sum(k.tasks) filter (where k.status = 'FAILED') as failed,
		sum(k.tasks) filter (where k.status = 'LOST') as lost,
		sum(k.tasks) filter (where k.status = 'DISCARDED') as discarded,
		sum(k.recent) as settled_last_minute,
		sum(k.recent) filter (where k.status in ('FAILED', 'LOST')) as failed_last_minute,
		min(k.due) as due
	from (
		select o.namespace, o.queue, o.status, count(*) as tasks,
			count(*) filter (where o.finished_at > statement_timestamp() - interval '1 minute' and o.counted is not true) as recent,
			count(*) filter (where o.run_after > statement_timestamp()) as future,
			count(*) filter (where o.run_after <= statement_timestamp() and o.waits_for like 'key %') as kept_back,
			min(o.run_after) filter (where o.claimable) as due
		from pgqueue.task_live o
		where o.namespace >= '' -- allows an index scan, for a table that is mostly free space
		group by o.namespace, o.queue, o.status
		union all
		select a.namespace, a.queue, a.status, a.tasks, 0, 0, 0, null as due from pgqueue._archived a
		union all
		select e.namespace, e.queue, e.status, 0, 1, 0, 0, null as due from pgqueue._logged e where e.finished_at > statement_timestamp() - interval '1 minute'
		union all
		select n.namespace, s.queue, v.status, 0, v.recent, 0, 0, null as due
		from (select c.namespace from pgqueue.task_count c group by c.namespace) n
		cross join lateral (
			select o.queue, sum(o.successful + o.discarded)::bigint as other, sum(o.failed)::bigint as failed
			from pgqueue.statistic o
			where o.namespace = n.namespace and o.seconds = 1 and o.at > statement_timestamp() - interval '60.5 seconds'
			group by o.namespace, o.queue
		) s
		cross join lateral unnest('{SUCCESSFUL,FAILED}'::pgqueue.task_status[], array[s.other, s.failed]) v (status, recent)
	) k
	group by k.namespace, k.queue
) t
full join (select * from pgqueue.queue where name <> '*') q on q.namespace = t.namespace and q.name = t.queue
left join (
	select s.namespace, count(*) filter (where s.expires_at > statement_timestamp()) as live,
		count(*) filter (where s.expires_at <= statement_timestamp()) as expired
	from pgqueue.lease s
	where s.closed_at is null
	group by s.namespace
) l on l.namespace = coalesce(t.namespace, q.namespace);
comment on view pgqueue.metrics is
'Gauges for exporters, one row per queue: namespace and queue are the labels. It reads pending tasks, but no archived ones. For rates, use pgqueue.counters.';

create view pgqueue.counters as
select c.namespace, c.queue, c.name as task_name,
	coalesce(sum(c.finished) filter (where c.status = 'SUCCESSFUL'), 0)::bigint as successful_total,
	coalesce(sum(c.finished) filter (where c.status = 'FAILED'), 0)::bigint as failed_total,
	coalesce(sum(c.finished) filter (where c.status = 'LOST'), 0)::bigint as lost_total,
	coalesce(sum(c.finished) filter (where c.status = 'DISCARDED'), 0)::bigint as discarded_total,
	sum(c.timed)::bigint as timed_total, sum(c.waited)::float8 as waited_seconds_total, sum(c.ran)::float8 as ran_seconds_total
from (
	select o.namespace, o.queue, o.name, o.status, o.finished, o.timed, o.waited, o.ran from pgqueue.task_count o
	union all
	select e.namespace, e.queue, e.name, e.status, count(*), count(e.started_at),
		sum(greatest(extract(epoch from e.started_at - e.run_after), 0)), sum(greatest(extract(epoch from e.finished_at - e.started_at), 0))
	from (
		select t.namespace, t.queue, t.name, t.status, t.finished_at, t.run_after, t.started_at
		from pgqueue.task_live t
		where t.lease_id is not null and t.counted is not true
		union all
		select l.namespace, l.queue, l.name, l.status, l.finished_at, l.run_after, l.started_at from pgqueue._logged l
	) e
	where e.finished_at is not null
	group by e.namespace, e.queue, e.name, e.status
) c
group by c.namespace, c.queue, c.name;
comment on view pgqueue.counters is
'Monotonic counters for exporters, one row per queue and task type. Pruning and retries never decrease them: a retried task counts again when it finishes again. A row is removed 30 days after its last task was deleted.';
comment on column pgqueue.counters.namespace is 'The namespace, a label.';
comment on column pgqueue.counters.queue is 'The queue, a label.';
comment on column pgqueue.counters.task_name is 'The task type, a label.';
comment on column pgqueue.counters.successful_total is 'Tasks that finished as SUCCESSFUL.';
comment on column pgqueue.counters.failed_total is 'Tasks that finished as FAILED.';
comment on column pgqueue.counters.lost_total is 'Tasks that finished as LOST.';
comment on column pgqueue.counters.discarded_total is 'Pending tasks that were discarded or cancelled.';
comment on column pgqueue.counters.timed_total is 'Finished tasks that had started. Divide the next two columns by it for means.';
comment on column pgqueue.counters.waited_seconds_total is 'Their time from being due to the start of the last attempt.';
comment on column pgqueue.counters.ran_seconds_total is 'Their time from the start of the last attempt to the end.';

comment on column pgqueue.pruned.last_id is 'One of the deleted tasks, or null if there were none.';

{{ .functions }}
