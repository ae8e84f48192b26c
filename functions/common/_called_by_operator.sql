-- Whether an operator is calling, for functions that applications call too often to have every call in the audit log.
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
