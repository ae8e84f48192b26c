-- Terminates the sessions that still hold a transaction open for a worker that has lost its lease (see _abandoned_sessions), and waits up
-- to 500 ms for each session to exit. Leases that are already closed are not checked. If the schema's owner lacks the privilege to
-- terminate a session, the function raises a warning instead of an error.
create or replace function pgqueue._end_abandoned_sessions(p_namespace text, p_now timestamptz)
returns void
language plpgsql
volatile
as $$
declare
	v_pid integer;
begin
	foreach v_pid in array coalesce(pgqueue._abandoned_sessions(p_namespace, p_now, false), '{}') loop
		begin
			if pg_terminate_backend(v_pid, 500) then
				raise warning 'pgqueue.reap_lost: terminated session %, whose worker had lost its lease', v_pid;
			end if;
		exception when insufficient_privilege then
			raise warning 'pgqueue.reap_lost: may not terminate session %, whose worker has lost its lease', v_pid
				using hint = 'Grant pg_signal_backend to the owner of schema pgqueue.';
		end;
	end loop;
end
$$;
