-- Part of _resolve. Validates the expiry of a request, and returns the request with the expiry added to its policy. If the expiry is
-- invalid, the field `refusal` is set to an error receipt. p_default: the task type's expires_after, which applies if the request has no
-- expiry.
--
-- If a schedule made the request, r.tick is the scheduled time, and expires_at is computed here as r.tick + delay + expires_after. If
-- expires_at is still null on return, the statement that writes the task computes it as the due time plus expires_after.
create or replace function pgqueue._resolve_expiry(p_request pgqueue._request, p_default interval)
returns pgqueue._request
language plpgsql
stable
as $$
declare
	r alias for p_request;
	v_error text := pgqueue._expiry_error(r.expires_at, r.expires_after, r.run_after);
begin
	if v_error is not null then
		r.refusal := coalesce(r.refusal, pgqueue._error_receipt('22023', v_error));
		return r;
	end if;
	r.expires_after := case when r.expires_at is null then coalesce(r.expires_after, p_default) end;
	r.policy := coalesce(r.policy, '{}') || pgqueue._expiry_policy(r.expires_at, r.expires_after);
	if r.tick is not null then
		r.expires_at := pgqueue._add_delay(coalesce(pgqueue._add_delay(r.tick, r.delay), r.tick), r.expires_after);
		r.expires_after := null;
	end if;
	return r;
end
$$;
