package demo

import (
	"encoding/json"
	"fmt"
	"io"
)

// summary is the demo's final report.
type summary struct {
	Source  string  `json:"source"`
	Lines   int     `json:"lines"`
	Skipped int     `json:"skipped"`
	Planned int     `json:"planned"`
	Seconds float64 `json:"seconds"`
	counts
	Retried  int      `json:"retried"`
	Reaped   int      `json:"reaped"`
	Settled  int      `json:"settled"`
	Stored   stored   `json:"stored"`
	Checks   int      `json:"looks"`       // how many times the demo checked that the count "doubled" is 0 (see progress.sql)
	Killed   string   `json:"killed"`      // name of the worker that was killed, if any
	Held     int      `json:"killed_held"` // how many tasks that worker held when it was killed
	Texts    []string `json:"error_texts"` // the first few errors
	Problems []string `json:"problems"`    // a description of each consistency check that failed
	OK       bool     `json:"ok"`
}

// line returns the one-line summary that the demo prints last.
func (s summary) line() string {
	verdict := "ok"
	if !s.OK {
		verdict = "NOT OK"
	}
	return fmt.Sprintf("demo: offered %d, created %d, reused %d (active %d, window %d, both %d), conflicts %d, errors %d, retried %d, reaped %d, settled %d: %s",
		s.Offered, s.Created, s.Reused, s.Active, s.Window, s.Both, s.Conflicts, s.Errors, s.Retried, s.Reaped, s.Settled, verdict)
}

func (s summary) write(out io.Writer) {
	if s.Offered < s.Planned {
		fmt.Fprintf(out, "time limit reached: %d of %d deliveries were made\n", s.Offered, s.Planned)
	}
	fmt.Fprintf(out, "checked in the database: %d tasks: %d successful, %d failed, %d lost, %d discarded, %d pending\n",
		s.Stored.Tasks, s.Stored.Successful, s.Stored.Failed, s.Stored.Lost, s.Stored.Discarded, s.Stored.Pending)
	fmt.Fprintf(out, "conflicts: %d times the window key with another body, %d times the keys of two tasks\n", s.OtherBody, s.Composition)
	if s.Killed != "" {
		fmt.Fprintf(out, "%s was killed while it held %d tasks\n", s.Killed, s.Held)
	} else {
		fmt.Fprintln(out, "no worker was killed: the chosen worker was never seen holding a task")
	}
	fmt.Fprintf(out, "checked %d times for active keys with two pending tasks\n", s.Checks)
	for _, text := range s.Texts {
		fmt.Fprintf(out, "error: %s\n", text)
	}
	for _, problem := range s.Problems {
		fmt.Fprintf(out, "does not add up: %s\n", problem)
	}
}

func (s summary) writeJSON(out io.Writer) error {
	return json.NewEncoder(out).Encode(s)
}
