package model_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// TestConcurrent interleaves autocommit calls with three sessions that keep transactions open at random isolation levels.
// Only one call runs at a time, so the seed determines the interleaving. If a call waits for a lock, the test commits or rolls back the
// transactions that block it.
func TestConcurrent(t *testing.T) {
	slow.Test(t)
	explore(t, newDatabase(t, 4), func(h *history) variant {
		h.uses["expiry"] = false // the ledger does not model expiry; see integration/feature/expiry_races_test.go
		c := &concurrent{history: h, ledger: newLedger(h)}
		for i, s := range h.db.others {
			c.clients = append(c.clients, &client{session: s, name: fmt.Sprintf("[%d] ", i)})
		}
		c.clients[0].name = ""
		return c
	})
}

// client is a session with its open transaction.
type client struct {
	session
	name   string
	level  string // the isolation level of the open transaction, or "" if there is none
	began  time.Time
	events []event
}

func (c *client) strict() bool { return c.level == repeatableRead || c.level == serializable }

func (c *client) hasClaimed() bool {
	return slices.ContainsFunc(c.events, func(ev event) bool { return ev.function == "claim" && ev.rows != nil })
}

// event is a successful call. It enters the ledger when its transaction commits.
type event struct {
	*call
	response
	began, at time.Time
	strict    bool
}

type concurrent struct {
	*history
	ledger    *ledger
	clients   []*client // the first one is in autocommit mode
	lastClaim time.Time // when a transaction with a claim last ended
}

func (c *concurrent) step() {
	who, audit := c.clients[oneOf(c.generator, 0, 0, 0, 0, 0, 0, 1, 1, 1, 1, 2, 2, 3)], c.chance(4)
	switch end := c.chance(30); {
	case c.chance(1):
		c.checkMaintenance()
	case who != c.clients[0] && who.level == "":
		who.level, who.began = oneOf(c.generator, readCommitted, readCommitted, repeatableRead, serializable), c.now
		who.query("begin isolation level " + who.level + "; select 1")
		c.log = append(c.log, who.name+"begin "+who.level)
	case who.level != "" && end:
		c.end(who, c.chance(90))
	default:
		c.act(who)
	}
	if audit {
		c.db.query(setClock(c.now))
		c.db.checkInvariants(false)
	}
}

func (c *concurrent) act(who *client) {
	committed := c.view
	if c.chance(30) && who.level != "" { // generate the next call from the tasks as this open transaction sees them
		responses, err := who.send("execute tasks")
		if err != nil {
			same("error of task_view", who.name, rejection(err).code, "40001")
			c.end(who, false)
			return
		}
		c.view = c.db.view(responses[0])
	}
	next := c.next()
	c.view = committed
	switch {
	case next == nil || next.function == deleteByHand || c.mayMissClaim(who, next):
	case next.function == "open_lease":
		c.do(next)
	case slices.Contains([]string{"declare_scope", "close_scope", "declare_task"}, next.function):
		c.commitAll() // otherwise the ledger could not tell whether an open transaction sees the change
		c.do(next)
	default:
		c.run(who, next)
	}
}

// mayMissClaim reports whether next could hit a known limitation, in which case the test skips the call. Above READ COMMITTED, a call that
// closes a lease does not see a claim that committed after its snapshot, and leaves that task RUNNING. Go workers avoid this by closing
// leases and reclaiming tasks at READ COMMITTED (I7).
func (c *concurrent) mayMissClaim(who *client, next *call) bool {
	return who.strict() && slices.Contains([]string{"close_lease", "reap_lost", "maintain"}, next.function) &&
		(!c.lastClaim.Before(who.began) || slices.ContainsFunc(c.clients, (*client).hasClaimed))
}

func (c *concurrent) do(next *call) response { return c.run(c.clients[0], next) }

