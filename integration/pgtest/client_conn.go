package pgtest

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
)

// Messages of PostgreSQL's protocol.
var (
	terminate        = []byte("X\x00\x00\x00\x04")
	readyAndIdle     = []byte("Z\x00\x00\x00\x05I") // ReadyForQuery, outside a transaction
	authenticationOK = []byte("R\x00\x00\x00\x08\x00\x00\x00\x00")
)

// clientConn is a client's connection to a reused database. If a parked session fits its startup parameters, it takes that one instead
// of dialing. If the client ends the connection in the orderly way, with a Terminate message outside a transaction, it parks the session.
// Everything else reaches the server unchanged, so a client that drops its socket, or leaves during a transaction, still ends its session.
type clientConn struct {
	database *database
	address  serverAddress
	dial     pgconn.DialFunc

	begun   chan struct{} // closed by the first Write or Close; pgx reads during a Write that takes long
	begin   func()        // closes begun, once
	mu      sync.Mutex
	session *session // nil until the first write; its startup is empty if it must not be parked
	unread  []byte   // the rest of a reused session's greeting
	greeted bool
	idle    bool // the last thing that the client read or wrote is readyAndIdle
	readers int
	closed  bool
}

func newClientConn(d *database, dial pgconn.DialFunc, network, address string) *clientConn {
	c := &clientConn{database: d, dial: dial, address: serverAddress{network, address}, begun: make(chan struct{})}
	c.begin = sync.OnceFunc(func() { close(c.begun) })
	return c
}

func (c *clientConn) Write(packet []byte) (int, error) {
	c.mu.Lock()
	socket, err := c.beforeWrite(packet)
	c.mu.Unlock()
	c.begin()
	switch {
	case err != nil:
		return 0, err
	case socket == nil:
		return len(packet), nil
	}
	return socket.Write(packet)
}

// beforeWrite returns the socket to write the packet to, or nil if the server must not get it.
func (c *clientConn) beforeWrite(packet []byte) (net.Conn, error) {
	switch {
	case c.closed:
		return nil, net.ErrClosed
	case c.session == nil:
		return c.connect(packet)
	case bytes.Equal(packet, terminate) && c.session.startup != "" && c.idle && c.readers == 0:
		c.closed = true
		return nil, c.session.park()
	}
	c.idle = false
	return c.session.socket, nil
}

// connect handles a connection's first packet. That may also be a request for TLS or to cancel a query.
func (c *clientConn) connect(packet []byte) (socket net.Conn, err error) {
	var message pgproto3.StartupMessage
	var startup string
	// Other roles always get a new session, because tests change their passwords and privileges, and drop them.
	if len(packet) > 4 && message.Decode(packet[4:]) == nil && message.Parameters["user"] == c.database.user &&
		message.Parameters["database"] == c.database.name {
		settings := c.database.takeAdjustable(message.Parameters)
		startup = fmt.Sprintf("%d %q", message.ProtocolVersion, message.Parameters)
		if c.session, err = unpark(c.database, startup, settings); err != nil {
			return nil, err
		} else if c.session != nil {
			c.unread = c.session.greeting
			return nil, nil
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), WaitTimeout)
	defer cancel()
	if socket, err = c.dial(ctx, c.address.network, c.address.address); err != nil {
		return nil, err
	}
	c.session = &session{socket: socket, database: c.database, startup: startup}
	return socket, nil
}

func (c *clientConn) Read(buffer []byte) (n int, err error) {
	<-c.begun
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.closed || c.session == nil:
		return 0, net.ErrClosed
	case len(c.unread) > 0:
		n = copy(buffer, c.unread)
		c.unread, c.greeted = c.unread[n:], true
	default:
		c.readers++
		c.mu.Unlock()
		n, err = c.session.socket.Read(buffer)
		c.mu.Lock()
		c.readers--
	}
	if n > 0 {
		c.afterRead(buffer[:n])
	}
	return n, err
}

func (c *clientConn) afterRead(data []byte) {
	c.idle = bytes.HasSuffix(data, readyAndIdle)
	s := c.session
	if c.greeted || s.startup == "" {
		return
	}
	s.greeting = append(s.greeting, data...)
	if end := bytes.Index(s.greeting, readyAndIdle); end >= 0 {
		s.greeting = s.greeting[bytes.Index(s.greeting, authenticationOK) : end+len(readyAndIdle)]
		c.greeted = true
	}
}

func (c *clientConn) Close() error {
	defer c.begin()
	c.mu.Lock()
	defer c.mu.Unlock()
	open := !c.closed && c.session != nil
	c.closed = true
	if !open {
		return nil
	}
	return c.session.socket.Close()
}

// onSocket calls f with the socket, unless the connection has none or has given it up.
func (c *clientConn) onSocket(f func(net.Conn) error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed || c.session == nil {
		return nil
	}
	return f(c.session.socket)
}

func (c *clientConn) SetDeadline(t time.Time) error {
	return c.onSocket(func(s net.Conn) error { return s.SetDeadline(t) })
}

func (c *clientConn) SetReadDeadline(t time.Time) error {
	return c.onSocket(func(s net.Conn) error { return s.SetReadDeadline(t) })
}

func (c *clientConn) SetWriteDeadline(t time.Time) error {
	return c.onSocket(func(s net.Conn) error { return s.SetWriteDeadline(t) })
}

func (c *clientConn) LocalAddr() net.Addr  { return serverAddress{network: c.address.network} }
func (c *clientConn) RemoteAddr() net.Addr { return c.address }

// serverAddress is the address that a client has dialed.
type serverAddress struct{ network, address string }

func (a serverAddress) Network() string { return a.network }
func (a serverAddress) String() string  { return a.address }
