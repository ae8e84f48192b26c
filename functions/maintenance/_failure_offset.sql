-- The OFFSET for a pass's next batch: how many rows failed in its earlier batches. See _save_failure_offset.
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
