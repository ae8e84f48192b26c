-- Appends the task that _enqueue is about to insert to its sequence. p_id and p_now are the task's ID and creation time. If the function
-- has to wait for another producer, it renews both, and stores them in the rows of the request's keys.
-- id, created_at: the values to use. reason: the task's reason to wait, or null if it has the turn.
create or replace function pgqueue._join_sequence(
	p_namespace text, p_request pgqueue._request, p_id uuid, p_now timestamptz, out id uuid, out created_at timestamptz, out reason text)
returns record
language plpgsql
volatile
as $$
declare
	r alias for p_request;
begin
	perform pgqueue._lock_sequences(p_namespace, array[pgqueue._sequence_id(r.sequence_key)]);
	id := p_id;
	created_at := p_now;
	if pgqueue._now() - p_now >= {{ template "precision of IDs" }} then
		created_at := pgqueue._now();
		id := pgqueue._renew_id(p_namespace, r, created_at);
	end if;
	reason := (pgqueue._append_to_sequences(p_namespace, array[r.sequence_key], array[id]))[1];
end
$$;
