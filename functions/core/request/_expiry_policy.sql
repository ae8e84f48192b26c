-- The entry of task.policy that records the expiry as it was requested: expires_after in milliseconds, or expires_at in milliseconds since
-- 1970.
create or replace function pgqueue._expiry_policy(p_expires_at timestamptz, p_expires_after interval)
returns jsonb
language sql
stable
parallel safe
as $$
select case when p_expires_at is null then jsonb_build_object('expires_after', pgqueue._duration_ms(p_expires_after))
	else jsonb_build_object('expires_at', floor(extract(epoch from p_expires_at) * 1000)) end
$$;
