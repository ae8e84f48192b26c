-- Acquires a batch's keys of one kind, one at a time, and skips those that another transaction has locked.
-- p_kind: 'window', 'active' or 'sequence'. p_keys, p_wanted: for each request, the hash of its key and whether it needs the key.
-- p_now: for window keys, the start of their windows.
-- OUT taken: the task IDs of the requests that acquired their key. If several requests need the same key, only the first can acquire it.
-- OUT busy: the hashes of the skipped keys.
--
-- Although each wait for a key is short, the keys must be locked in sorted order (see "Lock order" in README.md). Otherwise this
-- transaction and another could briefly wait for each other. If the other transaction ran its deadlock check at that moment, PostgreSQL
-- would abort it. For the same reason, a timeout on another lock repeats only the attempt for the current key. Starting the batch over
-- would not unblock the sessions that wait for the keys taken so far (see _batch). Each repeat waits longer, up to one second, and the call
-- fails if one has waited as long as the caller's lock_timeout.
create or replace function pgqueue._take_free_keys(
	p_namespace text, p_requests pgqueue._request[], p_ids uuid[], p_keys uuid[], p_wanted boolean[], p_kind text,
	p_now timestamptz default null, out taken uuid[], out busy uuid[])
returns record
language plpgsql
volatile
as $$
declare
	v_timeout_ms integer := 1;
	v_lock_timeout constant text := pgqueue._swap_lock_timeout(v_timeout_ms || 'ms');
	v_ordinal integer;
	v_id uuid;
	v_context text;
begin
	for v_ordinal in
		select distinct on (i.key) i.n::integer
		from unnest(p_keys, p_wanted) with ordinality i (key, wanted, n)
		where i.wanted and i.key is not null
		order by i.key, i.n
	loop
		loop
			begin
				if p_kind = 'window' then
					v_id := (pgqueue._take_windows(p_namespace, array[p_requests[v_ordinal]], array[p_ids[v_ordinal]], '{true}', p_now))[1];
				elsif p_kind = 'sequence' then
					perform pgqueue._lock_sequences(p_namespace, array[p_keys[v_ordinal]]);
					v_id := p_ids[v_ordinal];
				else
					v_id := (pgqueue._take_keys(p_namespace, array[p_ids[v_ordinal]], array[p_keys[v_ordinal]], null))[1];
				end if;
				if v_id is not null then
					taken := array_append(taken, v_id);
				end if;
				exit;
			exception
				when lock_not_available then
					get stacked diagnostics v_context = pg_exception_context;
					if pgqueue._waited_for_row(v_context, v_timeout_ms * interval '1 millisecond') then
						busy := array_append(busy, p_keys[v_ordinal]);
						exit;
					elsif v_timeout_ms * interval '1 millisecond' >= nullif(v_lock_timeout, '0')::interval then
						raise;
					end if;
					v_timeout_ms := least(4 * v_timeout_ms, 1000);
					perform pgqueue._swap_lock_timeout(v_timeout_ms || 'ms');
				when serialization_failure then
					-- Leave this key unacquired. _batch later passes the request to _enqueue, which runs into the same conflict and reports
					-- its cause.
					exit;
			end;
		end loop;
	end loop;
	perform pgqueue._swap_lock_timeout(v_lock_timeout);
end
$$;
