-- Notifications that do not prevent two-phase commit.
create table pgqueue.deferred_notification (
	namespace text collate "C" not null,
	transaction_id bigint not null,
	channel text not null,
	payload text,
	primary key (namespace, transaction_id)
) with (vacuum_truncate = off);
comment on table pgqueue.deferred_notification is 'Always empty. Its trigger notifies workers when a transaction commits; see _defer_notification.';

-- Maintenance that always progresses, and reports for operators.
alter table pgqueue.schedule add column failing_since timestamptz;
comment on column pgqueue.schedule.failing_since is 'The first tick that was rejected since the schedule last worked or was changed.';

create type pgqueue.state_count as (
	state text,
	tasks bigint,
	capped boolean
);
comment on type pgqueue.state_count is 'The number of tasks in a state; see count_states.
Never null: state, tasks, capped.';
comment on column pgqueue.state_count.state is 'A status, or RETRYING, SCHEDULED, BLOCKED or HALTING.';
comment on column pgqueue.state_count.tasks is 'The number of tasks.';
comment on column pgqueue.state_count.capped is 'Whether counting stopped early, so that there may be more.';

create type pgqueue.upcoming_task as (
	task_id uuid,
	run_after timestamptz
);
comment on type pgqueue.upcoming_task is 'A task and its due time; see list_upcoming.
Never null: task_id, run_after.';
comment on column pgqueue.upcoming_task.task_id is 'The task ID.';
comment on column pgqueue.upcoming_task.run_after is 'When the task is or was due.';

{{ .functions }}
