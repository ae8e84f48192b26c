-- Whether Citus has distributed the table pgqueue.task. Here and elsewhere, statements that need Citus use EXECUTE, so that plpgsql_check
-- can check the functions on a server without Citus.
create or replace function pgqueue._distributed()
returns boolean
language plpgsql
stable
as $$
declare
	v_distributed boolean;
begin
	if current_setting('citus.version', true) is null then
		return false;
	elsif exists (select from pg_extension e where e.extname = 'citus') then
		execute 'select true from pg_dist_partition d where d.logicalrelid = ''pgqueue.task''::regclass and d.partmethod = ''h'''
			into v_distributed;
	end if;
	return v_distributed is true;
end
$$;
