package pgtest

import (
	"context"
	"encoding/binary"
	"errors"
	"net"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
)

// poolerSettings are the settings that the pooler applies to its server connections. The pooler rejects a client that sends them at
// startup, even with the same values, so dropDefaults removes them from the client's parameters.
var poolerSettings = map[string]string{
	"search_path": "", "default_transaction_isolation": "read committed", "statement_timeout": StatementTimeout,
}

func dropDefaults(t testing.TB, params map[string]string) {
	t.Helper()
	for name, value := range params {
		if own, known := poolerSettings[name]; known && own == value {
			delete(params, name)
		} else if name != "application_name" {
			t.Fatalf("pgtest: a session through the pooler cannot have %s = %s", name, value)
		}
	}
}

// withoutCancelRequests wraps dial so that pgx's cancel requests do not reach the pooler. PgBouncer 1.18 to 1.20 exits if a backend is
// terminated while a cancel request is in flight, and every test ends by terminating its backends. A canceled query still stops: pgx also
// closes its connection, which the server notices after client_connection_check_interval.
func withoutCancelRequests(dial pgconn.DialFunc) pgconn.DialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &cancelFilter{Conn: conn}, nil
	}
}

// cancelRequestCode marks a cancel request. It takes the place of the protocol version in a connection's first packet.
const cancelRequestCode = 80877102

type cancelFilter struct {
	net.Conn

	started bool
}

func (c *cancelFilter) Write(packet []byte) (int, error) {
	if !c.started && len(packet) >= 8 && binary.BigEndian.Uint32(packet[4:]) == cancelRequestCode {
		return 0, errors.New("pgtest: cancel requests are not sent to the pooler")
	}
	c.started = true
	return c.Conn.Write(packet)
}
