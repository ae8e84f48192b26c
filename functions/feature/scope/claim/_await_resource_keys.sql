{{- /* The second wait of a claim that has other work. With the first, it makes the 0.2 seconds of S23. */ -}}
{{- $busyWait := "'150ms'" -}}
{{- /* The second wait of any other claim, which makes the 0.5 seconds. */ -}}
{{- $idleWait := "'450ms'" -}}
-- Like _take_resource_keys, but waits briefly for the keys, in byte order. So claims that share a key follow each other, and each gets all
-- its tasks, instead of a few and another try. It does not wait for a transaction that another claim has found stalled.
--
-- A transaction counts as stalled if it keeps a key throughout the second of two waits. That one is longer if the claim has nothing else
-- to do, because a slow commit can look the same, and setting the key's tasks aside for it would only add to the server's load.
-- stalled: the keys that stalled transactions have locked.
create or replace function pgqueue._await_resource_keys(
	p_claim pgqueue._claiming, p_namespace text, p_requests pgqueue._slot_request[], p_fence bigint,
	out taken pgqueue._slot_request[], out added text[], out stalled text[])
returns record
language plpgsql
volatile
as $$
declare
	v_busy boolean;
	v_limit text := {{ template "key wait" }};
	v_lock_timeout text;
	v_locked bigint;
	v_lockers jsonb;
begin
	-- Lock the keys up to the first that needs a wait. A wait needs a subtransaction, whose lock makes the row's update create a multixact.
	-- The first pass also stops at a new key, to find out whether there is one.
	for v_pass in 1 .. least(cardinality(p_requests), 2) loop
		select n.present into v_busy
		from unnest(p_requests) a
		left join lateral (
			select true as locked from pgqueue.resource_key k
			where k.namespace = p_namespace and k.key = a.key and pgqueue._lockable(k.xmin, k.xmax, k.tableoid, k.ctid)
			limit 1
			for no key update skip locked
		) l on true
		left join lateral (
			select true as present from pgqueue.resource_key k
			where l.locked is null and k.namespace = p_namespace and k.key = a.key limit 1
		) n on true
		where l.locked is null and (n.present or v_pass = 1)
		limit 1;
		if v_pass = 1 and not found then
			taken := p_requests;
			return;
		end if;
		exit when v_busy;
	end loop;
	while v_busy loop
		begin
			v_lock_timeout := pgqueue._swap_lock_timeout(v_limit);
			select count(*) into v_locked
			from unnest(p_requests) a
			cross join lateral (
				select from pgqueue.resource_key k
				where k.namespace = p_namespace and k.key = a.key and not {{ template "locker has stalled" }}
				limit 1
				for no key update
			) l;
			v_lock_timeout := pgqueue._swap_lock_timeout(v_lock_timeout);
			exit when v_locked < cardinality(p_requests);
			taken := p_requests;
			return;
		exception when lock_not_available or deadlock_detected then
			if v_lockers is not null then
				stalled := array(
					select l.key from jsonb_each(pgqueue._key_lockers(p_namespace, p_requests)) l where l.value = v_lockers -> l.key);
				exit;
			end if;
			v_lockers := pgqueue._key_lockers(p_namespace, p_requests);
			v_limit := case when pgqueue._holds_up_others(p_claim, array(select jsonb_object_keys(v_lockers)))
				then {{ $busyWait }} else {{ $idleWait }} end;
		end;
	end loop;
	select k.taken, k.added into taken, added from pgqueue._take_resource_keys(p_namespace, p_requests, p_fence) k;
end
$$;
