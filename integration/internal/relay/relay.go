// Package relay is a loopback TCP proxy that loses data on demand, for tests of clients that are given only an address.
package relay

import (
	"bytes"
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"
)

// Relay forwards connections to a server.
type Relay struct {
	// Address is where the relay listens.
	Address string
	// Stop closes the listener and all connections. The end of the test does so too.
	Stop func()
	// DropRequest and DropReply each hold a string to search for, in data from the client and from the server respectively. On the first
	// match, the relay discards that data, closes the connection and resets the field to nil.
	DropRequest, DropReply atomic.Pointer[string]
	// If the relay reads data while Silent is set, it discards that data and all later data in the same direction of that connection, even
	// after Silent is cleared. The connection stays open.
	Silent atomic.Bool
	// Partitioned is like Silent, but neither side learns that the other has closed a connection, and new connections never reach the server.
	Partitioned atomic.Bool
}

// Start returns a relay to the server at address. If the server refuses a connection, the relay closes the client's.
func Start(t *testing.T, network, address string) *Relay {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	r := &Relay{Address: listener.Addr().String(), Stop: stop}
	context.AfterFunc(ctx, func() { _ = listener.Close() })
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			context.AfterFunc(ctx, func() { _ = client.Close() })
			if r.Partitioned.Load() {
				continue
			}
			server, err := net.Dial(network, address)
			if err != nil {
				t.Logf("relay: %v", err)
				_ = client.Close()
				continue
			}
			context.AfterFunc(ctx, func() { _ = server.Close() })
			running.Go(func() { r.forward(client, server, &r.DropRequest) })
			running.Go(func() { r.forward(server, client, &r.DropReply) })
		}
	})
	return r
}

func (r *Relay) forward(from, to net.Conn, drop *atomic.Pointer[string]) {
	buffer, silenced := make([]byte, 64<<10), false
	for {
		n, err := from.Read(buffer)
		if r.Partitioned.Load() {
			return
		}
		if err != nil {
			break
		}
		if marker := drop.Load(); marker != nil && bytes.Contains(buffer[:n], []byte(*marker)) && drop.CompareAndSwap(marker, nil) {
			break
		}
		if silenced = silenced || r.Silent.Load(); silenced {
			continue
		}
		if _, err := to.Write(buffer[:n]); err != nil {
			break
		}
	}
	_, _ = from.Close(), to.Close()
}