func (c *concurrent) run(who *client, next *call) response {
	c.now = c.now.Add(time.Millisecond)
	if who.level == "" {
		who.began = c.now
	}
	statement, strict := next.sql(), who.strict()
	a := c.await(who, setClock(c.now)+statement)
	c.record(who.name, next, statement, a)
	c.reached.when(who.level != "", "call in a transaction at "+who.level)
	switch {
	case a.code == "":
		who.events = append(who.events, event{next, a, who.began, c.now, strict})
	case a.code == "40001" && strict:
		c.reached.add("serialization failure")
	case a.code == "22023" && (next.function == "adopt_pending" || next.function == "enqueue_many" && reportsErrors(next)):
	case a.code == "22023" && strings.Contains(a.message, "in their sequence"):
	case !slices.Contains([]string{"PQ001", "PQ002", "PQ008", "PQ009"}, a.code):
		differ("error of "+next.function, "%s %s", a.code, a.message)
	}
	if who.level == "" || a.code != "" {
		c.end(who, a.code == "")
	}
	return a
}

// await sends a call, commits or rolls back any transactions that block it, and returns its result.
//
// An autocommit call is wrapped in a transaction too. When concurrent.end finishes a blocking transaction, it checks the committed state,
// and the call that has just been unblocked must not change that state during the check.
func (c *concurrent) await(who *client, statements string) response {
	if who.level == "" {
		statements = "begin; " + statements
	}
	var responses []response
	var err error
	pid, done := who.conn.PgConn().PID(), make(chan struct{})
	go func() {
		defer close(done)
		responses, err = who.send(statements)
	}()
	defer func() {
		select {
		case <-done:
		default: // a failed check panicked during the call, so unblock the call and wait for it
			for _, other := range c.clients {
				if other != who {
					other.query("rollback")
				}
			}
			<-done
		}
	}()
	for deadline := time.Now().Add(pgtest.WaitTimeout); ; {
		select {
		case <-done:
			if err != nil {
				return rejection(err)
			}
			return responses[len(responses)-1]
		case <-time.After(3 * time.Millisecond):
		}
		if time.Now().After(deadline) {
			c.db.query(fmt.Sprintf("select pg_cancel_backend(%d)", pid))
		}
		blockers := decode[uint32](c.db.query(fmt.Sprintf("select unnest(pg_blocking_pids(%d))", pid)))
		for _, other := range c.clients {
			if other != who && slices.Contains(blockers, other.conn.PgConn().PID()) {
				c.reached.add("call waits for a lock")
				c.log = append(c.log, other.name+"blocks the next call")
				c.end(other, c.chance(85))
				break
			}
		}
	}
}

// end commits or rolls back, and checks the committed state.
func (c *concurrent) end(who *client, commit bool) {
	command, events := "rollback", who.events
	if commit {
		command = "commit"
	}
	responses, err := who.send(command + "; execute tasks")
	if err != nil {
		same("error of commit", who.level, rejection(err).code, "40001")
		command, commit = "commit -> 40001", false
	}
	if who.level != "" {
		c.log = append(c.log, who.name+command)
		c.reached.add(command)
	}
	if who.hasClaimed() {
		c.lastClaim = c.now
	}
	who.level, who.events = "", nil
	if commit {
		before := c.view
		c.observe(c.db.view(responses[0]))
		c.ledger.commit(events, before)
	}
}

func (c *concurrent) commitAll() {
	for _, who := range c.clients {
		if who.level != "" {
			c.end(who, true)
		}
	}
}

// checkMaintenance checks that maintenance completes whatever overlapping transactions have left undone.
func (c *concurrent) checkMaintenance() {
	c.commitAll()
	c.claimAll(c, func() {})
	c.ledger.checkWaitReasons()
}

func (c *concurrent) finish() {
	c.checkMaintenance()
	c.drain(c)
	c.ledger.checkWaitReasons()
	for _, t := range c.tasks {
		if r := c.view[t.value]; r != nil && isPending(r.Status) && r.reason("task")+r.reason("member")+r.reason("group")+r.reason("sequence") == "" {
			differ("a task that may run never ran", "%s", r.ID)
		}
	}
}
