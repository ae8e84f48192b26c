{{- /* A pass over all keys should end this long after the previous one. */ -}}
{{- $passTime := "interval '30 minutes'" -}}
-- Deletes the state of resource keys that have been unused for an hour, or for twice the period of their rate limit if that is longer. Each
-- call checks p_limit keys, and the next call resumes after them. Returns whether the end of this pass is overdue, in which case the caller
-- should continue without a pause: at a fixed rate, a pass would never catch up with keys that are created faster.
-- p_isolate: see _run_batch.
--
-- The column fence holds the key's fencing token, a number that increases whenever a task with the key starts. The token is never less than
-- the time of the key's last use, in microseconds since 1970. This function therefore uses it to measure how long the key has been unused.
-- Deleting the row does not make tokens go backward, because a new row's token is at least the current time.
create or replace function pgqueue._prune_resource_keys(p_namespace text, p_limit integer, p_isolate boolean)
returns boolean
language plpgsql
volatile
as $$
declare
	v_now timestamptz := pgqueue._now();
	v_hour_ago constant timestamptz := v_now - interval '1 hour';
	v_chore pgqueue.chore;
	v_keys text[];
	v_unused text[];
	v_fences bigint[];
	v_ctids tid[];
begin
	perform from pgqueue.resource_key s where s.namespace = p_namespace order by s.key desc limit 1; -- dead entries gather at the front
	if found then
		v_chore := pgqueue._lock_job(p_namespace, 'resource keys', v_now);
	end if;
	if v_chore.name is null then
		return false;
	end if;
	select array_agg(w.key), array_agg(w.key) filter (where w.fence < {{ template "token at" "v_hour_ago" }})
	into v_keys, v_unused
	from (
		select s.key, s.fence
		from pgqueue.resource_key s
		where s.namespace = p_namespace and s.key > coalesce(v_chore.position, '')
		order by s.key limit p_limit
	) w;
	select array_agg(l.key), array_agg(l.fence) into v_unused, v_fences
	from pgqueue._resource_capacity(p_namespace, pgqueue._no_slot_requests(v_unused), v_now) l
	where l.fence < {{ template "token at" "least(v_hour_ago, v_now - 2 * l.per)" }};
	select array_agg(k.key), array_agg(k.fence), array_agg(u.row_id) into v_unused, v_fences, v_ctids
	from unnest(v_unused, v_fences) k (key, fence)
	cross join lateral (
		select s.ctid as row_id
		from pgqueue.resource_key s
		where s.namespace = p_namespace and s.key = k.key and s.fence <= k.fence and pgqueue._lockable(s.xmin, s.xmax, s.tableoid, s.ctid)
		limit 1
		for update skip locked
	) u;
	-- Check again that the keys are unused. This is a separate statement, so that its snapshot includes every claim that committed before
	-- the rows were locked above.
	v_ctids := array(
		select k.row_id
		from unnest(v_unused, v_fences, v_ctids) k (key, fence, row_id)
		join pgqueue._resource_capacity(p_namespace, pgqueue._no_slot_requests(v_unused), v_now) r on r.key = k.key
		where r.fence = k.fence and r.holders = '{}');
	perform pgqueue._run_batch(p_namespace, 'delete resource keys', v_ctids::text[], v_now, p_isolate => p_isolate);
	-- A stall has no key if the transaction that was inserting the key rolled back.
	delete from pgqueue.resource_stall s
	where s.namespace = p_namespace and s.ctid = any (array(
		select o.ctid from pgqueue.resource_stall o
		where o.namespace = p_namespace and o.locker is null and o.created_at < v_hour_ago
			and (select true from pgqueue.resource_key k where k.namespace = p_namespace and k.key = o.key limit 1) is null
		limit p_limit
		for update skip locked));
	v_chore.position := v_keys[p_limit];
	if v_chore.position is null then
		v_chore.cursors := jsonb_build_object('pass ended', v_now);
	end if;
	update pgqueue.chore c set position = v_chore.position, cursors = v_chore.cursors
	where c.namespace = p_namespace and c.name = v_chore.name;
	return (v_now - (v_chore.cursors ->> 'pass ended')::timestamptz between interval '0' and {{ $passTime }}) is not true;
end
$$;
