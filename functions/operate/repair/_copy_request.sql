-- Builds the request for a copy of a task, and returns it resolved (see _resolve). It has a refusal if it is invalid or the copy would
-- already have expired. It reads only what _resolve does.
-- p_original: the task, as _task_requests returns it. p_type, p_new_type: its type and the copy's.
-- p_payload, p_patch, p_merge, p_options: the arguments of copy_task, which have passed _check_copy_arguments.
-- If the original or the copy's type is LATEST, and p_options has no on_duplicate, the request's requested_at is just after the
-- original's. Its on_duplicate is still the type's.
create or replace function pgqueue._copy_request(
	p_namespace text, p_task_id uuid, p_original jsonb, p_type pgqueue.task_type, p_new_type pgqueue.task_type,
	p_payload jsonb, p_patch jsonb, p_merge jsonb, p_options jsonb, p_now timestamptz)
returns pgqueue._request
language plpgsql
stable
as $$
declare
	v_item jsonb := p_original;
	v_old constant jsonb := v_item -> 'payload';
	v_edit record;
	v_correction record;
	y alias for p_type;
	r pgqueue._request;
begin
	v_edit := pgqueue._edited_payload(p_task_id, v_old, p_payload, p_patch, p_merge);
	if (v_edit.refusal).error_code is not null then
		r.refusal := v_edit.refusal;
		return r;
	end if;
	-- The task's type may derive keys from the payload. Remove the keys that came from the old payload, so that _resolve derives them from
	-- the new one. Also remove an option of the original if p_options sets its alternative: delay replaces run_after, and expires_after and
	-- expires_at replace each other.
	v_item := v_item - array[
		'on_duplicate', -- or the copy of a follower would overwrite its original
		case when num_nonnulls(y.active_selector, y.active_key_template) > 0 then 'active_key' end,
		case when p_options ? 'delay' then 'run_after' end,
		case when p_options ? 'expires_after' then 'expires_at' end,
		case when p_options ? 'expires_at' then 'expires_after' end];
	v_correction := pgqueue._on_corrected(v_item, v_old, y);
	if (p_options ? 'resource_costs') is not true then
		p_new_type.resource_costs := nullif(coalesce(p_new_type.resource_costs, '{}') || v_correction.costs, '{}');
	end if;
	v_item := v_item || v_correction.changes || coalesce(p_options, '{}') || jsonb_build_object('payload', v_edit.payload, 'ordinal', 1);
	-- A key that the type requires of its producers is not required of a copy, which has no window key and may predate the declaration.
	if num_nonnulls(v_item ->> 'window_key', p_new_type.window_selector, p_new_type.window_key_template) = 0 then
		p_new_type.window_required := false;
	end if;
	if p_new_type.name = y.name and num_nonnulls(p_original -> 'active_key', y.active_selector, y.active_key_template) = 0 then
		p_new_type.active_required := false;
	end if;
	r := jsonb_populate_record(r, v_item);
	if r."unique" and r.active_key is null and p_new_type.window_required then
		r.on_duplicate := coalesce(r.on_duplicate, 'BY_PAYLOAD'); -- or the window key would take the place of the derived key
	end if;
	r.resolved := true; -- in advance, see _argument_error
	r := pgqueue._resolve(p_namespace, r, p_new_type);
	if r.lock_key is not null and p_options ->> 'on_duplicate' is null
			and (r.on_duplicate = 'LATEST' or p_original -> 'origin' ? 'latest') then
		r.requested_at := (p_original #>> '{origin,requested_at}')::timestamptz + {{ template "lead of a correction" }};
	end if;
	if (r.refusal).error_code is null and r.expires_at <= p_now then
		r.refusal := pgqueue._refuse_repair('PQ009', 'copy', p_task_id,
			format('the copy would have expired at %s', date_trunc('second', r.expires_at)),
			jsonb_build_object('expires_at', r.expires_at));
	end if;
	return r;
end
$$;
