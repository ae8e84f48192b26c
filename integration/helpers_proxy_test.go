package integration_test

import (
	"bytes"
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
)

// faultProxy is a loopback TCP proxy between a worker process and the test's server.
type faultProxy struct {
	address string
	// dropRequest and dropReply each hold a string to search for, in data from the client and from the server respectively. On the first
	// match, the proxy discards that data, closes the connection and resets the field to nil.
	dropRequest, dropReply atomic.Pointer[string]
	// If the proxy reads data while silent is set, it discards that data and all later data in the same direction of that connection, even
	// after silent is cleared. The connection stays open.
	silent atomic.Bool
}

func newFaultProxy(t *testing.T, server *pgconn.Config) *faultProxy {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p := &faultProxy{address: listener.Addr().String()}
	var running sync.WaitGroup
	t.Cleanup(func() {
		listener.Close()
		running.Wait()
	})
	running.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			network, address := pgconn.NetworkAddress(server.Host, server.Port)
			backend, err := net.Dial(network, address)
			if err != nil {
				t.Errorf("proxy: %v", err)
				client.Close()
				return
			}
			context.AfterFunc(t.Context(), func() { client.Close() })
			running.Go(func() { p.forward(client, backend, &p.dropRequest) })
			running.Go(func() { p.forward(backend, client, &p.dropReply) })
		}
	})
	return p
}

func (p *faultProxy) forward(from, to net.Conn, drop *atomic.Pointer[string]) {
	defer from.Close()
	defer to.Close()
	buffer, silenced := make([]byte, 64<<10), false
	for {
		n, err := from.Read(buffer)
		if err != nil {
			return
		}
		if marker := drop.Load(); marker != nil && bytes.Contains(buffer[:n], []byte(*marker)) && drop.CompareAndSwap(marker, nil) {
			return
		}
		if silenced = silenced || p.silent.Load(); silenced {
			continue
		}
		if _, err := to.Write(buffer[:n]); err != nil {
			return
		}
	}
}
