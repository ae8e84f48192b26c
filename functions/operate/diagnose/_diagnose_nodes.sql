-- Reports Citus nodes that are unreachable, and nodes on which PUBLIC can execute pgqueue's functions. PUBLIC gets that privilege when
-- Citus copies the functions to a new node, and keeps it until pgqueue.distribute() is called again.
create or replace function pgqueue._diagnose_nodes()
returns setof pgqueue._database_finding
language plpgsql
stable
as $$
declare
	v_node text;
	v_reachable boolean;
	v_result text;
begin
	if not pgqueue._distributed() then
		return;
	end if;
	for v_node, v_reachable, v_result in
		execute 'select r.nodename || '':'' || r.nodeport, r.success, r.result from run_command_on_workers($1) r where r.result <> ''0'' '
			'order by 1'
		using 'select count(*) from pg_catalog.pg_proc p
			where p.pronamespace = pg_catalog.to_regnamespace(''pgqueue'')
				and pg_catalog.has_function_privilege(''public'', p.oid, ''execute'')'
	loop
		return next case
			when v_reachable then row('privileges', 'WARNING', null,
				format('Every role (PUBLIC) has EXECUTE on %s functions on Citus node %s. Calls without a grant are still rejected.',
					v_result, v_node),
				'`select pgqueue.distribute()` on the coordinator, after adding a node.')::pgqueue._database_finding
			else row('server', 'CRITICAL', null, format('Citus node %s does not answer: %s.', v_node, v_result),
				'Restart or fail over the node. Until then its namespaces are unavailable, '
				'and the others can be checked only one at a time.')::pgqueue._database_finding
		end;
	end loop;
end
$$;
