{{- /* Each reading is this many times as long as the last, so that three reach the highest capacity. */ -}}
{{- $growth := 8 -}}
-- Returns the rows of the tasks to wake (see _fitting_tasks) among the first p_limit of each wait list of p_capacities, or null.
create or replace function pgqueue._tasks_to_wake(
	p_namespace text, p_capacities pgqueue._key_capacity[], p_limit integer, p_now timestamptz)
returns tid[]
language plpgsql
stable
as $$
declare
	v_limit integer := least(p_limit, {{ template "few heads" }});
	v_heads pgqueue._candidate[];
	v_fitting record;
	v_rows tid[];
begin
	-- A few expensive tasks can use up a rate that leaves 1000 slots free, so read further only where many tasks fit.
	loop
		v_heads := pgqueue._wait_list_heads(p_namespace, p_capacities, v_limit, p_now);
		exit when v_heads is null;
		v_fitting := pgqueue._fitting_tasks(p_capacities, v_heads, v_limit, p_now);
		v_rows := v_rows || v_fitting.row_ids;
		exit when v_limit = p_limit or v_fitting.unfilled is null;
		p_capacities := array(select r from unnest(p_capacities) r where r.key = any (v_fitting.unfilled));
		v_limit := least({{ $growth }} * v_limit, p_limit);
	end loop;
	return v_rows;
end
$$;
