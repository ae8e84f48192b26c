-- Returns true if a group is certain to have no members, including members that were added after this transaction's snapshot. The caller
-- must have locked the task that waits for the group, which prevents other transactions from adding members.
--
-- To detect members that the snapshot cannot see, the function scans the index and checks whether pg_stat_get_xact_tuples_returned has
-- increased. That counter includes the index entries of invisible rows. If the counter is unavailable (with track_counts off, or on Citus),
-- the function returns false.
create or replace function pgqueue._never_joined(p_namespace text, p_group_id uuid)
returns boolean
language plpgsql
volatile
as $$
declare
	v_index constant oid := 'pgqueue.group_member_pkey'::regclass::oid;
	v_scans constant bigint := pg_stat_get_xact_numscans(v_index);
	v_entries constant bigint := pg_stat_get_xact_tuples_returned(v_index);
begin
	perform from pgqueue.group_member m
	where m.namespace = p_namespace and m.group_id between p_group_id and p_group_id
	order by m.group_id limit 1;
	return pg_stat_get_xact_numscans(v_index) > v_scans and pg_stat_get_xact_tuples_returned(v_index) = v_entries;
end
$$;
