-- The OFFSET for a job's next batch: how many rows failed in the earlier batches of its current pass. See _save_failure_offset.
create or replace function pgqueue._failure_offset(p_namespace text, p_pass text)
returns bigint
language plpgsql
stable
as $$
declare
	v_position text;
begin
	select c.position into v_position from pgqueue.chore c where c.namespace = p_namespace and c.name = 'skipped ' || p_pass;
	return coalesce(v_position::bigint, 0);
end
$$;
