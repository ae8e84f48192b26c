package conn

import (
	"cmp"
	"context"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
)

// autonomous runs each SELECT in its own READ COMMITTED transaction, in such a way that the server never waits for the client while holding
// a lock. So a client that freezes or loses its network connection during a call blocks no other session.
//
// An ordinary statement keeps its locks until the server has sent all rows and received the client's next message. No server timeout limits
// either of these waits. So autonomous declares the SELECT as a cursor WITH HOLD, which makes the server run the query during COMMIT. The
// rows are fetched afterwards, when the locks have been released. All statements are sent in one round trip with one Sync message, so a
// transaction pooler runs them in the same session.
//
// The server applies no statement_timeout to the work of a COMMIT, so only the caller's context limits a call.
type autonomous struct {
	conn  *pgx.Conn
	meter *lagMeter // nil if the calls are not timed
}

const (
	cursorName   = "pgqueue_result"
	beginCall    = "begin isolation level read committed" //sql:connection
	declareCall  = "declare pgqueue_result no scroll cursor with hold for "
	commitCall   = "commit" //sql:connection
	fetchCall    = "fetch all from pgqueue_result"
	closeCall    = "close pgqueue_result"
	rollbackCall = "rollback" //sql:connection

	codeDuplicateCursor = "42P03"
)

// A call that exceeds one of these sizes may take long on a fast server too, so its duration says nothing about the lag.
const (
	maxTimedRows          = 101 // a poll returns one more row than tasks
	maxTimedArgumentBytes = 8 << 10
	maxTimedResultBytes   = 256 << 10
)

func (a autonomous) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	state := stateOf(a.conn)
	rows := &heldRows{conn: a.conn, ctx: ctx, state: state}
	if tracer := state.config.Tracer; tracer != nil {
		rows.ctx = tracer.TraceQueryStart(ctx, a.conn, pgx.TraceQueryStartData{SQL: sql, Args: args})
	}
	var params pgx.ExtendedQueryBuilder
	if rows.err = params.Build(a.conn.TypeMap(), nil, args); rows.err == nil {
		rows.err = a.send(rows, sql, &params, state.toPrepare(sql))
	}
	if rows.err != nil && sqlState(rows.err) == codeDuplicateCursor && a.aborted() {
		// A transaction pooler has provided a session in which another client's commit failed. The query has not run, and the aborted
		// transaction keeps that session assigned to this connection.
		state.failed = true
		rows.err = a.send(rows, sql, &params, 0)
	}
	if rows.Rows == nil {
		rows.Close()
	}
	return rows, rows.err
}

func (a autonomous) aborted() bool { return a.conn.PgConn().TxStatus() == 'E' }

// send sends the statements of a call, and reads the reply up to its rows.
func (a autonomous) send(rows *heldRows, sql string, params *pgx.ExtendedQueryBuilder, prepare int) error {
	batch, err := a.batch(rows.ctx, sql, params, prepare)
	if err != nil {
		return err
	}
	if rows.state.failed {
		if err := a.closeCursor(rows.ctx); err != nil {
			return err
		}
	}
	if a.meter != nil && rows.meter == nil {
		rows.meter, rows.large = a.meter, totalBytes(params.ParamValues) > maxTimedArgumentBytes
		a.meter.begin()
	}
	sentAt := time.Now()
	results := a.conn.PgConn().ExecBatch(rows.ctx, batch)
	for results.NextResult() {
		if result := results.ResultReader(); len(result.FieldDescriptions()) > 0 {
			a.readEnumsAsText(result.FieldDescriptions())
			rows.Rows, rows.results, rows.roundTrip = pgx.RowsFromResultReader(a.conn.TypeMap(), result), results, time.Since(sentAt)
			return nil
		}
	}
	if err = results.Close(); rows.state.failed && pgconn.SafeToRetry(err) {
		_ = a.conn.Close(rows.ctx) // the batch was not sent, so no Sync follows the message of closeCursor
	}
	return err
}

// closeCursor closes the cursor of an earlier call, which outlives a COMMIT that fails after running the query, as with a full NOTIFY
// queue. Unlike the statement CLOSE, the protocol's message is no error if there is no such cursor. Its reply comes with the next batch's.
func (a autonomous) closeCursor(ctx context.Context) error {
	frontend := a.conn.PgConn().Frontend()
	frontend.SendClose(&pgproto3.Close{ObjectType: 'P', Name: cursorName})
	err := frontend.Flush()
	if err != nil {
		_ = a.conn.Close(ctx) // pgx has not seen the error, and would reuse the connection
	}
	return err
}

func totalBytes(values [][]byte) (n int) {
	for _, v := range values {
		n += len(v)
	}
	return n
}

