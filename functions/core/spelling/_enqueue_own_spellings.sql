-- For _enqueue, when a request has acquired its keys for p_task_id in another spelling than its own, so nothing uses that any more. It
-- gives them up and starts again with its own, which is the one that a concurrent request takes. The other parameters are passed on.
create or replace function pgqueue._enqueue_own_spellings(
	p_namespace text, p_request pgqueue._request, p_task_id uuid, p_wait boolean, p_guarded boolean, p_fixed_snapshot boolean)
returns pgqueue.receipt
language plpgsql
volatile
as $$
declare
	r alias for p_request;
begin
	if r.window_hash is not null then
		perform pgqueue._give_up_windows(p_namespace, array[p_task_id], array[r.window_hash], null);
	end if;
	if r.lock_key is not null then
		perform pgqueue._give_up_keys(p_namespace, array[p_task_id], array[r.lock_key]);
	end if;
	r.resolved := true;
	return pgqueue._enqueue(p_namespace, pgqueue._with_spellings(p_namespace, r, r.own_spellings), p_wait, p_guarded, p_fixed_snapshot);
end
$$;
