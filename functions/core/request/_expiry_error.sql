-- Validates the expiry of a request. Returns the error message, or null if the expiry is valid. An expires_at in the past is accepted,
-- because a client may resend a request, for example after a lost reply, when its expires_at has already passed.
create or replace function pgqueue._expiry_error(p_expires_at timestamptz, p_expires_after interval, p_run_after timestamptz)
returns text
language plpgsql
stable
parallel safe
as $$
begin
	if p_expires_at is null then
		if pgqueue._duration_ms(p_expires_after) = 0 then
			return pgqueue._duration_error('expires_after', p_expires_after);
		end if;
	elsif p_expires_after is not null then
		return format('expires_at (%s) and expires_after (%s) are mutually exclusive', p_expires_at, p_expires_after);
	elsif p_expires_at < '0001-01-01 UTC' or p_expires_at >= '10000-01-01 UTC' then
		return format('expires_at is %s, it must be a time in the years 1 to 9999', p_expires_at);
	elsif p_expires_at <= p_run_after then
		return format('expires_at is %s, it must be later than run_after (%s)', p_expires_at, p_run_after);
	end if;
	return null;
end
$$;
