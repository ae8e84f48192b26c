-- Wakes the tasks that fit into the room of p_keys, for _sweep_resource_keys. If p_check is true, it first returns neglected and stray
-- tasks to the queue. It leaves a key alone while a stalled transaction has it locked, or claims would block its tasks again.
--
-- woken: the queues to notify. more: whether the sweep should return soon. openings: maps keys to their _next_opening.
create or replace function pgqueue._check_lines(
	p_namespace text, p_keys text[], p_check boolean, p_now timestamptz, out woken text[], out more boolean, out openings jsonb)
returns record
language plpgsql
volatile
as $$
declare
	v_rooms constant pgqueue._room[] := pgqueue._read_rooms(p_namespace, pgqueue._no_slot_requests(p_keys), p_now, true);
	v_free text[];
	v_stalled text[];
	v_rows tid[];
	v_woken text[];
begin
	select array_agg(r.key) filter (where r.free > 0), array_agg(r.key) filter (where r.stalls <> '{}')
	into v_free, v_stalled
	from unnest(v_rooms) r;
	if v_stalled is not null then
		select array_agg(k) into v_stalled
		from jsonb_object_keys(pgqueue._key_lockers(p_namespace, pgqueue._no_slot_requests(v_stalled))) k;
	end if;
	if p_check then
		v_rows := pgqueue._neglected_heads(p_namespace, v_rooms, p_now) || pgqueue._stray_tasks(p_namespace, v_rooms);
		woken := pgqueue._wake_tasks(p_namespace, v_rows, false);
	end if;
	if v_free is not null then
		v_free := array(select unnest(v_free) except select unnest(v_stalled));
		v_woken := pgqueue._wake_fitting(p_namespace, v_free, 64, p_now);
		woken := woken || v_woken;
	end if;
	more := woken is not null or v_stalled is not null;
	if p_check and v_free is not null then
		woken := woken || pgqueue._wake_tasks(p_namespace, pgqueue._skipped_tasks(p_namespace, v_rooms, p_now), true);
	end if;
	select jsonb_strip_nulls(jsonb_object_agg(r.key, pgqueue._next_opening(r, v_woken is not null, p_now))) into openings
	from unnest(v_rooms) r
	where cardinality(r.lines) > 0 and (r.per is not null or r.opens_at is not null);
end
$$;
