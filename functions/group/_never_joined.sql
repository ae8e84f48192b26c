-- Whether a group is known to have no member, not even one that committed after this transaction's snapshot. The caller has locked the
-- group's task, which prevents further joins.
--
-- To detect invisible members, it scans the index and then checks that PostgreSQL's per-transaction count of index entries read has not
-- grown. That count includes the entries of invisible rows. Where it is unavailable (track_counts off, or Citus), it returns false.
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
