-- Does a request that is not _plain keep all rules that can be checked without its type? Not when it needs _resolve, as with
-- a window.
create or replace function pgqueue._keeps_rules(p_namespace text, p_request pgqueue._request)
returns boolean
language sql
stable
parallel safe
as $$
select num_nonnulls(p_request.window_key, p_request.window_length, (pgqueue._argument_error(p_namespace, p_request)).error_code,
	(pgqueue._key_error('active_key', p_request.active_key)).error_code,
	case when p_request.active_key is null then p_request.on_duplicate end) = 0
$$;
