-- Returns the error receipt for a key template (see _template_keys) that does not yield exactly one non-empty key from the payload. p_what:
-- 'fairness_key' or 'sequence_key'.
create or replace function pgqueue._template_error(p_what text, p_template text, p_task_name text)
returns pgqueue.receipt
language sql
stable
parallel safe
as $$
select pgqueue._error_receipt('PQ005',
	format('key_selector_failed: %s %s of task %s must select one string, number or boolean, and not be empty', p_what,
		to_jsonb(p_template), to_jsonb(p_task_name)),
	jsonb_build_object('what', p_what, 'selector', p_template))
$$;
