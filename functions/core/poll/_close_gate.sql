-- Closes a poll's gate (see _await_gate) until its transaction ends. Returns false if a peer has closed it, and null if there is no gate.
create or replace function pgqueue._close_gate(p_gate bigint)
returns boolean
language sql
volatile
as $$ select pg_try_advisory_xact_lock(p_gate) $$;
