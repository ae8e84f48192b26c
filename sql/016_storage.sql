-- Stop vacuum from truncating the queue's tables. To truncate the empty pages at a table's end, vacuum takes an ACCESS EXCLUSIVE lock. A
-- standby must take the same lock, so its replay stalls and it then cancels the conflicting queries, even with hot_standby_feedback. Queue
-- tables often become empty, and they reuse the space anyway.
-- TOAST tables are still truncated, because readers lock them only while they fetch a value.
do $$
declare
	v_table regclass;
begin
	for v_table in
		select c.oid
		from pg_class c
		where c.relnamespace = 'pgqueue'::regnamespace and c.relname in (
				'attempt', 'chore', 'count_log', 'fairness_weight', 'group_check', 'group_member', 'lease', 'queue', 'resource_key',
				'resource_start', 'retention', 'role_grant', 'rotation', 'schedule', 'scope', 'signal', 'statistic', 'step', 'step_check',
				'task_count', 'task_history', 'task_live', 'task_type', 'unique_lock', 'unique_window')
			-- Skip a table on which an administrator has already set the option.
			and not exists (select from pg_options_to_table(c.reloptions) o where o.option_name = 'vacuum_truncate')
		order by c.relname
	loop
		execute format('alter table %s set (vacuum_truncate = off)', v_table);
	end loop;

	-- Analyze task_history less often. Each task is inserted there and later deleted, which counts as two changes toward autovacuum's
	-- threshold for ANALYZE, although the table's statistics hardly change. Each ANALYZE reads 30,000 uncached pages. While it runs, its
	-- snapshot prevents the cleanup of dead rows, which slows down claims.
	if not exists (
		select from pg_class c, pg_options_to_table(c.reloptions) o
		where c.oid = 'pgqueue.task_history'::regclass and o.option_name = 'autovacuum_analyze_scale_factor'
	) then
		alter table pgqueue.task_history set (autovacuum_analyze_scale_factor = 1);
	end if;
end
$$;

{{ .functions }}