// batch returns the statements that run sql. It prepares as many of them as the parameter "prepare" says.
func (a autonomous) batch(ctx context.Context, sql string, params *pgx.ExtendedQueryBuilder, prepare int) (*pgconn.Batch, error) {
	label := " -- " + sql // shows the query in pg_stat_activity and the server's log during COMMIT, FETCH and CLOSE
	batch := &pgconn.Batch{}
	if a.aborted() {
		batch.ExecParams(rollbackCall, nil, nil, nil, nil)
	}
	for i, s := range []struct {
		sql              string
		values           [][]byte
		formats, results []int16
	}{
		{sql: beginCall},
		{sql: declareCall + sql, values: params.ParamValues, formats: params.ParamFormats},
		{sql: commitCall + label},
		{sql: fetchCall + label, results: []int16{pgx.BinaryFormatCode}},
		{sql: closeCall + label},
	} {
		if i >= prepare {
			batch.ExecParams(s.sql, s.values, nil, s.formats, s.results)
			continue
		}
		prepared, err := a.conn.Prepare(ctx, s.sql, s.sql) // pgx contacts the server only the first time on each connection
		if err != nil {
			return nil, err
		}
		batch.ExecPrepared(prepared.Name, s.values, s.formats, s.results)
	}
	return batch, nil
}

// readEnumsAsText sets the format of a column to text if its type is not registered with pgx, so that pgx can scan it. The only such types
// in these queries are enums and void, whose binary form equals their text form.
func (a autonomous) readEnumsAsText(fields []pgconn.FieldDescription) {
	for i, field := range fields {
		if _, known := a.conn.TypeMap().TypeForOID(field.DataTypeOID); !known {
			fields[i].Format = pgx.TextFormatCode
		}
	}
}

func (a autonomous) Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error) {
	rows, err := a.Query(ctx, sql, args...)
	if err != nil {
		return pgconn.CommandTag{}, err
	}
	rows.Close()
	return rows.CommandTag(), rows.Err()
}

// callState holds the data that the type autonomous keeps for each connection.
type callState struct {
	config *pgx.ConnConfig // cached, because Config makes a deep copy
	uses   map[string]int
	failed bool // the last call failed, and may have left its cursor open
}

func stateOf(conn *pgx.Conn) *callState {
	const key = "pgqueue.calls"
	state, known := conn.PgConn().CustomData()[key].(*callState)
	if !known {
		state = &callState{config: conn.Config(), uses: make(map[string]int)}
		conn.PgConn().CustomData()[key] = state
	}
	return state
}

// toPrepare counts a use of sql on this connection, and returns how many of the call's statements to run as prepared ones. Preparing one
// takes a round trip. On a new connection that could delay a worker's heartbeat until its lease expires, so the first few uses prepare
// none. Each later use prepares one more, so that no call is delayed by more than one round trip.
//
// It stops after COMMIT, because a statement that refers to the open cursor must never be prepared. A pooler such as PgBouncer shares
// prepared statements among its clients, and PostgreSQL crashes if one of them describes a FETCH whose cursor has since been closed.
func (s *callState) toPrepare(sql string) int {
	const unprepared, statements = 3, 3 // BEGIN, DECLARE and COMMIT
	if s.config.DefaultQueryExecMode != pgx.QueryExecModeCacheStatement {
		return 0
	}
	s.uses[sql] = min(s.uses[sql]+1, unprepared+statements)
	return s.uses[sql] - unprepared
}

// heldRows are the rows that autonomous fetches from its cursor. Closing them also reads the remaining results of the pgconn batch.
type heldRows struct {
	pgx.Rows // nil if an earlier statement failed

	conn    *pgx.Conn
	ctx     context.Context
	state   *callState
	results *pgconn.MultiResultReader
	err     error
	closed  bool

	meter     *lagMeter // nil if the call is not timed
	roundTrip time.Duration
	large     bool // the arguments are
	bytes     int  // of the rows so far
}

func (r *heldRows) Next() bool {
	if !r.closed && r.Rows.Next() {
		r.bytes += totalBytes(r.RawValues())
		return true
	}
	r.Close()
	return false
}

func (r *heldRows) Err() error { return r.err }

func (r *heldRows) Close() {
	if r.closed {
		return
	}
	r.closed = true
	var tag pgconn.CommandTag
	if r.Rows != nil {
		r.Rows.Close()
		tag, r.err = r.CommandTag(), r.Rows.Err()
	}
	if r.results != nil {
		r.err = cmp.Or(r.err, r.results.Close())
	}
	r.state.failed = r.err != nil
	if r.meter != nil {
		// A large call that was quick still shows that the server is fast.
		large := r.large || r.bytes > maxTimedResultBytes || tag.RowsAffected() > maxTimedRows
		r.meter.end(r.roundTrip, r.err == nil && (!large || r.roundTrip < minLag))
	}
	if tracer := r.state.config.Tracer; tracer != nil {
		tracer.TraceQueryEnd(r.ctx, r.conn, pgx.TraceQueryEndData{CommandTag: tag, Err: r.err})
	}
}
