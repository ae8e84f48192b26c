-- Reserves the window keys of a batch that are not open, each for its first item, and returns them. A reserved window is expired until a task gets it.
-- As in _take_keys, new keys come first and then existing ones, each in byte order.
create or replace function pgqueue._take_windows(p_namespace text, p_requests pgqueue._request[], p_ids uuid[], p_windows uuid[])
returns uuid[]
language plpgsql
volatile
as $$
declare
	v_now timestamptz := pgqueue._now();
	v_new uuid[];
	v_expired uuid[];
begin
	select array_agg(k.key) filter (where w.expires_at is null), array_agg(k.key order by k.key) filter (where w.expires_at <= v_now)
	into v_new, v_expired
	from unnest(p_windows) k (key)
	left join lateral (select u.expires_at from pgqueue.unique_window u where u.namespace = p_namespace and u.key = k.key limit 1) w on true
	where k.key is not null;
	if v_new is not null then
		with taken as (
			insert into pgqueue.unique_window (namespace, key, task_id, fingerprint, policy_hash, task_name, window_key, accepted_at, expires_at)
			select p_namespace, i.key, i.id, '', '', i.task_name, i.window_key, v_now, v_now
			from rows from (unnest(p_windows), unnest(p_ids), unnest(p_requests)) i (key, id)
			where i.key in (select k from unnest(v_new) k) is true
			order by i.key, i.id
			on conflict do nothing
			returning key
		)
		select array_agg(t.key) into v_new from taken t;
	end if;
	if v_expired is not null then
		select array_agg(w.key) into v_expired
		from unnest(v_expired) k (key)
		cross join lateral (
			select u.key from pgqueue.unique_window u where u.namespace = p_namespace and u.key = k.key and (u.expires_at <= v_now) is true limit 1 for no key update) w;
		insert into pgqueue.unique_window (namespace, key, task_id, fingerprint, policy_hash, task_name, window_key, accepted_at, expires_at)
		select distinct on (i.key) p_namespace, i.key, i.id, ''::bytea, ''::bytea, i.task_name, i.window_key, v_now, v_now
		from rows from (unnest(p_windows), unnest(p_ids), unnest(p_requests)) i (key, id)
		where i.key in (select k from unnest(v_expired) k) is true
		order by i.key, i.id
		on conflict (namespace, key) do update set task_id = excluded.task_id;
	end if;
	return v_new || v_expired;
end
$$;
