-- For _resolve: validates the expiry of a request, applies the type's default expires_after (p_default), and returns the request with the
-- expiry added to its policy, or with an error in the field `refusal`. For a schedule's request, expires_at is computed here from the
-- scheduled time (r.tick). If expires_at is still null on return, the statement that writes the task computes it as the due time plus
-- expires_after.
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
