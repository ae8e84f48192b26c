package pgtest

import (
	"context"
	"errors"
	"net"
	"net/url"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/pgqueue/pgqueue/pgqueue/pgqueuetest"
)

// maxUsedBytes limits the size of the tables of a database that is reused. A session reports its statistics some time after its
// transactions, so those of a test's last writes may be attributed to the next test. They must be too few to matter.
const maxUsedBytes = 4 << 20

const undefinedTable = "42P01"

// database is a copy of the template that serves one test after another. Between tests its tables are emptied and its sessions are parked
// (see session). If a test has changed anything that emptying the tables does not undo, the database is dropped instead.
type database struct {
	kind       kind
	address    *url.URL
	name, user string
	creator    *outliving

	loginSettings string   // the result of the query of that name, when the database was new
	defaults      []string // the values of the adjustable parameters
	fixed         string   // a query for the catalog, and for the tables that the template has rows in; see describeFixed
	fixedRows     string   // its result when the database was new
	tables        []uint32
	cleanAt       string // the ID of the transaction that last found the database clean
}

// idle holds the databases that wait for their next test.
var idle = lru[database]{max: 12}

// outliving is a testing.TB that keeps a cleanup function instead of registering it, so that a database can outlive the test that created
// it. pgqueuetest.Main removes those that are never dropped.
type outliving struct {
	testing.TB

	cleanup func()
}

func (o *outliving) Cleanup(f func()) { o.cleanup = f }

// borrow returns a database of the given kind, which only t uses until it ends.
func borrow(t testing.TB, k kind) *DB {
	t.Helper()
	d := idle.take(func(d *database) bool { return d.kind == k })
	if d == nil {
		d = create(t, k)
	}
	db := &DB{Name: d.name, address: d.address, loan: &loan{database: d}}
	t.Cleanup(func() { db.loan.end(t) })
	return db
}

func create(t testing.TB, k kind) *database {
	t.Helper()
	d := &database{kind: k, creator: &outliving{TB: t}}
	address := pgqueuetest.URL(d.creator)
	d.address = parse(t, address)
	d.name = d.address.Path[1:]
	err := k.prepare(t.Context(), address)
	if err == nil {
		err = d.withConn(t.Context(), d.describe)
	}
	if err != nil {
		d.drop(t)
		t.Fatalf("pgtest: prepare the database: %v", err)
	}
	return d
}

func (d *database) drop(t testing.TB) {
	t.Helper()
	if err := closeParked(d); err != nil {
		t.Errorf("pgtest: %v", err)
	}
	d.creator.TB = t
	d.creator.cleanup()
}

// withConn runs f in a session of the database, which tests can use too.
func (d *database) withConn(ctx context.Context, f func(context.Context, *pgx.Conn) error) error {
	config, err := pgx.ParseConfig(withParameters(*d.address, "search_path", ""))
	if err != nil {
		return err
	}
	if d.user == "" { // this is the session of describe, which reads the defaults
		d.user = config.User
		d.defaults = make([]string, len(adjustable))
	} else {
		config.RuntimeParams["default_transaction_isolation"] = "read committed"
	}
	config.DefaultQueryExecMode = pgx.QueryExecModeExec
	config.DialFunc = (&loan{database: d}).dialer(config.DialFunc)
	conn, err := pgx.ConnectConfig(ctx, config)
	if err != nil {
		return err
	}
	return errors.Join(f(ctx, conn), conn.Close(ctx))
}

// describeFixed returns the tables that are empty, and the text of a query for all others. That query describes each table by the number of
// its rows, and of those that were written after the transaction $1. Of the catalogs that all databases share, it reads this one's row.
const describeFixed = `
	with tables as (
		select c.oid, c.relnamespace = 'pg_catalog'::regnamespace or pg_relation_size(c.oid) > 0 as fixed
		from pg_class c
		where c.relkind = 'r' and not c.relisshared and c.relnamespace <> 'information_schema'::regnamespace
			-- Leave out the largest catalogs, which change only together with another one.
			and c.oid not in ('pg_depend'::regclass, 'pg_amop'::regclass, 'pg_amproc'::regclass)
	), sources (source) as (
		select oid::regclass::text from tables where fixed
		union all select 'pg_database where datname = current_database()'
	)
	select array(select oid from tables where not fixed), 'select concat_ws('' '', array[' || string_agg(
		format('(select (count(*), count(*) filter (where age(xmin) < (select age($1::xid))))::text from %s)', source), ', ') || '])'
	from sources`

