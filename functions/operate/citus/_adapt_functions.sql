-- Rewrites the installed functions for distributed tables, and copies them to all nodes. It is idempotent.
create or replace function pgqueue._adapt_functions()
returns void
language plpgsql
volatile
as $$
declare
	v_copied oid[];
	v_first regclass;
	v_routine record;
	v_text text;
begin
	-- Find the functions that Citus has copied to the nodes; the loop below recreates the rest, which makes Citus copy them. Citus has not
	-- copied a function if it was created before the extension was installed, or if it uses the row type of a table that was not yet
	-- distributed when the function was created.
	execute 'select array(select o.objid from pg_dist_object o where o.classid = ''pg_proc''::regclass)' into v_copied;
	-- Choose the table in which _pin_shard takes its lock. A namespace has one shard in each table. When Citus moves these shards to
	-- another node, it moves them together and locks them in order of shard ID. To avoid a deadlock with such a move, _pin_shard must lock
	-- the shard that the move locks first, which is the one with the lowest ID. That shard belongs to the table "task" or, in a database
	-- upgraded from schema version 4, to "task_live".
	execute 'select s.logicalrelid from pg_dist_shard s where s.logicalrelid = any ($1) order by s.shardid limit 1'
	into v_first using '{pgqueue.task,pgqueue.task_live}'::regclass[];
	for v_routine in
		select p.oid, p.proname, p.prosrc, p.proretset, p.provolatile, l.lanname, pg_get_functiondef(p.oid) as definition
		from pg_proc p
		join pg_language l on l.oid = p.prolang
		where p.pronamespace = 'pgqueue'::regnamespace and p.prokind in ('f', 'p') and p.proname <> '_adapt_functions'
		order by p.oid
	loop
		-- Do not force generic plans, because Citus needs the namespace's value to plan a statement for its shard.
		v_text := replace(v_routine.definition, 'plan_cache_mode TO ''force_generic_plan''', 'plan_cache_mode TO ''auto''');
		v_text := replace(v_text, 'y := t from', 'select t.* into y from'); -- see the template "read type into y"
		if v_routine.lanname = 'sql' and v_routine.prosrc ~ E'\\m(from|join) pgqueue\\.\\w+ ' then
			-- Convert SQL functions that read tables to PL/pgSQL. Citus does not inline a SQL function, and rejects one that reads
			-- distributed tables as part of another query. In PL/pgSQL, the function's query runs as a statement of its own.
			v_text := replace(replace(v_text, 'LANGUAGE sql', 'LANGUAGE plpgsql'), v_routine.prosrc,
				format(E'\n#variable_conflict use_column\nbegin\n\treturn %s;\nend\n',
					case when v_routine.proretset then 'query ' || v_routine.prosrc else '(' || v_routine.prosrc || ')' end));
		elsif v_routine.proname = '_authorized' then
			-- Make every node but the coordinator always check the caller's grants. _authorized normally checks them only if a flag says
			-- that the check is needed. That flag is stored as a privilege on a type, which Citus does not copy to other nodes. Nor can
			-- EXECUTE privileges replace the check there, because a new node lets PUBLIC execute every function.
			v_text := replace(v_text, 'when has_type_privilege', 'when not pg_catalog.citus_is_coordinator() or has_type_privilege');
		elsif v_routine.proname in ('_mark_claim', '_lockable') and v_routine.provolatile <> 'i' then
			-- Declare these functions immutable, although they are not. They are called with columns as arguments in statements that modify
			-- data, and Citus allows that only for immutable functions. Citus then runs them on the node that stores the row.
			v_text := replace(replace(v_text, E'\n STABLE', ''), 'LANGUAGE sql', 'LANGUAGE sql IMMUTABLE');
		elsif v_routine.proname = '_notify' then
			-- Distributed tables allow neither triggers nor a caller's PREPARE TRANSACTION.
			v_text := replace(v_text, 'current_setting(''max_prepared_transactions'') <> ''0''', 'false');
		elsif v_routine.proname = '_claim_reads' then
			v_text := replace(v_text, v_routine.prosrc, ' select pgqueue._shard_reads(p_namespace) ');
		elsif v_routine.proname = '_pin_shard' then
			v_text := regexp_replace(v_text, E'pgqueue\\.task\\w*', v_first::text);
		elsif v_routine.provolatile = 'v' and v_routine.prosrc !~ '_pin_shard' then
			v_text := regexp_replace(v_text, E'v_namespace text := (pgqueue\\._authorized\\([^;]*\\));',
				E'v_namespace text := pgqueue._pin_shard(\\1);');
			v_text := regexp_replace(v_text, E'select n (from pgqueue\\._(audit_)?namespaces\\()',
				E'select pgqueue._pin_shard(n) \\1', 'g');
		end if;
		if v_text <> v_routine.definition or v_routine.oid <> all (v_copied) then
			execute v_text;
		end if;
	end loop;
	alter function pgqueue._set_lock_timeout set citus.propagate_set_commands = local;
end
$$;
