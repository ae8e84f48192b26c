-- Returns the only tasks that can match these filters of find_tasks, or null if neither p_among nor p_workflow is given.
create or replace function pgqueue._search_among(p_namespace text, p_among uuid[], p_workflow uuid)
returns uuid[]
language plpgsql
stable
as $$
declare
	v_ids uuid[];
begin
	if cardinality(p_among) > 10000 then
		raise exception using errcode = '22023', message = 'among must have at most 10000 IDs';
	end if;
	if p_workflow is not null then
		v_ids := coalesce(pgqueue._reachable_tasks(p_namespace, array[p_workflow], null, 'WORKFLOW', null), '{}');
	end if;
	if p_among is not null then
		v_ids := array(select unnest(p_among) intersect select unnest(coalesce(v_ids, p_among)));
	end if;
	return v_ids;
end
$$;
