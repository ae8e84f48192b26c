package main

import (
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// fixture holds the evidence that a test passes to checkAll. newFixture returns the evidence of a chaos run without faults: one task with
// the window key "w" was created, ran once and succeeded. Test cases then modify that evidence.
type fixture struct {
	*evidence

	id   uuid.UUID
	task *task
	run  *execution
	at   time.Time
}

func newFixture() *fixture {
	at := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	id := uuid.MustParse("00000000-0000-7000-8000-000000000001")
	s := &fixture{id: id, at: at}
	s.task = &task{
		taskRow: taskRow{
			ID: id, Status: "SUCCESSFUL", LeaseNumber: 1, Attempt: 1, MaxAttempts: 10, ActiveKey: "a",
			ResultWorker: "w1.1", ResultLease: 1, CreatedAt: at, FinishedAt: at.Add(time.Second),
		},
		work: work{Request: 1, Window: "w", Active: "a"},
	}
	s.run = &execution{task: id, leaseNumber: 1, process: "w1.1", begin: at.Add(100 * time.Millisecond), end: at.Add(900 * time.Millisecond), how: endedOK}
	l := newLedger()
	l.offer(1)
	l.recordOutcome(&request{work: s.task.work}, pgqueue.Outcome{Receipt: pgqueue.Receipt{TaskID: id, Disposition: pgqueue.Created}})
	s.evidence = &evidence{
		tasks:    map[uuid.UUID]*task{id: s.task},
		settled:  map[uuid.UUID][]finishRecord{id: {{TaskID: id, FromStatus: "RUNNING", ToStatus: "SUCCESSFUL", LeaseNumber: 1, At: at.Add(time.Second)}}},
		attempts: map[execKey]string{}, windows: map[string]uuid.UUID{"w": id}, notes: journals{executions: []*execution{s.run}}, ledger: l,
	}
	return s
}

// earlier makes the fixture's task run twice. It adds a first execution with lease number 1, and returns that execution. The existing,
// successful execution becomes the second one, with lease number 2. The parameter how says how the first execution ended, and is "" if it
// never ended.
func (s *fixture) earlier(how string) *execution {
	s.run.leaseNumber, s.task.LeaseNumber, s.task.ResultLease, s.settled[s.id][0].LeaseNumber = 2, 2, 2, 2
	s.run.begin = s.at.Add(800 * time.Millisecond)
	x := &execution{task: s.id, leaseNumber: 1, process: "w2.1", begin: s.at.Add(50 * time.Millisecond), how: how}
	if how != "" {
		x.end = s.at.Add(700 * time.Millisecond)
	}
	s.notes.executions = append(s.notes.executions, x)
	return x
}

// checkAll reports each defect that a test case adds to the evidence, and nothing else.
func TestCheckAll(t *testing.T) {
	other := uuid.MustParse("00000000-0000-7000-8000-000000000002")
	for _, c := range []struct {
		name string
		do   func(s *fixture)
		want string // a substring of the one expected problem, or "" if none is expected
	}{
		{"all is well", func(*fixture) {}, ""},
		{"killed", func(s *fixture) {
			s.earlier("")
			s.faults = []fault{{kind: faultKill, scope: "w2.1", from: s.at.Add(300 * time.Millisecond), to: s.at.Add(300 * time.Millisecond)}}
		}, ""},
		{"another worker was killed", func(s *fixture) {
			s.earlier("")
			s.faults = []fault{{kind: faultKill, scope: "w2.10", from: s.at.Add(300 * time.Millisecond), to: s.at.Add(300 * time.Millisecond)}}
		}, "without a fault"},
		{"killed long before", func(s *fixture) {
			s.earlier("")
			s.faults = []fault{{kind: faultCut, scope: "w2", from: s.at.Add(-time.Minute), to: s.at.Add(-time.Minute)}}
		}, "without a fault"},
		{"paused under overload", func(s *fixture) {
			s.earlier("")
			s.faults = []fault{{kind: faultPause, scope: "w2.1", from: s.at, to: s.at}, {kind: faultOverload, from: s.at, to: s.at}}
		}, "without a fault"},
		{"ended well, and again", func(s *fixture) { s.earlier(endedOK) }, "without a fault"},
		{"failed and was retried", func(s *fixture) {
			s.earlier(endedFail)
			s.attempts[execKey{s.id, 1}] = "FAILED"
		}, ""},
		{"failed and was lost", func(s *fixture) {
			s.earlier(endedFail)
			s.attempts[execKey{s.id, 1}] = "LOST"
		}, "without a fault"},
		{"one number twice", func(s *fixture) {
			x := s.earlier("")
			x.leaseNumber = 2
			s.faults = []fault{{kind: faultRestart, from: s.at, to: s.at}}
		}, "twice under one lease number"},
		{"settled twice", func(s *fixture) { s.settled[s.id] = append(s.settled[s.id], s.settled[s.id][0]) }, "settled twice"},
		{"reported after LOST", func(s *fixture) {
			s.settled[s.id] = []finishRecord{
				{FromStatus: "RUNNING", ToStatus: "LOST", LeaseNumber: 1, At: s.at.Add(time.Second)},
				{FromStatus: "LOST", ToStatus: "SUCCESSFUL", LeaseNumber: 1, At: s.at.Add(2 * time.Second)},
			}
		}, ""},
		{"another reported after LOST", func(s *fixture) {
			s.settled[s.id] = []finishRecord{
				{FromStatus: "RUNNING", ToStatus: "LOST", LeaseNumber: 0, At: s.at.Add(time.Second)},
				{FromStatus: "LOST", ToStatus: "SUCCESSFUL", LeaseNumber: 1, At: s.at.Add(2 * time.Second)},
			}
		}, "settled twice"},
		{"outcome of another execution", func(s *fixture) { s.task.ResultLease = 3 }, "is SUCCESSFUL under lease number 1"},
		{"pending", func(s *fixture) { s.task.Status, s.notes.executions = "RUNNING", nil }, "is RUNNING"},
		{"an acknowledged task is missing", func(s *fixture) { s.ledger.acknowledged[other] = struct{}{} }, "lost: "},
		{"a request without a reply", func(s *fixture) { s.ledger.offer(1) }, "offered 2"},
		{"a task that no call created", func(s *fixture) { s.ledger.windows["w"].created, s.ledger.counts.created = 0, 1 }, "made by no call"},
		{"two tasks returned for a window key", func(s *fixture) {
			s.ledger.seen(&request{work: s.task.work}, other)
			s.ledger.windows["w"].task = s.id
		}, "and then for task"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newFixture()
			c.do(s)
			v := s.checkAll()
			switch {
			case c.want == "" && len(v.problems) > 0:
				t.Errorf("found %q", v.problems)
			case c.want != "" && (len(v.problems) != 1 || !strings.Contains(v.problems[0], c.want)):
				t.Errorf("found %q, want %q", v.problems, c.want)
			}
		})
	}
}