func (d *database) describe(ctx context.Context, conn *pgx.Conn) error {
	const defaults = "select array_agg(current_setting(n) order by i) from unnest($1::text[]) with ordinality u (n, i)"
	if err := conn.QueryRow(ctx, defaults, adjustable).Scan(&d.defaults); err != nil {
		return err
	}
	if err := conn.QueryRow(ctx, describeFixed).Scan(&d.tables, &d.fixed); err != nil {
		return err
	}
	if err := conn.QueryRow(ctx, "select pg_current_xact_id()::xid::text, ("+loginSettings+")").Scan(&d.cleanAt, &d.loginSettings); err != nil {
		return err
	}
	return conn.QueryRow(ctx, d.fixed, d.cleanAt).Scan(&d.fixedRows)
}

// emptyTables returns the statements that empty the tables $1, and the size of those tables. It prefers DELETE, because TRUNCATE costs more
// than a small test, and makes every session plan its queries again. It truncates a table that has over 8 pages, so that few dead rows
// remain, or whose rows VACUUM or ANALYZE has counted, so that the planner sees a new table.
const emptyTables = `
	select concat_ws('; ', 'truncate ' || string_agg(c.oid::regclass::text, ', ') filter (where truncated),
			string_agg('delete from ' || c.oid::regclass, '; ') filter (where size > 0 and not truncated)),
		coalesce(sum(size), 0)::bigint
	from pg_class c, pg_relation_size(c.oid) size, lateral (select size > 8 * 8192 or c.reltuples >= 0) t (truncated)
	where c.oid = any ($1::oid[])`

// reset prepares the database for another test. It reports false if the test has changed the catalog, a table that the template has rows
// in, or the database's settings, has left a prepared transaction, or has written more than maxUsedBytes.
func (d *database) reset(ctx context.Context, conn *pgx.Conn) (bool, error) {
	if err := endOtherSessions(ctx, conn); err != nil {
		return false, err
	}
	var prepared bool
	var settings, statements, rows string
	var used int64
	err := conn.QueryRow(ctx, "select exists (select from pg_prepared_xacts where database = current_database()), ("+loginSettings+
		"), e.* from ("+emptyTables+") e", d.tables).Scan(&prepared, &settings, &statements, &used)
	if err != nil || prepared || settings != d.loginSettings || used > maxUsedBytes {
		return false, err
	}
	err = conn.QueryRow(ctx, d.fixed, d.cleanAt).Scan(&rows)
	if failed, ok := errors.AsType[*pgconn.PgError](err); ok && failed.Code == undefinedTable {
		return false, nil // the test has dropped or renamed it
	} else if err != nil || rows != d.fixedRows {
		return false, err
	}
	if _, err := conn.Exec(ctx, statements); err != nil {
		return false, err
	}
	return true, conn.QueryRow(ctx, `select pg_current_xact_id()::xid::text
		from pg_stat_reset(), (select count(setval(seqrelid, seqstart, false)) from pg_sequence) s`).Scan(&d.cleanAt)
}

// endOtherSessions terminates the database's sessions that are not parked, and waits until they are gone. A pooler keeps its idle ones.
func endOtherSessions(ctx context.Context, conn *pgx.Conn) error {
	for {
		var left int
		err := conn.QueryRow(ctx, `select count(pg_terminate_backend(pid)) from pg_stat_activity
			where datname = current_database() and pid <> pg_backend_pid() and application_name <> $1
				and not ($2::boolean and state = 'idle')`, parkedName, os.Getenv(PoolerURLEnv) != "").Scan(&left)
		if err != nil || left == 0 {
			return err
		}
		time.Sleep(waitStep)
	}
}

var errLoanEnded = errors.New("pgtest: the test that had this database has ended")

// loan is one test's use of a database.
type loan struct {
	database *database

	mu    sync.Mutex
	conns []*clientConn
	ended bool
}

// dialer wraps dial so that connections use the database's parked sessions.
func (l *loan) dialer(dial pgconn.DialFunc) pgconn.DialFunc {
	return func(_ context.Context, network, address string) (net.Conn, error) {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.ended {
			return nil, errLoanEnded
		}
		conn := newClientConn(l.database, dial, network, address)
		l.conns = append(l.conns, conn)
		return conn, nil
	}
}

// end closes the connections that the test has left open, and then keeps the database for another test or drops it.
func (l *loan) end(t testing.TB) {
	t.Helper()
	l.mu.Lock()
	l.ended = true
	l.mu.Unlock()
	var err error
	for _, conn := range l.conns {
		err = errors.Join(err, conn.Close())
	}
	d, reusable := l.database, false
	if err == nil && !t.Failed() {
		ctx, cancel := context.WithTimeout(context.Background(), WaitTimeout)
		defer cancel()
		err = d.withConn(ctx, func(ctx context.Context, conn *pgx.Conn) (err error) {
			reusable, err = d.reset(ctx, conn)
			return err
		})
	}
	if err != nil {
		t.Errorf("pgtest: reset the database: %v", err)
	} else if reusable {
		d = idle.put(d)
	}
	if d != nil {
		d.drop(t)
	}
}
