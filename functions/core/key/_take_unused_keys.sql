-- Acquires those of the active keys that have no row, in byte order, and returns the IDs that got them, or null. Of several IDs with one
-- key, the first gets it. It raises lock_not_available if a transaction that is inserting one of the keys does not end soon, because
-- enqueues of the other keys wait meanwhile.
create or replace function pgqueue._take_unused_keys(p_namespace text, p_ids uuid[], p_lock_keys uuid[])
returns uuid[]
language plpgsql
volatile
as $$
declare
	v_lock_timeout text;
	v_ids uuid[];
	v_keys uuid[];
begin
	select array_agg(k.id), array_agg(k.key) into v_ids, v_keys
	from (
		select distinct on (i.key) i.id, i.key from unnest(p_ids, p_lock_keys) with ordinality i (id, key, ordinal)
		where i.key is not null
		order by i.key, i.ordinal
	) k
	left join lateral (
		select u.task_id from pgqueue.unique_lock u where u.namespace = p_namespace and u.key between k.key and k.key
		order by u.key desc limit 1
	) l on true
	where l.task_id is null;
	if v_ids is null then
		return null;
	end if;
	v_lock_timeout := pgqueue._swap_lock_timeout({{ template "key wait" }});
	with taken as (
		insert into pgqueue.unique_lock as l (namespace, key, task_id)
		select p_namespace, i.key, i.id from unnest(v_keys, v_ids) i (key, id)
		where pgqueue._require_primary_key('pgqueue.unique_lock')
		order by i.key
		on conflict do nothing
		returning l.task_id
	)
	select array_agg(t.task_id) into v_ids from taken t;
	perform pgqueue._swap_lock_timeout(v_lock_timeout);
	return v_ids;
end
$$;
