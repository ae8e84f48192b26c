package conn

import (
	"cmp"
	"context"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// autonomous runs each SELECT in its own READ COMMITTED transaction, in such a way that the server never waits for the client while holding
// a lock. So a client that freezes or loses its network connection during a call blocks no other session.
//
// An ordinary statement keeps its locks until the server has sent all rows and received the client's next message. No server timeout limits
// either of these waits. So autonomous declares the SELECT as a cursor WITH HOLD, which makes the server run the query during COMMIT. The
// rows are fetched afterwards, when the locks have been released. All statements are sent in one round trip with one Sync message, so a
// transaction pooler runs them in the same session.
type autonomous struct{ conn *pgx.Conn }

const (
	beginCall   = "begin isolation level read committed"                   //sql:connection
	declareCall = "declare pgqueue_result no scroll cursor with hold for " //sql:connection
	commitCall  = "commit"                                                 //sql:connection
	fetchCall   = "fetch all from pgqueue_result"                          //sql:connection
	closeCall   = "close pgqueue_result"                                   //sql:connection
)

func (a autonomous) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	state := stateOf(a.conn)
	rows := &heldRows{conn: a.conn, ctx: ctx, tracer: state.config.Tracer}
	if rows.tracer != nil {
		rows.ctx = rows.tracer.TraceQueryStart(ctx, a.conn, pgx.TraceQueryStartData{SQL: sql, Args: args})
	}
	batch, err := a.batch(rows.ctx, sql, args, state.toPrepare(sql))
	if err != nil {
		rows.err = err
		rows.Close()
		return rows, err
	}
	rows.results = a.conn.PgConn().ExecBatch(rows.ctx, batch)
	for rows.results.NextResult() {
		if result := rows.results.ResultReader(); len(result.FieldDescriptions()) > 0 {
			a.readEnumsAsText(result.FieldDescriptions())
			rows.Rows = pgx.RowsFromResultReader(a.conn.TypeMap(), result)
			return rows, nil
		}
	}
	rows.Close()
	return rows, rows.err
}

// batch returns the statements that run sql. It prepares as many of them as the parameter "prepare" says.
func (a autonomous) batch(ctx context.Context, sql string, args []any, prepare int) (*pgconn.Batch, error) {
	var params pgx.ExtendedQueryBuilder
	if err := params.Build(a.conn.TypeMap(), nil, args); err != nil {
		return nil, err
	}
	label := " -- " + sql // shows the query in pg_stat_activity and the server's log during COMMIT, FETCH and CLOSE
	batch := &pgconn.Batch{}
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

// toPrepare counts a use of sql on this connection, and returns how many of the call's five statements to run as prepared ones. Preparing
// one takes a round trip. On a new connection that could delay a worker's heartbeat until its lease expires, so the first few uses prepare
// none. Each later use prepares one more, so that no call is delayed by more than one round trip.
func (s *callState) toPrepare(sql string) int {
	const unprepared, statements = 3, 5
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
	tracer  pgx.QueryTracer
	results *pgconn.MultiResultReader
	err     error
	closed  bool
}

func (r *heldRows) Next() bool {
	if !r.closed && r.Rows.Next() {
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
	if r.tracer != nil {
		r.tracer.TraceQueryEnd(r.ctx, r.conn, pgx.TraceQueryEndData{CommandTag: tag, Err: r.err})
	}
}
