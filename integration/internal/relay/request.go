package relay

import (
	"bytes"
	"encoding/binary"
	"regexp"
	"slices"
)

// Request describes the messages that one read from a client has completed.
type Request struct {
	// Calls are the statements that run a function of the schema pgqueue. Preparing one is not a call.
	Calls []Call
	// AwaitsReply is set if the messages end a query or a pipeline.
	AwaitsReply bool
}

// Call is one execution of a function.
type Call struct {
	Function string
	// Message is the raw message that has the arguments.
	Message string
	// First is set if the connection has not called this function before.
	First bool
}

// Has reports whether the request calls a function.
func (r Request) Has(function string) bool {
	return slices.ContainsFunc(r.Calls, func(c Call) bool { return c.Function == function })
}

var (
	functionCall = regexp.MustCompile(`\bpgqueue"?\."?(\w+)"?\(`)
	// The Go client repeats a call in comments on the statements around it.
	sqlComment = regexp.MustCompile(`--.*`)
	// sqlPrepare matches the SQL commands PREPARE and EXECUTE, and captures the command and the statement's name.
	sqlPrepare = regexp.MustCompile(`(?i)^\s*(prepare|execute)\s+("[^"]+"|\w+)`)
)

// decoder follows what the client of one connection sends.
type decoder struct {
	pending    []byte
	started    bool              // the startup message has passed, so messages begin with their type
	statements map[string][]byte // the SQL of prepared statements, by name
	called     map[string]bool
}

func newDecoder() *decoder {
	return &decoder{statements: map[string][]byte{}, called: map[string]bool{}}
}

func (d *decoder) decode(data []byte) (r Request) {
	d.pending = append(d.pending, data...)
	for {
		kind, body, complete := d.next()
		if !complete {
			return r
		}
		switch fields := bytes.SplitN(body, []byte{0}, 3); kind {
		case 'P': // Parse: statement, SQL
			d.statements[string(fields[0])] = fields[1]
		case 'B': // Bind: portal, statement
			r.Calls = append(r.Calls, d.run(d.statements[string(fields[1])], body)...)
		case 'Q': // Query: SQL
			r.Calls, r.AwaitsReply = append(r.Calls, d.run(fields[0], body)...), true
		case 'S': // Sync
			r.AwaitsReply = true
		}
	}
}

// next takes one message from the pending data. Up to the startup message, kind is 0.
func (d *decoder) next() (kind byte, body []byte, complete bool) {
	rest := d.pending
	if d.started && len(rest) > 0 {
		kind, rest = rest[0], rest[1:]
	}
	if len(rest) < 4 || len(rest) < int(binary.BigEndian.Uint32(rest)) {
		return 0, nil, false
	}
	length := binary.BigEndian.Uint32(rest)
	body, d.pending = rest[4:length], rest[length:]
	const majorVersion = 3 // Requests for encryption or cancellation have another number in its place.
	d.started = d.started || binary.BigEndian.Uint16(body) == majorVersion
	return kind, body, true
}

// run returns the calls that executing sql makes.
func (d *decoder) run(sql, message []byte) (calls []Call) {
	for statement := range bytes.SplitSeq(sqlComment.ReplaceAll(sql, nil), []byte(";")) {
		if m := sqlPrepare.FindSubmatch(statement); m != nil {
			if bytes.EqualFold(m[1], []byte("prepare")) {
				d.statements[string(m[2])] = statement
				continue
			}
			statement = d.statements[string(m[2])]
		}
		if m := functionCall.FindSubmatch(statement); m != nil {
			function := string(m[1])
			calls = append(calls, Call{Function: function, Message: string(message), First: !d.called[function]})
			d.called[function] = true
		}
	}
	return calls
}
