-- Records that the wait for a signal has timed out, by inserting the signal's row with a null value. That row prevents the signal from
-- being sent later. The function does nothing if the signal was already sent. If an uncommitted transaction is sending the signal, the
-- function waits for that transaction to end. After 50 ms it gives up, and returns without recording the timeout.
create or replace function pgqueue._time_out(p_namespace text, p_task_id uuid, p_generation uuid, p_name text, p_now timestamptz)
returns void
language plpgsql
volatile
as $$
declare
	v_lock_timeout text := current_setting('lock_timeout');
begin
	perform pgqueue._set_lock_timeout('50ms');
	insert into pgqueue.signal (namespace, task_id, generation, name, bytes, sent_at)
	values (p_namespace, p_task_id, p_generation, p_name, 0, case when pgqueue._require_primary_key('pgqueue.signal') then p_now end)
	on conflict do nothing;
	perform pgqueue._set_lock_timeout(v_lock_timeout);
exception when lock_not_available then
	return;
end
$$;
