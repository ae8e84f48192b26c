-- Returns the error receipt for a request whose active key, window key or window length differs from the value that its task type requires.
-- p_what: the argument's name. p_given: the request's value. p_declared: the required value.
create or replace function pgqueue._mismatch_error(p_task_name text, p_what text, p_given text, p_declared text)
returns pgqueue.receipt
language sql
stable
parallel safe
as $$
select pgqueue._error_receipt('PQ003',
	format('uniqueness_key_mismatch: %s of task %s is %s, its type declares %s', p_what, to_jsonb(p_task_name),
		pgqueue._excerpt(to_jsonb(p_given)), to_jsonb(p_declared)),
	jsonb_build_object('what', p_what, 'given', p_given, 'declared', p_declared))
$$;
