-- Saves, in the table chore, the OFFSET at which a maintenance job selects its next batch (see _failure_offset). A pass is one run through
-- all of the job's rows, batch by batch.
-- p_pass: the kind of work, such as 'archive'. p_offset: the OFFSET of the batch that was just processed. p_full: whether that batch
-- reached its LIMIT. p_failed: how many of its rows caused an error.
-- Returns whether the caller should process another batch. The result is p_full, except that it is false if the offset cannot be saved
-- because another session has locked the row in chore.
--
-- Rows that cause an error stay unchanged, so the next query would select them first again, and they could fill every batch. So a full
-- batch adds its failures to the offset. A batch that is not full ends the pass and resets the offset, so the next pass tries those rows
-- again. Nothing is written while no row fails.
create or replace function pgqueue._save_failure_offset(p_namespace text, p_pass text, p_offset bigint, p_full boolean, p_failed bigint)
returns boolean
language plpgsql
volatile
as $$
declare
	v_name constant text := 'skipped ' || p_pass;
	v_next constant bigint := case when p_full then p_offset + p_failed else 0 end;
	v_position constant text := v_next::text;
begin
	if v_next = p_offset then
		return p_full;
	elsif (pgqueue._lock_job(p_namespace, v_name, 'infinity')).name is null then
		return false;
	elsif v_next = 0 then
		delete from pgqueue.chore c where c.namespace = p_namespace and c.name = v_name;
	else
		update pgqueue.chore c set position = v_position where c.namespace = p_namespace and c.name = v_name;
	end if;
	return p_full;
end
$$;
