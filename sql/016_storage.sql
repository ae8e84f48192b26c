-- Vacuum takes an ACCESS EXCLUSIVE lock to truncate a table's empty end. Standbys replay that lock: replay stalls, and then their queries
-- are cancelled, even with hot_standby_feedback. Queue tables empty all the time, and reuse the space anyway.
-- TOAST tables keep truncating, because readers lock them only while they fetch a value.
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
			-- An administrator's choice stays.
			and not exists (select from pg_options_to_table(c.reloptions) o where o.option_name = 'vacuum_truncate')
		order by c.relname
	loop
		execute format('alter table %s set (vacuum_truncate = off)', v_table);
	end loop;

	-- Every task counts as two changes of the history, whose statistics hardly change. An ANALYZE of it reads 30,000 cold pages, and
	-- holds a snapshot meanwhile, which slows down claims.
	if not exists (
		select from pg_class c, pg_options_to_table(c.reloptions) o
		where c.oid = 'pgqueue.task_history'::regclass and o.option_name = 'autovacuum_analyze_scale_factor'
	) then
		alter table pgqueue.task_history set (autovacuum_analyze_scale_factor = 1);
	end if;
end
$$;

{{ .functions }}
