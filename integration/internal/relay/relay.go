// Package relay is a loopback TCP proxy that loses or delays data on demand, for tests of clients that are given only
// an address.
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

	observer atomic.Pointer[Observer]
}

// Observer sees the traffic of PostgreSQL connections without TLS before it is forwarded, and delays it by blocking.
// The functions are optional, run concurrently, and must return when the test's context ends.
type Observer struct {
	Connect func()
	Request func(Request)
	Reply   func(data []byte)
}

// Observe sets the observer of the connections that are opened from now on.
func (r *Relay) Observe(o Observer) { r.observer.Store(&o) }

// Start returns a relay to the server at address. If the server refuses a connection, the relay closes the client's.
func Start(t *testing.T, network, address string) *Relay {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	r := &Relay{Address: listener.Addr().String(), Stop: stop}
	r.Observe(Observer{})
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
			running.Go(func() {
				if err := r.serve(ctx, client, network, address); err != nil {
					t.Logf("relay: %v", err)
					_ = client.Close()
				}
			})
		}
	})
	return r
}

func (r *Relay) serve(ctx context.Context, client net.Conn, network, address string) error {
	observer := r.observer.Load()
	if observer.Connect != nil {
		observer.Connect()
	}
	server, err := net.Dial(network, address)
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { _ = server.Close() })
	var request func([]byte)
	if observer.Request != nil {
		requests := newDecoder()
		request = func(data []byte) { observer.Request(requests.decode(data)) }
	}
	var replies sync.WaitGroup
	replies.Go(func() { r.forward(server, client, &r.DropReply, observer.Reply) })
	r.forward(client, server, &r.DropRequest, request)
	replies.Wait()
	return nil
}

func (r *Relay) forward(from, to net.Conn, drop *atomic.Pointer[string], observe func([]byte)) {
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
		if observe != nil {
			observe(buffer[:n])
		}
		if _, err := to.Write(buffer[:n]); err != nil {
			break
		}
	}
	_, _ = from.Close(), to.Close()
}
