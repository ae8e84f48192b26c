-- Where the tasks are distributed over a Citus cluster, does the same with new tables, and fits new functions to what Citus can do. Elsewhere it does nothing.
-- p_shard_count: distribute the tasks too, into so many parts. Returns how many tables it has distributed, null without Citus. Every statement about Citus is
-- dynamic, so that databases without it can install this.
create or replace function pgqueue._spread(p_shard_count integer default null)
returns integer
language plpgsql
volatile
as $$
declare
	v_distributed regclass[];
	v_table regclass;
	v_tables integer := 0;
	v_routine record;
begin
	if not exists (select from pg_extension e where e.extname = 'citus') then
		return null;
	end if;
	execute 'select coalesce(array_agg(d.logicalrelid::regclass), ''{}'') from pg_dist_partition d where d.partmethod = ''h''' into v_distributed;
	if 'pgqueue.task'::regclass <> all (v_distributed) and p_shard_count is null then
		return v_tables;
	end if;
	-- Tables and functions of one transaction, each on all nodes: Citus needs one connection to a node for that.
	perform set_config('citus.multi_shard_modify_mode', 'sequential', true);
	if 'pgqueue.task'::regclass <> all (v_distributed) then
		execute 'select create_distributed_table(''pgqueue.task'', ''namespace'', shard_count => $1, colocate_with => ''none'')' using p_shard_count;
		v_distributed := v_distributed || 'pgqueue.task'::regclass;
		v_tables := 1;
	end if;
	for v_table in
		select c.oid::regclass
		from pg_class c
		join pg_attribute a on a.attrelid = c.oid and a.attname = 'namespace'
		-- Who may do what is for the coordinator alone to know.
		where c.relnamespace = 'pgqueue'::regnamespace and c.relkind = 'r' and not c.relispartition and c.relname <> 'role_grant' and c.oid <> all (v_distributed)
		order by c.relname
	loop
		execute 'select create_distributed_table($1, ''namespace'', colocate_with => ''pgqueue.task'')' using v_table;
		v_tables := v_tables + 1;
	end loop;
	for v_routine in
		select p.oid::regprocedure as name, p.proname, p.prosrc, p.proretset, l.lanname, pg_get_functiondef(p.oid) as definition
		from pg_proc p
		join pg_language l on l.oid = p.prolang
		where p.pronamespace = 'pgqueue'::regnamespace and p.prokind = 'f'
	loop
		-- Citus inlines no SQL function, and refuses its tables within a query. In PL/pgSQL the same query runs by itself.
		if v_routine.lanname = 'sql' and v_routine.prosrc ~ '\m(from|join) pgqueue\.\w+ ' then
			execute replace(replace(v_routine.definition, 'LANGUAGE sql', 'LANGUAGE plpgsql'), v_routine.prosrc,
				format(E'\n#variable_conflict use_column\nbegin\n\treturn %s;\nend\n',
					case when v_routine.proretset then 'query ' || v_routine.prosrc else '(' || v_routine.prosrc || ')' end));
		end if;
		-- It plans each statement for the shard that this is about.
		if v_routine.definition ~ 'plan_cache_mode TO ''force_generic_plan''' then
			execute format('alter routine %s set plan_cache_mode = auto', v_routine.name);
		end if;
		if v_routine.proname = '_limit_waits' then
			execute format('alter routine %s set citus.propagate_set_commands = local', v_routine.name);
		end if;
	end loop;
	-- The other nodes got some of the functions only with the tables, open to everybody.
	revoke all on all routines in schema pgqueue from public;
	return v_tables;
end
$$;
