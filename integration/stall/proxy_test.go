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

// largeMessage is the size from which a message may not fit the socket buffers.
const largeMessage = 64 << 10

// proxy relays the connections of one worker, and freezes them all at a point: it stops forwarding and reading, and closes nothing.
// To the server, that is a process that got SIGSTOP.
//
// A point is a message, named by the statement that it belongs to and its type: "claim>E" is the client's Execute of a claim, and
// "claim<" the start of the response. Later messages of a response are points only if they are large, because the server cannot tell
// whether the others were read. Nor are Parse and Describe: without the first the session is idle, and the second changes nothing.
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

// pass records a point, and reports whether its message may be forwarded.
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

// relay copies messages until the connection ends or the proxy freezes. A client's first message has no type byte.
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

// session names the messages of one connection.
type session struct {
	mu        sync.Mutex
	statement string
	function  string            // the last one called, which tells one commit from another
	prepared  map[string]string // SQL by statement name
	answered  bool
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
	s.answered = false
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
	if s.answered && size < largeMessage {
		return ""
	}
	s.answered = true
	return s.statement + "<" + sizeMark(size)
}

func sizeMark(size int) string {
	if size >= largeMessage {
		return " large"
	}
	return ""
}
