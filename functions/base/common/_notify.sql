-- Notifies workers, unless the setting pgqueue.notify is off. PREPARE TRANSACTION rejects a transaction that has notified, so a server
-- that allows it defers the notification to the commit. The trigger for that does not fire in a replica session.
--
-- p_target is either a queue's name, which wakes all of its workers through the namespace's channel, or a list of leases (see
-- _waiters_to_wake), each of which has a channel of its own. Callers pass both on as "queues to notify".
-- p_deferrable is false for an enqueue's new tasks, and in delete_namespace. A deferred trigger would slow every producer down, and keep
-- a test's teardown from truncating or dropping the queue's tables.
create or replace function pgqueue._notify(p_namespace text, p_target text, p_deferrable boolean default true)
returns void
language plpgsql
volatile
as $$
declare
	v_defer boolean := p_deferrable and current_setting('max_prepared_transactions') <> '0'
		and current_setting('session_replication_role') <> 'replica';
	v_lease text;
begin
	if current_setting('pgqueue.notify', true) = any ('{off,false,no,0}') then
		return;
	elsif starts_with(p_target, {{ template "lease mark" }}) then
		foreach v_lease in array string_to_array(substr(p_target, 2), {{ template "lease mark" }}) loop
			if v_defer then
				perform pgqueue._defer_notification(p_namespace, 'pgqueue:' || v_lease, '');
			else
				perform pg_notify('pgqueue:' || v_lease, '');
			end if;
		end loop;
	elsif v_defer then
		perform pgqueue._defer_notification(p_namespace, 'pgqueue:' || p_namespace, p_target);
	else
		perform pg_notify('pgqueue:' || p_namespace, p_target);
	end if;
end
$$;
