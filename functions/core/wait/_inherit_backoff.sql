-- Passes the retry backoff of the settled task p_task_id on to its follower, which the caller has locked. A follower is a newer task with
-- the same active key, enqueued with on_duplicate = LATEST (see _supersede).
--
-- If p_task_id is FAILED or LOST, or was discarded in favor of the follower, the function copies its count of consecutive failures and its
-- backoff_until to the follower. It also delays the follower until backoff_until. Without this delay, each follower would start
-- immediately, and failing work would be repeated without a backoff for as long as new requests arrive.
create or replace function pgqueue._inherit_backoff(p_namespace text, p_task_id uuid, p_follower_id uuid)
returns void
language plpgsql
volatile
as $$
declare
	v_now timestamptz;
	v_failures integer;
	v_until timestamptz;
begin
	select least(coalesce(t.earlier_failures, 0) + t.attempt, 10000), t.backoff_until into v_failures, v_until
	from pgqueue.task t
	where t.namespace = p_namespace and t.id = p_task_id and (t.superseded_by is not null or t.status in ('FAILED', 'LOST'));
	if v_failures > 0 then
		v_now := pgqueue._now();
		update pgqueue.task_live t
		set earlier_failures = v_failures, backoff_until = v_until, run_after = greatest(t.run_after, v_until), requeued_at = v_now,
			lane = case when v_until > v_now then pgqueue._lane(t.fairness_key, false) else t.lane end
		where t.namespace = p_namespace and t.id = p_follower_id;
	end if;
end
$$;
