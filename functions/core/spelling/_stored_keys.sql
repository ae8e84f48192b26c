-- Returns those of the spellings p_keys that have a row in unique_lock or unique_window, in the same order.
-- task_id: the first pending task of an active key, or else the last holder; the task of a window.
-- held: whether that task is pending or the window is open. key_values: see _key_values.
create or replace function pgqueue._stored_keys(
	p_namespace text, p_type pgqueue.task_type, p_what text, p_keys text[], p_now timestamptz,
	out key text, out hash uuid, out task_id uuid, out held boolean, out key_values text)
returns setof record
language plpgsql
stable
as $$
declare
	v_name constant text := coalesce(p_type.key_name, p_type.name);
	v_payload jsonb;
	v_taken_at timestamptz;
begin
	if p_what = 'window_key' then
		for key, hash, task_id, held, v_taken_at, v_payload in
			select k.text, w.key, w.task_id, p_now < w.expires_at, w.accepted_at, t.payload
			from unnest(p_keys) with ordinality k (text, ordinal)
			cross join lateral (
				select u.key, u.task_id, u.accepted_at, u.expires_at from pgqueue.unique_window u
				where u.namespace = p_namespace and u.key = pgqueue._window_key(v_name, k.text)
				limit 1
			) w
			left join lateral (select o.payload from pgqueue.task o where o.namespace = p_namespace and o.id = w.task_id limit 1) t on true
			order by k.ordinal
		loop
			key_values := pgqueue._key_values(p_type, p_what, key, v_payload, v_taken_at);
			return next;
		end loop;
		return;
	end if;
	for key, hash, task_id, held, v_taken_at, v_payload in
		select k.text, k.hash, coalesce(h.id, l.task_id), h.id is not null, t.created_at, t.payload
		from (
			select i.text, i.ordinal, pgqueue._lock_key(v_name, i.text) from unnest(p_keys) with ordinality i (text, ordinal) offset 0
		) k (text, ordinal, hash)
		cross join lateral (
			select u.task_id, u.task_id || u.beside as ids from pgqueue.unique_lock u
			where u.namespace = p_namespace and u.key between k.hash and k.hash
			order by u.key desc limit 1
		) l
		left join lateral (
			select b.id from {{ template "pending tasks of key" "l.ids" }}
				and (s.status = 'RUNNING' or not pgqueue._past_expiry(s.expires_at, p_now))
			order by b.ordinal
			limit 1
		) h on true
		left join lateral (
			select o.created_at, o.payload from pgqueue.task o where o.namespace = p_namespace and o.id = coalesce(h.id, l.task_id) limit 1
		) t on true
		order by k.ordinal
	loop
		key_values := pgqueue._key_values(p_type, p_what, key, v_payload, coalesce(v_taken_at, pgqueue._id_time(task_id)));
		return next;
	end loop;
end
$$;
