-- Answers the requests of a batch as if they were enqueued one after another. _batch_plain has had the simple ones before. There are two ways:
--
-- The fast way (_batch_create) takes all keys in one statement and creates all tasks in another. It is for READ COMMITTED, without lock_timeout,
-- window keys and on_duplicate LATEST.
-- The exact way (_batch_sequence) reserves the keys, and sends the requests whose order matters through the gate. It is for everything else.
--
-- A batch that may wait takes all its keys before it creates a task, in an order that all batches keep (_take_keys). So two batches never wait for
-- each other in a circle. If a key changes after that and would have to be taken out of order, the batch gives back what it has taken and begins
-- anew. The error PQP01 stands for this.
create or replace function pgqueue._batch(p_namespace text, p_requests pgqueue._request[], p_wait boolean, p_continue boolean)
returns pgqueue.receipt[]
language plpgsql
volatile
as $$
declare
	v_set boolean := (not p_wait or current_setting('lock_timeout') = '0') and not pg_is_in_recovery()
		and current_setting('transaction_isolation') in ('read committed', 'read uncommitted');
	v_id bytea := substring(uuid_send(pgqueue._new_id(pgqueue._now())) for 12);
	v_look record := pgqueue._batch_look(p_namespace, p_requests, v_id);
	v_receipts pgqueue.receipt[];
	v_context text;
begin
	if not v_look.resolved then
		p_requests := pgqueue._resolve_all(p_namespace, p_requests);
		v_look := pgqueue._batch_look(p_namespace, p_requests, v_id);
	end if;
	if v_set and not v_look.exact then
		if not p_continue and v_look.refused then
			perform pgqueue._raise_item(a) from unnest(v_look.answers) a where a.error_code is not null limit 1;
		elsif v_look.free @> '{true}' then
			v_receipts := pgqueue._batch_create(p_namespace, p_requests, v_id, v_look.ids, v_look.lock_keys, v_look.free, v_look.answers, p_wait);
		else
			v_receipts := v_look.answers;
		end if;
	end if;
	while v_receipts is null loop
		-- Keys are taken in this subtransaction, not in one within it. A session that waits for a key taken further inside would go on waiting after
		-- this block was rolled back, until the whole transaction ends.
		begin
			v_receipts := array(
				select s from pgqueue._batch_sequence(p_namespace, p_requests, v_look.ids, v_look.lock_keys, v_look.free, p_wait, not v_set, p_continue) s);
		exception
			when sqlstate 'PQP01' then
				v_look := pgqueue._batch_look(p_namespace, p_requests, v_id);
			when lock_not_available or serialization_failure or unique_violation then
				get stacked diagnostics v_context = pg_exception_context;
				if not p_wait or sqlstate = '55P03' and not pgqueue._waited_for_row(v_context) then
					raise;
				elsif sqlstate = '55P03' and not p_continue then
					perform pgqueue._raise(pgqueue._race('lock_timeout', null, null, sqlerrm));
				end if;
				-- Try again without waiting: the gate then reports the obstacle for each item that it concerns.
				p_wait := false;
		end;
	end loop;
	return v_receipts;
end
$$;
