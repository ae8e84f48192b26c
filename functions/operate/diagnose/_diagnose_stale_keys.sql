-- Reports that at least 9,000 of 10,000 sampled rows of unique_lock are stale: their task has finished or was deleted. unique_lock.key is a
-- hash, so the first rows in key order are a random sample. Each costs a random read, so a small sample comes first.
create or replace function pgqueue._diagnose_stale_keys(p_namespace text)
returns setof pgqueue.finding
language plpgsql
stable
as $$
declare
	v_size integer;
	v_seen bigint;
	v_stale bigint;
begin
	foreach v_size in array array[100, 10000] loop
		select count(*), count(*) filter (where h.status is null or h.status not in ('READY', 'RUNNING')) into v_seen, v_stale
		from (select u.task_id from pgqueue.unique_lock u where u.namespace = p_namespace order by u.key limit v_size) u
		left join lateral (select t.status from pgqueue.task_live t where t.namespace = p_namespace and t.id = u.task_id limit 1) h on true;
		exit when v_stale < v_size / 2;
	end loop;
	if v_stale >= 9000 then
		return next row('stale_locks', 'WARNING', p_namespace,
			format('Of %s sampled active keys, %s belong to finished or deleted tasks.', v_seen, v_stale),
			format('`select pgqueue.release_stale(1000000, %L)`. Workers do this automatically. '
				'Without them, schedule pgqueue.maintain(), for example with pg_cron.', p_namespace), null)::pgqueue.finding;
	end if;
end
$$;
