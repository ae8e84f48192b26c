-- Adds a warning to a resolved request, unless that is rejected or p_warning is null. A warning is a `refusal` without an error_code, whose
-- error_detail becomes that of the request's receipt. A field of its own would cost every enqueue another test.
create or replace function pgqueue._add_warning(p_request pgqueue._request, p_warning text)
returns pgqueue._request
language plpgsql
stable
as $$
declare
	r alias for p_request;
	v_refusal pgqueue.receipt := r.refusal;
begin
	if p_warning is not null and v_refusal.error_code is null then
		v_refusal.error_detail := jsonb_build_object('warning', p_warning);
		r.refusal := v_refusal;
	end if;
	return r;
end
$$;
