create or replace function pgqueue.open_lease(
	worker text,
	length interval default null,
	queues text[] default null,
	task_names text[] default null,
	details jsonb default null,
	namespace text default null,
	batch_names text[] default null,
	codec_keys text[] default null)
returns uuid
language plpgsql
volatile
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "lookup profile" }}
as $$
declare
	v_namespace text := pgqueue._authorized('open_lease', open_lease.namespace);
	v_length interval := coalesce(open_lease.length, interval '30 seconds');
	v_now timestamptz := pgqueue._now();
	v_id uuid := pgqueue._new_id(v_now);
	v_opened_at timestamptz;
	v_server record;
	v_filter text[];
	v_error text := coalesce(pgqueue._name_error('namespace', v_namespace, 48), pgqueue._name_error('worker', open_lease.worker, 200),
		pgqueue._names_error('queues', open_lease.queues), pgqueue._names_error('task_names', open_lease.task_names));
begin
	if v_error is null and open_lease.batch_names is not null then
		v_error := coalesce(pgqueue._names_error('batch_names', open_lease.batch_names),
			case when (open_lease.batch_names <@ open_lease.task_names) is not true then 'task_names must include all batch_names' end);
	end if;
	if v_error is not null then
		raise exception using errcode = '22023', message = v_error;
	elsif open_lease.codec_keys is not null then
		v_filter := pgqueue._claim_filter(open_lease.task_names, open_lease.codec_keys);
	end if;
	if pgqueue._size_error('details', open_lease.details, 1000) is not null then
		raise exception using errcode = '22023', message = pgqueue._size_error('details', open_lease.details, 1000);
	end if;
	if coalesce(pgqueue._milliseconds(v_length) not between 100 and 2592000000, true) then
		raise exception using errcode = '22023',
			message = format('length is %s, it must be from 100 milliseconds to 30 days, in whole milliseconds', v_length);
	end if;
	-- details.pgqueue_instance identifies a running worker, and stays the same when that worker replaces its lease. The new lease inherits
	-- the earliest opened_at of the worker's open leases, so that the worker's reported uptime does not restart.
	if open_lease.details ? 'pgqueue_instance' then
		select min(l.opened_at) into v_opened_at
		from pgqueue.lease l
		where l.namespace = v_namespace and l.closed_at is null and l.expires_at > v_now and l.worker = open_lease.worker
			and l.details -> 'pgqueue_instance' = open_lease.details -> 'pgqueue_instance';
	end if;
	-- The table makes Citus run the query on the namespace's node, and the aggregate makes it return one row.
	select pg_postmaster_start_time() as started_at, count(*) into v_server
	from pgqueue.lease l
	where l.namespace = v_namespace and l.id = v_id;
	insert into pgqueue.lease (namespace, id, worker, length, queues, task_names, batch_names, details, opened_at, renewed_at, expires_at,
		server_started_at, claim_filter)
	values (v_namespace, v_id, open_lease.worker, v_length, open_lease.queues, open_lease.task_names, open_lease.batch_names,
		nullif(open_lease.details, 'null'), coalesce(v_opened_at, v_now), v_now, pgqueue._add_delay(v_now, v_length), v_server.started_at,
		v_filter);
	return v_id;
end
$$;
comment on function pgqueue.open_lease is
'Opens a worker''s lease and returns its ID. The worker keeps the tasks it claims as long as it calls heartbeat or renew_lease.
worker: a display name, 1 to 200 bytes. length: how long the lease lasts without a heartbeat, 100 ms to 30 days; default 30 seconds. Renew after a third of it.
queues: 1 to 1000 queues to claim from unless a claim names others, or * for all; default {default}. task_names: 1 to 1000 task types that the worker can run; default all. Its claims skip other types.
details: JSON describing the worker, such as its host and version, at most 1000 bytes; default none. list_workers shows it, along with the queues and task types. A worker that may replace its lease can give all of them the same unique "pgqueue_instance" here, to be listed once.
batch_names: those of task_names that the worker runs in batches; default none. They are claimed only with claim''s batch_of. If the worker crashes, such a task spends an attempt only once it has been isolated as the cause.
codec_keys: the IDs of the 1 to 100 keys with which the worker can decode values; default none. Its claims skip the tasks that need another key.
Errors: 22023 bad argument.';
