comment on schema pgqueue is
'Task queue. Start with enqueue, enqueue_unique, open_lease, claim, complete and fail, and read task_view. Only the functions write its tables.
Each function is documented: select obj_description(''pgqueue.enqueue''::regproc). Names that start with _ are internal.';

alter table pgqueue.task_copy add column generation uuid;
comment on column pgqueue.task_copy.generation is
'If the copy replaced the payload of an existing task, the generation that this gave it. Otherwise null.';

create type pgqueue.task_payload as (
	task_id uuid,
	payload jsonb,
	hash bytea
);
comment on type pgqueue.task_payload is 'A task''s payload; see list_payloads.
Never null: task_id, hash.';
comment on column pgqueue.task_payload.task_id is 'The task.';
comment on column pgqueue.task_payload.payload is 'Its payload, unless only hashes were requested.';
comment on column pgqueue.task_payload.hash is 'The SHA-256 of the stored payload''s text.';

create or replace view pgqueue.counters as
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
		select t.namespace, t.queue, t.name, t.status, t.finished_at, t.run_after,
			case when t.status <> 'DISCARDED' or t.lease_id <> '00000000-0000-0000-0000-000000000000' then t.started_at end as started_at
		from pgqueue.task_live t
		where t.lease_id is not null and t.counted is not true
		union all
		select l.namespace, l.queue, l.name, l.status, l.finished_at, l.run_after, l.started_at from pgqueue._logged l
	) e
	where e.finished_at is not null
	group by e.namespace, e.queue, e.name, e.status
) c
group by c.namespace, c.queue, c.name;
comment on column pgqueue.counters.timed_total is
'Tasks that an attempt finished, which leaves out those discarded while waiting. Divide waited_seconds_total or ran_seconds_total by it for a mean.';

{{ .functions }}
