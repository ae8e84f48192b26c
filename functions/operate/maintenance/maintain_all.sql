-- A procedure that commits can neither be SECURITY DEFINER nor set search_path. So this procedure schema-qualifies every object, including
-- operators, and leaves the work to the function pgqueue.maintain, which has both attributes.
create or replace procedure pgqueue.maintain_all(
	retention interval default null,
	failed_retention interval default null,
	batch integer default null,
	namespace text default null)
language plpgsql
security invoker
as $$
declare
	v_batch integer := coalesce(maintain_all.batch, 10000);
	v_done pgqueue.maintained;
	v_more boolean;
begin
	loop
		v_done := pgqueue.maintain(maintain_all.retention, maintain_all.failed_retention, v_batch, maintain_all.namespace, '5 seconds');
		v_more := pg_catalog.current_setting('pgqueue.maintenance_unfinished')::boolean;
		commit;
		exit when not v_more
			and greatest(v_done.requeued operator(pg_catalog.+) v_done.lost operator(pg_catalog.+) v_done.discarded, v_done.tasks,
				v_done.windows)
			operator(pg_catalog.<) v_batch;
	end loop;
end
$$;
comment on procedure pgqueue.maintain_all is
'Runs maintain until no work is left, committing after each batch, so progress survives a statement_timeout. Run it from psql or pg_cron as a standalone statement. Arguments other than batch are the same as for maintain. batch: the most tasks per batch; default 10000. A batch also has a time_limit of 5 seconds.';
