-- Notifies the workers that wait on a queue, unless the setting pgqueue.notify is off. Callers that use two-phase commit turn it off,
-- because PREPARE TRANSACTION rejects a transaction that has sent a notification.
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
