-- Whether the caller looks like an operator: psql, the CLI, or a session with an audit context. Functions that applications call often use
-- it to keep those calls out of the audit log.
create or replace function pgqueue._called_by_operator()
returns boolean
language sql
stable
parallel safe
as $$
select current_setting('application_name') in ('psql', 'pgqueue')
	or concat(current_setting('pgqueue.actor', true), current_setting('pgqueue.reason', true),
		current_setting('pgqueue.bulk_id', true)) <> ''
$$;
