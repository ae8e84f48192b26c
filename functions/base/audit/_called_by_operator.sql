-- Returns whether the caller appears to be an operator: psql, the CLI, or a session that has set one of the audit log settings below (see
-- set_audit_context). Some functions that operators use, such as send_signal, are also called frequently by applications. Those functions
-- use this test to record only the operators' calls in the audit log.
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
