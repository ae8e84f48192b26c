package conn

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"time"

	"github.com/jackc/pgx/v5"
)

// handshake is a server's AuthenticationOk and ReadyForQuery.
const handshake = "R\x00\x00\x00\x08\x00\x00\x00\x00" + "Z\x00\x00\x00\x05I"

// closedConn returns a connection whose calls fail with "conn closed". pgx makes a Conn only by connecting, so this one connects to a
// recorded handshake. It overwrites config.
func closedConn(config *pgx.ConnConfig) *pgx.Conn {
	config.Tracer, config.TLSConfig, config.Fallbacks = nil, nil, nil
	config.AfterNetConnect, config.ValidateConnect, config.AfterConnect = nil, nil, nil
	config.RequireAuth, config.SSLCertMode, config.ChannelBinding = "", "", "disable"
	config.LookupFunc = func(context.Context, string) ([]string, error) { return []string{"127.0.0.1"}, nil }
	config.DialFunc = func(context.Context, string, string) (net.Conn, error) {
		return recording{reply: bytes.NewBufferString(handshake)}, nil
	}
	conn, err := pgx.ConnectConfig(context.Background(), config)
	if err == nil {
		err = conn.Close(context.Background())
	}
	if err != nil {
		panic(fmt.Sprintf("pgqueue: a transaction's connection was used after the transaction, and cannot be replaced: %v", err))
	}
	return conn
}

// recording is a socket that replies with fixed bytes.
type recording struct{ reply *bytes.Buffer }

func (r recording) Read(p []byte) (int, error)     { return r.reply.Read(p) }
func (recording) Write(p []byte) (int, error)      { return len(p), nil }
func (recording) Close() error                     { return nil }
func (recording) LocalAddr() net.Addr              { return &net.TCPAddr{} }
func (recording) RemoteAddr() net.Addr             { return &net.TCPAddr{} }
func (recording) SetDeadline(time.Time) error      { return nil }
func (recording) SetReadDeadline(time.Time) error  { return nil }
func (recording) SetWriteDeadline(time.Time) error { return nil }
