-- Called when _revive has decided to make a task READY. p_waits are the task's reasons to wait so far, and the result is all of them.
create or replace function pgqueue._on_rejoining(p_namespace text, p_task_id uuid, p_sequence_key text, p_waits text[])
returns text[]
language plpgsql
volatile
as $$
begin
	if p_sequence_key is not null then
		p_waits := pgqueue._rejoin_sequence(p_namespace, p_task_id, p_sequence_key, p_waits);
	end if;
	return p_waits;
end
$$;
