package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// filterFlags say which tasks a command is about.
type filterFlags struct {
	statuses               statuses
	name, queue, activeKey filled
	lastError, payload     filled
	since, before          moment
	limit                  int
}

func (a *app) addFilter(cmd *cobra.Command, f *filterFlags) {
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.Var(&f.statuses, "status", "only tasks in these states, such as FAILED,LOST")
	flags.Var(&f.name, "name", "only tasks of this type")
	flags.Var(&f.queue, "queue", "only tasks in this queue")
	flags.Var(&f.activeKey, "active-key", "only tasks that were enqueued with this active key")
	flags.Var(&f.lastError, "error", "only tasks with this last error, as printed by pgqueue errors")
	flags.Var(&f.payload, "payload", "only tasks whose payload contains this `text`")
	flags.Var(&f.since, "since", "only tasks created since this age (2h, 7d) or time (2030-01-31T09:00:00Z)")
	flags.Var(&f.before, "before", "only tasks created before this age or time")
	flags.IntVar(&f.limit, "limit", f.limit, "maximum `number` of tasks, newest first; 0 for all")
	complete(cmd, "status", func(*cobra.Command) []string { return texts(allStatuses) })
	complete(cmd, "queue", a.queueNames)
}

// flagsOnly is for commands that take a filter, so that a name or an id beside it is no riddle.
func flagsOnly(cmd *cobra.Command, args []string) error {
	if len(args) > 0 {
		return usagef("%s takes flags only, got argument %q", cmd.CommandPath(), args[0])
	}
	return nil
}

// given tells whether the flags leave out any task for what it is.
func (f *filterFlags) given() bool {
	return len(f.statuses) > 0 || f.name+f.queue+f.activeKey+f.lastError+f.payload != "" || f.since != moment{} || f.before != moment{}
}

var errNegativeLimit = usagef("--limit must not be negative")

const serverClock = "select pg_catalog.clock_timestamp()" //sql:connection

// taskFilter is what the flags say. An age counts from the server's clock, which may differ from this machine's.
func (a *app) taskFilter(ctx context.Context, f *filterFlags) (pgqueue.TaskFilter, error) {
	now := time.Time{}
	if f.since.age+f.before.age > 0 {
		if err := a.pool.QueryRow(ctx, serverClock).Scan(&now); err != nil {
			return pgqueue.TaskFilter{}, err
		}
	}
	return pgqueue.TaskFilter{
		Statuses: f.statuses, TaskName: string(f.name), Queue: string(f.queue), ActiveKey: string(f.activeKey),
		Error: string(f.lastError), Payload: string(f.payload),
		CreatedFrom: f.since.from(now), CreatedBefore: f.before.from(now),
	}, nil
}

var allStatuses = []pgqueue.TaskStatus{
	pgqueue.Ready, pgqueue.Running, pgqueue.Successful, pgqueue.Failed, pgqueue.Lost, pgqueue.Discarded,
}

func texts[T ~string](values []T) []string {
	made := make([]string, len(values))
	for i, v := range values {
		made[i] = string(v)
	}
	return made
}

// statuses is a flag that may be given again, and takes a list.
type statuses []pgqueue.TaskStatus

func (s *statuses) String() string { return strings.Join(texts(*s), ",") }
func (s *statuses) Type() string   { return "state" }

func (s *statuses) Set(text string) error {
	for name := range strings.SplitSeq(text, ",") {
		status := pgqueue.TaskStatus(strings.ToUpper(strings.TrimSpace(name)))
		if !slices.Contains(allStatuses, status) {
			return fmt.Errorf("unknown state %q, expected one of %s", name, strings.Join(texts(allStatuses), ", "))
		}
		*s = append(*s, status)
	}
	return nil
}

// filled is a flag whose value must not be empty: a script's unset variable would otherwise mean all tasks.
type filled string

func (f *filled) String() string { return string(*f) }
func (f *filled) Type() string   { return "text" }

func (f *filled) Set(text string) error {
	switch {
	case text == "":
		return errors.New("it is empty")
	case !utf8.ValidString(text):
		return errors.New("it is not valid UTF-8")
	}
	*f = filled(text)
	return nil
}

// moment is a flag for a time, or for how long ago it was.
type moment struct {
	age time.Duration
	at  time.Time
}

// from is the time itself, counted from now on where it is an age.
func (m *moment) from(now time.Time) time.Time {
	if m.age > 0 {
		return now.Add(-m.age)
	}
	return m.at
}

func (m *moment) Type() string { return "time" }

func (m *moment) String() string {
	switch {
	case m.age > 0:
		return m.age.String()
	case !m.at.IsZero():
		return m.at.Format(time.RFC3339Nano)
	}
	return ""
}

func (m *moment) Set(text string) error {
	if at, err := time.Parse(time.RFC3339Nano, text); err == nil {
		*m = moment{at: at}
		return nil
	}
	age, err := parseDuration(text)
	if err != nil || age <= 0 {
		return errors.New("it must be an age such as 30m, 2h or 7d, or a time with its zone such as 2030-01-31T09:00:00Z")
	}
	*m = moment{age: age}
	return nil
}
