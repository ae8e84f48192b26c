-- Returns the OFFSET at which maintenance selects its next batch: the number of rows that failed in the earlier batches of the current pass
-- over the work. p_pass names the kind of work, such as 'archive'. See _save_failure_offset.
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
