-- Records the result of a batch that was selected at p_offset, and returns whether the next batch is ready.
--
-- Rows that fail stay at the front of a job's work, cannot be marked, and could fill every batch. So a full batch adds its failures to the
-- offset, and a batch that is not full ends the pass: the next one starts at the front again. Nothing is written while no row fails.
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
