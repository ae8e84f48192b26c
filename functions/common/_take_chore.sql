-- Takes a chore of a namespace until the transaction ends; null when it is not due, or when another session has it. Whoever gets it does it, and says
-- in the row when it is due again. A session that dies loses its lock on the row, so the next that asks gets the chore.
-- The first call ever in a namespace makes the row; a concurrent one skips the chore.
create or replace function pgqueue._take_chore(p_namespace text, p_name text, p_now timestamptz)
returns pgqueue.chore
language plpgsql
volatile
as $$
declare
	v_chore pgqueue.chore;
	v_lock_timeout text;
begin
	perform from pgqueue.chore c where c.namespace = p_namespace and c.name = p_name;
	if not found then
		v_lock_timeout := current_setting('lock_timeout');
		begin
			perform pgqueue._limit_waits('50ms');
			insert into pgqueue.chore (namespace, name, due_at) values (p_namespace, p_name, p_now) on conflict do nothing;
			perform pgqueue._limit_waits(v_lock_timeout);
		exception when lock_not_available then
			return null;
		end;
	end if;
	select c.* into v_chore
	from pgqueue.chore c
	where c.namespace = p_namespace and c.name = p_name and c.due_at <= p_now
	for update skip locked;
	return v_chore;
end
$$;
