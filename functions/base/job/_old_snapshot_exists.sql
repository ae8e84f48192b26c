-- Whether another session, a prepared transaction or a standby may still see rows that transaction p_xid deleted. If so, neither vacuum nor
-- an index scan can remove those rows. p_xid is a value of pg_current_xact_id(). If it lies in the future, as it can after a restore, the
-- result is false. On Citus, only this node is checked.
create or replace function pgqueue._old_snapshot_exists(p_xid bigint)
returns boolean
language plpgsql
volatile
as $$
declare
	v_age constant bigint := pg_current_xact_id()::text::bigint - p_xid;
begin
	return v_age >= 0 and (
		select max(h.age) > v_age
		from (
			select greatest(age(a.backend_xid), age(a.backend_xmin))
			from pg_stat_get_activity(null) a
			where a.pid <> pg_backend_pid()
				and (a.datid = (select d.oid from pg_database d where d.datname = current_database())) is not false
				and a.pid not in (select v.pid from pg_stat_get_progress_info('VACUUM') v)
			union all
			select age(p.transaction) from pg_prepared_xacts p where p.database = current_database()
			union all
			select age(s.xmin) from pg_replication_slots s
		) h (age)) is true;
end
$$;
