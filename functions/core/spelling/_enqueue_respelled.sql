-- For _enqueue: enqueues a request with a key in another spelling than its own. If it acquires that key, nothing uses the spelling any
-- more. It then rolls back and starts again with its own, which is the one that concurrent requests take. Keeping the first locks would
-- break the lock order. The other parameters are passed on.
create or replace function pgqueue._enqueue_respelled(
	p_namespace text, p_request pgqueue._request, p_wait boolean, p_guarded boolean, p_fixed_snapshot boolean)
returns pgqueue.receipt
language plpgsql
volatile
as $$
declare
	r alias for p_request;
	v_own constant text[] := r.own_spellings;
	v_restored text[] := array[null, null];
	v_receipt pgqueue.receipt;
begin
	r.own_spellings := null;
	r.resolved := true;
	v_receipt := pgqueue._enqueue(p_namespace, r, p_wait, p_guarded, p_fixed_snapshot);
	if v_receipt.error_code is null and (v_receipt.duplicate_match = any ('{WINDOW,BOTH}')) is not true then
		v_restored[2] := v_own[2];
	end if;
	if v_receipt.disposition = 'CREATED' then
		perform from pgqueue.task_live t
		where t.namespace = p_namespace and t.id = v_receipt.task_id
			and pgqueue._find_wait(pgqueue._waits(t.waits_for, t.also_waits_for), 'task') is not null;
		v_restored[1] := case when not found then v_own[1] end; -- a follower stays with its holder
	end if;
	if coalesce(v_restored[1], v_restored[2]) is not null then
		raise sqlstate 'PQP03';
	end if;
	return v_receipt;
exception when sqlstate 'PQP03' then
	r.own_spellings := v_own;
	return pgqueue._enqueue(p_namespace, pgqueue._with_spellings(p_namespace, r, v_restored), p_wait, p_guarded, p_fixed_snapshot);
end
$$;
