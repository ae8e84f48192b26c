-- Notifies the workers that wait for a queue. Not when the caller has turned notifications off: PREPARE TRANSACTION refuses a transaction that has
-- notified.
create or replace function pgqueue._notify(p_namespace text, p_queue text)
returns void
language plpgsql
volatile
as $$
begin
	if (current_setting('pgqueue.notify', true) = any ('{off,false,no,0}')) is not true then
		perform pg_notify('pgqueue:' || p_namespace, p_queue);
	end if;
end
$$;
