-- Result types for handling an outage: waiting tasks, error causes, run_now, declared limits and dependency graphs.

create type pgqueue.waiting_count as (
	queue text,
	retrying bigint,
	scheduled bigint,
	blocked bigint
);
comment on type pgqueue.waiting_count is 'The READY tasks of a queue, by why they wait; see count_waiting.
Never null: queue, retrying, scheduled, blocked.';
comment on column pgqueue.waiting_count.queue is 'The queue''s name.';
comment on column pgqueue.waiting_count.retrying is 'Tasks that have used an attempt and wait for the next, whether or not it is due.';
comment on column pgqueue.waiting_count.scheduled is 'Tasks whose first attempt is not due yet.';
comment on column pgqueue.waiting_count.blocked is 'Tasks that wait for a resource key, a group or an older task, which can also be retrying or scheduled; and tasks that sleep or wait for a signal, which are neither.';

create type pgqueue.error_cause as (
	cause text,
	pattern text,
	example text,
	retrying bigint,
	failed bigint,
	first_at timestamptz,
	last_at timestamptz,
	task_names text[],
	queues text[],
	last_task_id uuid,
	causes bigint,
	truncated boolean
);
comment on type pgqueue.error_cause is 'Tasks whose last errors have the same cause; see list_causes.
Never null: cause, pattern, example, retrying, failed, first_at, last_at, task_names, queues, last_task_id, causes, truncated.';
comment on column pgqueue.error_cause.cause is 'A short hash of the pattern, for find_tasks.';
comment on column pgqueue.error_cause.pattern is 'The error with IDs and numbers replaced by #, except status codes.';
comment on column pgqueue.error_cause.example is 'The most recent error, up to 300 characters, on one line and without color codes.';
comment on column pgqueue.error_cause.retrying is 'The number of tasks that wait for another attempt.';
comment on column pgqueue.error_cause.failed is 'The number of FAILED and LOST tasks.';
comment on column pgqueue.error_cause.first_at is 'The earliest of the tasks'' last failures.';
comment on column pgqueue.error_cause.last_at is 'The most recent failure.';
comment on column pgqueue.error_cause.task_names is 'The affected task types.';
comment on column pgqueue.error_cause.queues is 'The affected queues.';
comment on column pgqueue.error_cause.last_task_id is 'The task that the example is from.';
comment on column pgqueue.error_cause.causes is 'The number of causes on all pages.';
comment on column pgqueue.error_cause.truncated is 'True in every row if max_tasks was reached. Counts are then lower bounds, and causes may be missing.';

create type pgqueue.run_now_result as (
	task_id uuid,
	status pgqueue.task_status,
	run_after timestamptz,
	waits_for text,
	paused boolean
);
comment on type pgqueue.run_now_result is 'What run_now did to a task.
Never null: task_id, paused.';
comment on column pgqueue.run_now_result.task_id is 'The task''s ID.';
comment on column pgqueue.run_now_result.status is 'The task''s status; null if it does not exist.';
comment on column pgqueue.run_now_result.run_after is 'When the task is due; null if it was skipped because it is not READY or another transaction has locked it.';
comment on column pgqueue.run_now_result.waits_for is 'What still blocks the task, as in task_view.';
comment on column pgqueue.run_now_result.paused is 'Whether its queue is paused.';

create type pgqueue.scope_declaration as (
	capacity integer,
	rate integer,
	per interval,
	closed_until timestamptz
);
comment on type pgqueue.scope_declaration is 'The limits set on a resource key or class itself; see get_scope.';
comment on column pgqueue.scope_declaration.capacity is 'The maximum number of concurrent tasks.';
comment on column pgqueue.scope_declaration.rate is 'The maximum number of starts per period.';
comment on column pgqueue.scope_declaration.per is 'The period of the rate.';
comment on column pgqueue.scope_declaration.closed_until is 'When the key reopens; null if it is not closed.';

create type pgqueue.graph_node as (
	task_id uuid,
	name text,
	status pgqueue.task_status,
	members uuid[],
	truncated boolean
);
comment on type pgqueue.graph_node is 'A task in a dependency graph; see group_graph.
Never null: task_id, members, truncated.';
comment on column pgqueue.graph_node.task_id is 'The task''s ID.';
comment on column pgqueue.graph_node.name is 'The task type; null if the task was deleted without a record.';
comment on column pgqueue.graph_node.status is 'The task''s status; null if the task was deleted without a record.';
comment on column pgqueue.graph_node.members is 'The returned tasks that this one depends on.';
comment on column pgqueue.graph_node.truncated is 'True if it has members or dependents that were not returned.';

create type pgqueue._failed_task as (
	id uuid,
	name text,
	queue text,
	status pgqueue.task_status,
	finished_at timestamptz
);
comment on type pgqueue._failed_task is 'A task whose last attempt failed, with the time of that failure.';

{{ .functions }}
