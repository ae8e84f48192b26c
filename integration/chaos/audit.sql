-- The chaos suite adds these objects to the database. A trigger inserts a row into chaos.settled whenever an update settles a task or
-- changes a settled one, in the same transaction as the update. This log reveals a task that was settled twice, which the task's final row
-- would not show.
create schema chaos;

create table chaos.settled (
	n bigint generated always as identity primary key,
	task_id uuid not null,
	from_status text not null,
	to_status text not null,
	lease_number integer not null,
	at timestamptz not null
);

create function chaos.note_settled() returns trigger
language plpgsql
security definer
set search_path = pg_catalog, pg_temp
as $$
begin
	insert into chaos.settled (task_id, from_status, to_status, lease_number, at)
	values (new.id, old.status::text, new.status::text, new.lease_number, coalesce(new.finished_at, clock_timestamp()));
	return null;
end
$$;

create trigger note_settled after update on pgqueue.task
for each row when ((new.status not in ('READY', 'RUNNING') or old.status not in ('READY', 'RUNNING'))
	-- Ignore updates that only set the column "counted", which is bookkeeping for the statistics and not part of the outcome.
	and (old.counted is not distinct from new.counted
		or (old.status, old.lease_number, old.finished_at, old.result) is distinct from (new.status, new.lease_number, new.finished_at, new.result)))
execute function chaos.note_settled();

-- complete_many can also settle a task by moving it to task_history. An AFTER trigger fires once the whole move is done, so this one logs
-- every move that changes a task's outcome.
create function chaos.note_moved() returns trigger
language plpgsql
security definer
set search_path = pg_catalog, pg_temp
as $$
begin
	insert into chaos.settled (task_id, from_status, to_status, lease_number, at)
	select h.id, old.status::text, h.status::text, h.lease_number, coalesce(h.finished_at, clock_timestamp())
	from pgqueue.task_history h
	where h.namespace = old.namespace and h.id = old.id
		and (old.status, old.lease_number, old.finished_at, old.result) is distinct from (h.status, h.lease_number, h.finished_at, h.result);
	return null;
end
$$;

create trigger note_moved after delete on pgqueue.task_live for each row execute function chaos.note_moved();

-- The workers' batches of outcomes are small. Lower the size at which they are archived, so that faults hit both ways of completing.
create or replace function pgqueue._min_archive_batch() returns integer language sql immutable parallel safe as $$ select 2 $$;

-- The orchestrator updates this table's only row continuously, to detect when the server stalls.
create table chaos.heartbeat (
	one boolean primary key default true check (one),
	at timestamptz not null
);
insert into chaos.heartbeat (at) values (clock_timestamp());
