-- Notifies workers, unless the setting pgqueue.notify is off. Callers that use two-phase commit turn it off, because PREPARE TRANSACTION
-- rejects a transaction that has sent a notification.
--
-- p_target is either a queue's name, which wakes all of its workers through the namespace's channel, or a list of leases (see
-- _waiters_to_wake), each of which has a channel of its own. Callers pass both on as "queues to notify".
create or replace function pgqueue._notify(p_namespace text, p_target text)
returns void
language plpgsql
volatile
as $$
declare
	v_lease text;
begin
	if current_setting('pgqueue.notify', true) = any ('{off,false,no,0}') then
		return;
	elsif starts_with(p_target, {{ template "lease mark" }}) then
		foreach v_lease in array string_to_array(substr(p_target, 2), {{ template "lease mark" }}) loop
			perform pg_notify('pgqueue:' || v_lease, '');
		end loop;
	else
		perform pg_notify('pgqueue:' || p_namespace, p_target);
	end if;
end
$$;
