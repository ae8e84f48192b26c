create or replace function pgqueue.list_fairness_keys(
	queue text default null,
	order_by text default null,
	max_keys integer default null,
	namespace text default null,
	key_contains text default null)
returns setof pgqueue.fairness_stat
language plpgsql
stable
parallel unsafe
security definer
set search_path = pg_catalog, pg_temp
{{ template "free profile" }}
as $$
declare
	v_namespace text := pgqueue._authorized('list_fairness_keys', list_fairness_keys.namespace);
	v_now timestamptz := pgqueue._now();
	v_max integer := coalesce(list_fairness_keys.max_keys, 100);
	v_search text := pgqueue._loose_text(list_fairness_keys.key_contains);
begin
	if v_max not between 1 and 1000 then
		raise exception using errcode = '22023', message = format('max_keys is %s, it must be from 1 to 1000', v_max);
	elsif list_fairness_keys.order_by not in ('backlog', 'wait') then
		raise exception using errcode = '22023',
			message = format('order_by is %s, it must be backlog or wait', pgqueue._excerpt(to_jsonb(list_fairness_keys.order_by)));
	end if;
	return query
	with pending as (
		select t.queue, t.fairness_key,
			count(*) filter (where t.status = 'READY' and t.run_after <= v_now) as ready,
			count(*) filter (where t.status = 'READY' and t.run_after <= v_now and not t.claimable) as blocked,
			count(*) filter (where t.status = 'READY' and t.run_after > v_now) as scheduled,
			count(*) filter (where t.status = 'RUNNING') as running,
			min(t.run_after) filter (where t.status = 'READY' and t.run_after <= v_now
				and pgqueue._is_wait(t.waits_for, 'key') is not false) as due,
			count(t.fairness_key) over (partition by t.queue) as keys
		from pgqueue.task_live t
		where t.namespace = v_namespace and t.status in ('READY', 'RUNNING') and (t.queue = list_fairness_keys.queue) is not false
		group by t.queue, t.fairness_key
	), ranked as (
		select p.*, row_number() over (order by case when list_fairness_keys.order_by = 'wait' then p.due end, p.ready desc, p.due, p.queue,
			p.fairness_key) as rank
		from pending p
		where p.keys > 0 and (v_search is null or position(v_search in pgqueue._loose_text(p.fairness_key)) > 0)
	)
	select r.queue::text, r.fairness_key::text, w.weight, r.ready, r.blocked, r.scheduled, r.running, v_now - r.due
	from ranked r
	cross join lateral (
		select coalesce(
			(select f.weight from pgqueue.fairness_weight f where f.namespace = v_namespace and f.key = r.fairness_key limit 1),
			(select f.weight from pgqueue.fairness_weight f
				where f.namespace = v_namespace and f.key = pgqueue._key_class(r.fairness_key) limit 1),
			1) as weight
	) w
	where r.rank <= v_max
	order by r.rank;
end
$$;
comment on function pgqueue.list_fairness_keys is
'Lists the fairness keys with the largest backlog or the longest wait, one row per queue and key. In a queue that has keys, the tasks without one get a row too. The counts are exact, so it reads all pending tasks of the namespace. The scheduled count includes tasks in backoff and suspended tasks.
queue: default all. key_contains: only keys that contain this text, ignoring letter case and spaces. order_by: backlog (default) or wait. max_keys: 1 to 1000, default 100. namespace: default ''default''.
Errors: 22023 bad argument.';
