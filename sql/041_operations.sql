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

{{ .functions }}
