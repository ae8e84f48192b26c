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

-- The orchestrator updates this table's only row continuously, to detect when the server stalls.
create table chaos.heartbeat (
	one boolean primary key default true check (one),
	at timestamptz not null
);
insert into chaos.heartbeat (at) values (clock_timestamp());
