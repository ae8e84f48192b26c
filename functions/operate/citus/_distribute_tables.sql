-- Distributes those of pgqueue's tables that are not distributed yet, and then calls _adapt_functions. Returns the number of tables that it
-- distributed, or null if Citus is not installed.
--
-- p_shard_count matters only if pgqueue.task is not distributed yet. That table is then distributed first, over p_shard_count shards. If
-- p_shard_count is null in that case, the function does nothing and returns 0.
create or replace function pgqueue._distribute_tables(p_shard_count integer default null)
returns integer
language plpgsql
volatile
as $$
declare
	v_done regclass[];
	v_table record;
	v_tables integer := 0;
begin
	if not exists (select from pg_extension e where e.extname = 'citus') then
		return null;
	elsif p_shard_count is null and not pgqueue._distributed() then
		return v_tables;
	end if;
	-- Citus can change both tables and functions in one transaction only if it uses a single connection per node, as it does in this mode.
	perform set_config('citus.multi_shard_modify_mode', 'sequential', true);
	if not pgqueue._distributed() then
		drop trigger if exists notify_at_commit on pgqueue.deferred_notification; -- see _adapt_functions
		execute 'select create_distributed_table(''pgqueue.task'', ''namespace'', shard_count => $1, colocate_with => ''none'')'
			using p_shard_count;
		v_tables := 1;
	end if;
	execute 'select array_agg(d.logicalrelid) from pg_dist_partition d where d.partmethod = ''h'' or d.repmodel = ''t''' into v_done;
	for v_table in
		select c.oid::regclass as name, s.is_reference
		from pg_class c
		cross join lateral (select c.relname in ('role_grant', 'schema_compatibility', 'schema_migration') as is_reference) s
		where c.relnamespace = 'pgqueue'::regnamespace and c.relkind = 'r' and not c.relispartition and c.oid <> all (v_done)
			and (s.is_reference or exists (select from pg_attribute a where a.attrelid = c.oid and a.attname = 'namespace'))
		order by s.is_reference, c.relname
	loop
		if v_table.is_reference then
			execute 'select create_reference_table($1)' using v_table.name;
		else
			execute 'select create_distributed_table($1, ''namespace'', colocate_with => ''pgqueue.task'')' using v_table.name;
		end if;
		v_tables := v_tables + 1;
	end loop;
	perform pgqueue._adapt_functions();
	-- When Citus copies a function to a node, PUBLIC may execute the copy, whatever the function's privileges on the coordinator. Revoke
	-- that privilege again.
	revoke all on all routines in schema pgqueue from public;
	return v_tables;
end
$$;
