package conn

import (
	"context"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/jackc/pgx/v5/pgxpool"
)

// stalledServer accepts logins but never responds to a query, like a pooler without a free server connection.
type stalledServer struct{ open, canceled atomic.Int32 }

func (s *stalledServer) serve(socket net.Conn) error {
	s.open.Add(1)
	defer s.open.Add(-1)
	backend := pgproto3.NewBackend(socket, socket)
	first, err := backend.ReceiveStartupMessage()
	if err != nil {
		return err
	}
	if _, cancels := first.(*pgproto3.CancelRequest); cancels {
		s.canceled.Add(1)
	} else {
		backend.Send(&pgproto3.AuthenticationOk{})
		backend.Send(&pgproto3.BackendKeyData{ProcessID: 1, SecretKey: []byte("1234")})
		backend.Send(&pgproto3.ReadyForQuery{TxStatus: 'I'})
		if err := backend.Flush(); err != nil {
			return err
		}
	}
	_, err = io.Copy(io.Discard, socket)
	return err
}

func (s *stalledServer) config(t *testing.T, attributes string) *pgxpool.Config {
	t.Helper()
	config, err := pgxpool.ParseConfig("postgres://user@127.0.0.1/db?sslmode=disable&target_session_attrs=" + attributes)
	if err != nil {
		t.Fatal(err)
	}
	config.ConnConfig.DialFunc = func(ctx context.Context, _, _ string) (net.Conn, error) {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		client, server := net.Pipe()
		go func() {
			if err := s.serve(server); err != nil && !errors.Is(err, io.EOF) {
				t.Errorf("server: %v", err)
			}
		}()
		return client, nil
	}
	return config
}

func TestWithConnClosesSocketsOfStalledServer(t *testing.T) {
	for name, c := range map[string]struct {
		attributes string
		cancels    bool
	}{
		"stalls after connecting": {"any", true},
		"stalls while connecting": {"read-write", false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var server stalledServer
				err := newTracker(nil).withConn(t.Context(), server.config(t, c.attributes), func(*pgx.Conn) error { return nil })
				if !errors.Is(err, context.DeadlineExceeded) {
					t.Errorf("error is %v, want a timeout", err)
				}
				synctest.Wait()
				open, canceled := server.open.Load(), server.canceled.Load()
				if open != 0 {
					t.Errorf("%d sockets are still open", open)
				}
				if c.cancels && canceled != 1 {
					t.Errorf("the server got %d cancel requests, want 1", canceled)
				}
			})
		})
	}
}
