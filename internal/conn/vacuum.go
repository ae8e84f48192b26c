package conn

import (
	"context"

	"github.com/jackc/pgx/v5"
)

// vacuumDue is a query that returns true if task_live has had at least $1 inserts since its last vacuum and has at least $1 dead rows. In
// addition, the session's role must be allowed to vacuum the table, the table's autovacuum_enabled option must not be off, and no other
// vacuum may be running on it.
//
// The inserts must also amount to at least 20% of all rows. A vacuum reads whole indexes, so its cost grows with the table, and the table
// keeps growing while an old snapshot prevents the removal of dead rows. Vacuuming a larger table less often keeps the cost per task
// constant.
//
// The counts are read from the server's statistics, so all workers agree on when a vacuum is due. On Citus the counts stay at zero, so a
// vacuum is never due.
const vacuumDue = `
select case when s.inserted >= $1 and s.dead >= $1 and s.inserted >= (s.live + s.dead) / 5 then
	(pg_catalog.pg_has_role(c.relowner, 'usage') or pg_catalog.pg_has_role(d.datdba, 'usage') or case
		when pg_catalog.current_setting('server_version_num')::integer >= 170000 then pg_catalog.has_table_privilege(c.oid, 'maintain')
		else false end)
	and not exists (select from pg_catalog.pg_options_to_table(c.reloptions) o
		where case when o.option_name = 'autovacuum_enabled' then not o.option_value::boolean end)
	and not exists (select from pg_catalog.pg_locks l where l.database = d.oid and l.relation = c.oid and l.mode = 'ShareUpdateExclusiveLock')
	else false end
from pg_catalog.pg_class c
join pg_catalog.pg_database d on d.datname = pg_catalog.current_database()
cross join lateral (
	select pg_catalog.pg_stat_get_ins_since_vacuum(c.oid), pg_catalog.pg_stat_get_live_tuples(c.oid), pg_catalog.pg_stat_get_dead_tuples(c.oid)
) s (inserted, live, dead)
where c.oid = 'pgqueue.task_live'::pg_catalog.regclass` //sql:connection

// Vacuum vacuums task_live if a vacuum is due, and reports whether it did so. The query vacuumDue decides that, with minRows as its
// parameter $1. d must have been returned by ForWorker. Vacuum is implemented in Go because SQL functions cannot run VACUUM.
func (d *DB) Vacuum(ctx context.Context, minRows int) (due bool, err error) {
	const vacuum = "vacuum (skip_locked, truncate false) pgqueue.task_live" //sql:connection
	err = d.pools.use(ctx, Maintenance, func(conn *pgx.Conn) error {
		if err := conn.QueryRow(ctx, vacuumDue, minRows).Scan(&due); err != nil || !due {
			return err
		}
		_, err := conn.Exec(ctx, vacuum)
		return err
	})
	return due && err == nil, err
}
