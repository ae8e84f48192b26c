-- Takes a chore of a namespace until the transaction ends; null when it is not due, or when another session has it. Whoever gets it does it, and says
-- in the row when it is due again. A session that dies loses its lock on the row, so the next that asks gets the chore.
-- The first call ever in a namespace makes the row; only another first one waits for that.
create or replace function pgqueue._take_chore(p_namespace text, p_name text, p_now timestamptz)
returns pgqueue.chore
language plpgsql
volatile
as $$
declare
	v_chore pgqueue.chore;
begin
	perform from pgqueue.chore c where c.namespace = p_namespace and c.name = p_name;
	if not found then
		insert into pgqueue.chore (namespace, name, due_at) values (p_namespace, p_name, p_now) on conflict do nothing;
	end if;
	select c.* into v_chore
	from pgqueue.chore c
	where c.namespace = p_namespace and c.name = p_name and c.due_at <= p_now
	for update skip locked;
	return v_chore;
end
$$;
