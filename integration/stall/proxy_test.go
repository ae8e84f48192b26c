package stall_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"regexp"
	"slices"
	"sync"

	"github.com/jackc/pgx/v5/pgconn"
)

// largeMessage is the size in bytes at which a message might no longer fit in the socket buffers.
const largeMessage = 64 << 10

// proxy relays the database connections of one worker, and freezes them all at a chosen protocol message. It then stops reading and
// forwarding, but closes nothing. To the server, the worker looks like a process that received SIGSTOP.
//
// A message at which the proxy can freeze is called a point. Its name consists of the statement, the direction and, for client messages,
// the type: "claim>E" is the client's Execute message for a claim, and "claim<" is the first message of the response.
//
// Later messages of a response are points only if they are large. A small message fits in the socket buffers, so the server behaves the
// same whether or not it is read. Parse is not a point, because freezing before it just leaves the session idle. Describe is not a point,
// because it does not change the session's state.
type proxy struct {
	freezeAt string
	frozen   chan struct{}
	closed   chan struct{}

	mu     sync.Mutex
	points []string
	conns  []net.Conn
}

func newProxy(freezeAt string) *proxy {
	return &proxy{freezeAt: freezeAt, frozen: make(chan struct{}), closed: make(chan struct{})}
}

func (p *proxy) isFrozen() bool {
	select {
	case <-p.frozen:
		return true
	default:
		return false
	}
}

// pass records that a message has reached the proxy, and freezes the proxy if point is p.freezeAt. It reports whether the message may be
// forwarded.
func (p *proxy) pass(point string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if point != "" && !slices.Contains(p.points, point) {
		p.points = append(p.points, point)
		if point == p.freezeAt {
			close(p.frozen)
		}
	}
	return !p.isFrozen()
}

func (p *proxy) seen() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.points)
}

func (p *proxy) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	close(p.closed)
	for _, conn := range p.conns {
		_ = conn.Close() // it may be closed already
	}
}

func (p *proxy) wrap(dial pgconn.DialFunc) pgconn.DialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		if p.isFrozen() {
			select {
			case <-ctx.Done():
			case <-p.closed:
			}
			return nil, errors.New("frozen")
		}
		server, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		client, inner := net.Pipe()
		p.mu.Lock()
		p.conns = append(p.conns, server, inner)
		p.mu.Unlock()
		s := &session{statement: "connect", prepared: map[string]string{}}
		go p.relay(inner, server, true, s.request)
		go p.relay(server, inner, false, s.response)
		return client, nil
	}
}

// relay copies messages until the connection ends or the proxy freezes. If untyped is true, the first message has no type byte, as is the
// case for a client's startup message.
func (p *proxy) relay(from, to net.Conn, untyped bool, name func(kind byte, size int, start []byte) string) {
	defer func() {
		if !p.isFrozen() {
			_, _ = from.Close(), to.Close() // the other direction may have closed them
		}
	}()
	for ; ; untyped = false {
		header := make([]byte, 5)
		sent := header
		if untyped {
			header[0], sent = '0', header[1:]
		}
		if _, err := io.ReadFull(from, sent); err != nil {
			return
		}
		size := int(binary.BigEndian.Uint32(header[1:])) - 4
		start := make([]byte, min(size, 4096))
		if _, err := io.ReadFull(from, start); err != nil || !p.pass(name(header[0], size, start)) {
			return
		}
		if _, err := to.Write(slices.Concat(sent, start)); err != nil {
			return
		}
		if _, err := io.CopyN(to, from, int64(size-len(start))); err != nil {
			return
		}
	}
}

// session tracks the protocol state of one connection, in order to derive a point name (see proxy) for each message.
type session struct {
	mu        sync.Mutex
	statement string
	function  string            // the last pgqueue function called; added to the point name of a commit or rollback, as in "commit guard"
	prepared  map[string]string // SQL by statement name
	responded bool
}

var (
	functionName = regexp.MustCompile(`pgqueue\.(\w+)\(`)
	firstWord    = regexp.MustCompile(`[a-zA-Z]+`)
)

func (s *session) request(kind byte, size int, start []byte) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	fields := bytes.SplitN(start, []byte{0}, 3)
	switch kind {
	case 'Q':
		s.begin("", string(fields[0]))
	case 'P':
		s.prepared[string(fields[0])] = string(fields[1])
		s.begin("prepare ", string(fields[1]))
	case 'B':
		s.begin("", s.prepared[string(fields[1])])
	case 'X':
		s.statement = "disconnect"
	}
	s.responded = false
	if kind == 'D' || kind == 'P' {
		return ""
	}
	return fmt.Sprintf("%s>%c%s", s.statement, kind, sizeMark(size))
}

func (s *session) begin(prefix, sql string) {
	word := firstWord.FindString(sql)
	if call := functionName.FindStringSubmatch(sql); call != nil {
		s.function, word = call[1], call[1]
	} else if word == "commit" || word == "rollback" {
		word += " " + s.function
	}
	s.statement = prefix + word
}

func (s *session) response(_ byte, size int, _ []byte) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.responded && size < largeMessage {
		return ""
	}
	s.responded = true
	return s.statement + "<" + sizeMark(size)
}

func sizeMark(size int) string {
	if size >= largeMessage {
		return " large"
	}
	return ""
}
