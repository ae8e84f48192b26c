-- Workers report handlers that ignore their timeout or cancellation.

alter table pgqueue.lease add column stuck_task_ids uuid[];
comment on column pgqueue.lease.stuck_task_ids is 'The tasks of the last report_stuck. They may have ended since.';

create type pgqueue.stuck_handler as (
	namespace text,
	task_id uuid,
	task_name text,
	queue text,
	worker text,
	cause text,
	since timestamptz
);
comment on type pgqueue.stuck_handler is 'A task that is still RUNNING after its timeout or cancellation, see list_stuck_handlers.
Never null: namespace, task_id, task_name, queue, worker, cause, since.';
comment on column pgqueue.stuck_handler.cause is 'timeout or cancellation, whichever came first.';
comment on column pgqueue.stuck_handler.since is 'When the attempt timed out or was cancelled.';

{{ .functions }}
