-- Inserts a queue's row if it is missing. If another transaction is inserting it, the function gives up after 50 ms, without an error.
create or replace function pgqueue._add_queue(p_namespace text, p_queue text)
returns void
language plpgsql
volatile
as $$
declare
	v_lock_timeout text;
begin
	-- ON CONFLICT waits for any uncommitted write of the row, so insert only if the row is missing.
	perform from pgqueue.queue q where q.namespace = p_namespace and q.name between p_queue and p_queue order by q.name desc limit 1;
	if not found then
		v_lock_timeout := current_setting('lock_timeout');
		begin
			perform pgqueue._set_lock_timeout('50ms');
			insert into pgqueue.queue (namespace, name)
			values (p_namespace, case when pgqueue._require_primary_key('pgqueue.queue') then p_queue end)
			on conflict do nothing;
			perform pgqueue._set_lock_timeout(v_lock_timeout);
		exception when lock_not_available then
			return;
		end;
	end if;
end
$$;