func TestServerLog(t *testing.T) {
	e := &evidence{}
	e.readServerLog("2026-01-01 [1] w1.1 PQ009 ERROR:  lease is unknown\n2026-01-01 [1] w1.1 57P01 FATAL:  terminating\n")
	if len(e.problems) > 0 {
		t.Errorf("found %q", e.problems)
	}
	e.readServerLog("2026-01-01 [1] w1.1 40P01 ERROR:  deadlock detected\n")
	if len(e.problems) != 1 {
		t.Errorf("found %q", e.problems)
	}
}

func TestJournal(t *testing.T) {
	dir := t.TempDir()
	j, err := openJournal(dir + "/w1.1" + journalSuffix)
	if err != nil {
		t.Fatal(err)
	}
	id := uuid.New()
	begin := time.Now()
	for _, err := range []error{
		j.begin(id, 1), j.end(id, 1, endedOK), j.begin(id, 2), j.stalled(begin, begin.Add(time.Second)), j.file.Close(),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	n, err := readJournals(dir)
	if err != nil || len(n.executions) != 2 || len(n.stalls) != 1 || len(n.problems) != 0 {
		t.Fatalf("read %+v, %v", n, err)
	}
	first, second := n.executions[0], n.executions[1]
	if first.how != endedOK || first.process != "w1.1" || first.end.Before(first.begin) || second.how != "" || !second.end.IsZero() {
		t.Errorf("read %s and %s", first, second)
	}
}
