-- Wakes the tasks that fit into the free capacity of p_keys, for _sweep_resource_keys. It leaves a key alone while a stalled transaction
-- has it locked, or claims would block its tasks again. p_operation says what else it does about the tasks that wait lists hide (see
-- README.md):
--
--   wake               nothing, unless all tasks that fit are woken already
--   check wait lists   it serves the idle workers that skip woken tasks
--   search wait lists  it also serves busy ones, and the keys that are below their limit, which takes more reads
--
-- woken: the queues to notify. more: whether the sweep should return soon. openings: maps keys that tasks wait for to their
-- _next_opening. offered: 1 if a check has woken tasks for an idle worker that skips others, or else null.
create or replace function pgqueue._check_wait_lists(
	p_namespace text, p_keys text[], p_operation text, p_now timestamptz, out woken text[], out more boolean, out openings jsonb,
	out offered bigint)
returns record
language plpgsql
volatile
as $$
declare
	v_capacities constant pgqueue._key_capacity[] := pgqueue._read_capacities(p_namespace, pgqueue._no_slot_requests(p_keys), p_now, true);
	v_check constant boolean := p_operation <> 'wake';
	v_search constant boolean := p_operation = 'search wait lists';
	v_stalled text[] := array(select r.key from unnest(v_capacities) r where r.stalls <> '{}');
	v_free pgqueue._key_capacity[];
	v_free_keys text[];
	v_limit integer;
	v_hidden record;
	v_woken text[];
	v_waiting text[];
	v_offered boolean := false;
begin
	if v_stalled <> '{}' then
		v_stalled := array(select jsonb_object_keys(pgqueue._key_lockers(p_namespace, pgqueue._no_slot_requests(v_stalled))));
	end if;
	-- A claim of any size must find as many woken tasks as fit, unless several keys together have more than any claim can take. The
	-- frequent steps between two checks only get claims going, which then wake further tasks themselves.
	select array_agg(r), array_agg(r.key),
		greatest(case when v_check then {{ template "max scanned" }} end
			/ greatest(count(*) filter (where r.free > {{ template "min wake-ups" }}), 1), {{ template "min wake-ups" }})::integer
	into v_free, v_free_keys, v_limit
	from unnest(v_capacities) r
	where r.free > 0 and r.key <> all (v_stalled);
	if v_check then
		woken := pgqueue._wake_tasks(p_namespace, pgqueue._stray_tasks(p_namespace, v_capacities), false);
	else
		v_woken := pgqueue._wake_fitting(p_namespace, v_free_keys, v_limit, p_now);
	end if;
	more := woken is not null or v_stalled <> '{}';
	if v_woken is null and v_free is not null then
		v_hidden := pgqueue._tasks_for_each_worker(p_namespace, v_free, v_search, p_now);
		v_offered := v_hidden.more is true;
		woken := woken || pgqueue._wake_tasks(p_namespace,
			v_hidden.to_requeue || case when v_search then pgqueue._tasks_to_requeue(p_namespace, v_free, p_now) end, false);
		woken := woken || pgqueue._wake_tasks(p_namespace, v_hidden.to_wake, true)
			|| pgqueue._wake_tasks(p_namespace, case when v_check then pgqueue._skipped_tasks(p_namespace, v_free, p_now) end, true);
		-- This reads the keys again, because their capacity and their tasks must come from one snapshot.
		v_woken := pgqueue._wake_fitting(p_namespace, v_free_keys, v_limit, p_now);
	end if;
	woken := woken || v_woken;
	more := more or v_offered or v_woken is not null;
	offered := case when v_check and v_offered then bigint '1' end;
	if v_search then -- also wake the tasks that a rate which claims do not reach will allow before the next search
		woken := woken || pgqueue._wake_fitting(p_namespace,
			(select array_agg(r.key) from unnest(v_free) r where r.per is not null and {{ template "is below its limit" "r" }}),
			v_limit, p_now + {{ template "sweep pause" }});
	end if;
	-- A key's state keeps a wait list that has become empty, so look for a task.
	v_waiting := array(
		select r.key
		from unnest(v_capacities) r
		cross join lateral unnest(r.wait_lists) l
		cross join lateral (select {{ template "from wait list" "r.key" }} limit 1) f
		where r.per is not null or r.opens_at is not null);
	select jsonb_strip_nulls(jsonb_object_agg(r.key, pgqueue._next_opening(r, v_offered or v_woken is not null, p_now))) into openings
	from unnest(v_capacities) r
	where r.key in (select unnest(v_waiting));
end
$$;
