-- Returns how many of the given tasks could start now within the limits of their resource keys. p_tasks: a JSON array in claim order, whose
-- elements are the arrays of each task's resource keys. p_target: the count that is enough for the caller. If the first p_target tasks can
-- all start, the later tasks are not counted.
--
-- Each key's free slots are assigned to its tasks in order, and a task is counted if it gets a slot of every one of its keys. A task that
-- gets only some of its slots is not counted, but those slots stay assigned to it. A task is assigned no slots at all if one of its keys
-- was full from the start. So the result can be too low, but is 0 only if no task can start.
create or replace function pgqueue._count_within_limits(p_namespace text, p_tasks jsonb, p_target bigint, p_now timestamptz)
returns bigint
language plpgsql
stable
as $$
declare
	v_size bigint;
	v_keys text[];
	v_free jsonb;
	v_count bigint;
begin
	-- Reading the state of the resource keys is the main cost, so the first iteration examines only the first p_target tasks. If some of
	-- those tasks cannot start, a second iteration examines all tasks.
	foreach v_size in array array[p_target, jsonb_array_length(p_tasks)] loop
		v_keys := array(
			select distinct k.key
			from jsonb_array_elements(p_tasks) with ordinality t (keys, ordinal)
			cross join lateral jsonb_array_elements_text(t.keys) k (key)
			where t.ordinal <= v_size);
		select jsonb_object_agg(r.key, r.free) into v_free
		from pgqueue._resource_capacity(p_namespace, pgqueue._no_slot_requests(v_keys), p_now) r;
		select count(*) into v_count
		from (
			select
			from (
				select u.ordinal, row_number() over (partition by u.key order by u.ordinal) <= u.free as fits
				from (
					select t.ordinal, k.key, k.free, min(k.free) over (partition by t.ordinal) as fewest
					from jsonb_array_elements(p_tasks) with ordinality t (keys, ordinal)
					cross join lateral (
						select distinct e.key, (v_free ->> e.key)::integer as free from jsonb_array_elements_text(t.keys) e (key)
					) k
					where t.ordinal <= v_size
				) u
				where u.fewest > 0
			) f
			group by f.ordinal
			having bool_and(f.fits)
		) admitted;
		exit when v_count >= p_target or v_size >= jsonb_array_length(p_tasks);
	end loop;
	return v_count;
end
$$;
