{{- /* A key that a claim has written since then is merely busy. Any other may have a stalled locker. */ -}}
{{- $unusedSince := "start_at - interval '1 second'" -}}
{{- /* Locking free keys takes far less, so a claim that needs this long has waited for another. */ -}}
{{- $slowLock := "interval '10 ms'" -}}
-- Locks the resource keys of a claim's tasks p_tasks. p_round: see _screen_claim. p_fence: see _take_resource_keys.
--
-- A claim that holds other keys could deadlock until the timeout. So it waits only once for each queue, and only if a key has been unused
-- for a while, to find out whether its locker has stalled. Above READ COMMITTED, a wait would end in an error.
--
-- requests: for each key, the tasks that have it. taken, added, stalled: see _await_resource_keys.
-- slow: whether it took a while to get the keys. start_at: the time at which the tasks start.
create or replace function pgqueue._lock_keys(
	p_claim pgqueue._claiming, p_tasks pgqueue._candidate[], p_round integer, p_fence bigint, out requests pgqueue._slot_request[],
	out taken pgqueue._slot_request[], out added text[], out stalled text[], out slow boolean, out start_at timestamptz)
returns record
language plpgsql
volatile
as $$
declare
	v_wait boolean := p_claim.exclusive is null;
	v_locked record;
begin
	start_at := p_claim.now;
	requests := array(
		select row(k, array_agg(distinct t.id))::pgqueue._slot_request
		from unnest(p_tasks) t cross join lateral unnest(t.keys) k
		group by k
		order by k);
	if not v_wait and p_round = 1 then
		v_wait := exists (
			select from unnest(pgqueue._read_capacities(p_claim.namespace, requests, start_at, true)) r
			where r.key = any ((p_tasks[1]).keys) and r.fence < {{ template "token at" $unusedSince }});
	end if;
	if v_wait and current_setting('transaction_isolation') not in ('repeatable read', 'serializable') then
		v_locked := pgqueue._await_resource_keys(p_claim, p_claim.namespace, requests, p_fence);
		slow := pgqueue._now() - start_at > {{ $slowLock }};
		-- A rate counts from the real start, which must precede the tasks' expiry. The tasks of a batch share one start time.
		if slow and p_claim.together is null then
			select least(pgqueue._now(), min(t.expires_at) - interval '1 microsecond') into start_at from unnest(p_tasks) t;
		end if;
	else
		select k.*, case when v_wait then array(select a.key from unnest(requests) a) end as stalled into v_locked
		from pgqueue._take_resource_keys(p_claim.namespace, requests, p_fence) k;
	end if;
	stalled := v_locked.stalled;
	taken := v_locked.taken;
	added := v_locked.added;
end
$$;
