-- Hashes the max_attempts (default 10) and the policy of a request or task. If a repeated request has a different hash from the one stored
-- in its window, its receipt reports policy_drift.
create or replace function pgqueue._policy_hash(p_max_attempts integer, p_policy jsonb)
returns bytea
language sql
stable
parallel safe
as $$ select substring(pgqueue._sha256(jsonb_build_array(coalesce(p_max_attempts, 10), p_policy)) for 16) $$;
