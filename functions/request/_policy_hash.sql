-- Hashes the policy of a request or task, to detect policy_drift. 10 is the default of max_attempts.
create or replace function pgqueue._policy_hash(p_max_attempts integer, p_policy jsonb)
returns bytea
language sql
stable
parallel safe
as $$ select substring(pgqueue._sha256(jsonb_build_array(coalesce(p_max_attempts, 10), p_policy)) for 16) $$;
