package conn

import (
	"errors"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

func TestClosedConnIgnoresConnectionSettings(t *testing.T) {
	for _, settings := range []string{
		"host=/run/postgresql",
		"host=a.invalid,b.invalid target_session_attrs=read-write sslmode=require sslnegotiation=direct",
		"host=a.invalid channel_binding=require require_auth=scram-sha-256 min_protocol_version=3.2 connect_timeout=1",
	} {
		config, err := pgx.ParseConfig(settings)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := closedConn(config).Exec(t.Context(), "select"); !errors.Is(err, pgconn.ErrConnClosed) {
			t.Errorf("%s: %v", settings, err)
		}
	}
}
