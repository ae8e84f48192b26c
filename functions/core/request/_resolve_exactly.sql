-- The end of _resolve for a request that has failed its quick checks. Rejects the request if it is invalid. Otherwise resolves its keys,
-- and adds a warning if its own backoff is above max_backoff. declare_task has warned of the type's.
create or replace function pgqueue._resolve_exactly(p_namespace text, p_request pgqueue._request, p_type pgqueue.task_type,
	p_given_on_duplicate text)
returns pgqueue._request
language plpgsql
stable
as $$
declare
	r alias for p_request;
	y alias for p_type;
begin
	r.refusal := coalesce(r.refusal, pgqueue._argument_error(p_namespace, r, coalesce(y.max_payload_bytes, 1048576)));
	if (r.refusal).error_code is not null then -- so that no key is computed from an oversized payload
		return r;
	elsif y.former_keys ? 'affects_enqueues' then
		r := pgqueue._resolve_former_keys(p_namespace, r, y, p_given_on_duplicate);
	else
		r := pgqueue._resolve_keys(p_namespace, r, y, p_given_on_duplicate);
	end if;
	return pgqueue._add_warning(r, pgqueue._backoff_warning(r.task_name, r.backoff, coalesce(r.max_backoff, y.max_backoff)));
end
$$;
