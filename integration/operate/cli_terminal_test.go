package integration_test

import (
	"fmt"
	"io"
	osexec "os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/creack/pty"
	"github.com/mattn/go-runewidth"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// onTerminal runs a command on an 80-column pseudo-terminal and returns the output. If answer is not empty, onTerminal types it at the
// confirmation prompt.
func (s cliEnv) onTerminal(t *testing.T, answer string, args ...string) string {
	t.Helper()
	cmd := osexec.CommandContext(t.Context(), s.bin, args...)
	cmd.Env = s.env
	terminal, err := pty.StartWithSize(cmd, &pty.Winsize{Rows: 24, Cols: 80})
	if err != nil {
		t.Fatal(err)
	}
	defer terminal.Close()
	var screen syncBuffer
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_, _ = io.Copy(&screen, terminal) // on Linux, reading the pty fails when the command exits
	}()
	if answer != "" {
		screen.await(t, "[y/N] ", 1)
		if _, err := io.WriteString(terminal, answer); err != nil {
			t.Fatal(err)
		}
	}
	<-ended
	if err := cmd.Wait(); err != nil && cmd.ProcessState.ExitCode() != 1 {
		t.Errorf("%v: %v\n%s", args, err, &screen)
	}
	return erasedProgressBar.ReplaceAllString(strings.ReplaceAll(screen.String(), "\r\n", "\n"), "")
}

// erasedProgressBar matches a progress bar that a slow command drew and then erased.
var erasedProgressBar = regexp.MustCompile(`.*\x1b\[2K\r`)

// cliTerminal tests the CLI on a terminal: it asks for confirmation, its tables fit the terminal's width, and a task's text cannot inject
// control sequences.
func cliTerminal(t *testing.T, bin string) {
	slow.Long(t)
	s, e := newCLIEnv(t, bin)
	long := strings.Repeat("漢字-long-", 15)
	key := "\u202ekey:" + long
	for range 2 {
		e.add(t, gen.EnqueueParams{TaskName: long, Queue: ptr("keyed"), ResourceKeys: []string{key}})
	}
	e.claimMany(t, e.pool, e.lease(t, time.Minute), 2, "keyed")
	for _, name := range []string{long, "short"} {
		for i, payload := range []string{`"\u001b[2J\u0007"`, `"` + "\u009b2J\u202e\u007f" + long + `"`} {
			id := e.create(t, request{TaskName: name, Queue: &long, ActiveKey: ptr(fmt.Sprint("\u202ekey", i)), Payload: []byte(payload), Namespace: &e.ns})
			e.lastAttempt(t, id)
			task := e.claim(t, e.pool, e.lease(t, time.Minute), id, long)
			exec(t, e.pool, "select pgqueue.fail($1::uuid, $2::integer, $3::text)", id.String(), task.LeaseNumber, "red \x1b[31m\u009b2J \x07"+long)
		}
	}
	for _, args := range []string{"tasks", "stats", "workers", "windows", "scopes", "retry --all --dry-run", "discard --name short --dry-run"} {
		screen := s.onTerminal(t, "", strings.Fields(args)...)
		for line := range strings.Lines(screen) {
			if width := runewidth.StringWidth(strings.TrimSuffix(line, "\n")); width > 80 {
				t.Errorf("%s has a line of %d columns: %q", args, width, line)
			}
		}
		wantHarmless(t, args, screen)
	}
	wantHarmless(t, "scopes KEY", s.onTerminal(t, "", "scopes", key))
	var id string
	for line := range strings.Lines(s.run(t, "", "tasks", "--json")) {
		var task struct{ ID string }
		decode(t, line, &task)
		id = task.ID
		wantHarmless(t, "task", s.onTerminal(t, "", "task", id[28:]))
	}

	s.run(t, "", "pause", long)
	if screen := s.onTerminal(t, "", "stats"); !strings.Contains(screen, "(paused)\n") || !strings.Contains(screen, "FAILED") || strings.Contains(screen, "LOST") {
		t.Errorf("the terminal has no word of the pause, or a column of zeros:\n%s", screen)
	}
	if out := s.run(t, "", "stats"); !strings.Contains(out, "LOST") || !strings.Contains(out, long) {
		t.Errorf("a program does not get all:\n%s", out)
	}
	screen := s.onTerminal(t, "", "tasks", "--limit", "1")
	_, task, _ := strings.Cut(screen, "DETAILS\n")
	if !strings.Contains(strings.Join(strings.Fields(task), ""), `red\u009b2J`+long) {
		t.Errorf("the terminal has not all of the error:\n%s", screen)
	}
	if out := s.run(t, "", "task", strings.Fields(task)[0]); !strings.Contains(out, "\ntask          short\n") {
		t.Errorf("task with the short id prints\n%s", out)
	}

	if screen := s.onTerminal(t, "n\n", "retry", "--all"); !strings.HasSuffix(screen, "Retry 4 tasks? [y/N] n\npgqueue: nothing was done\n") {
		t.Errorf("after a no the terminal has\n%s", screen)
	}
	if failed := s.count(t, "failed"); failed != 4 {
		t.Errorf("after a no %v tasks are FAILED", failed)
	}
	if screen := s.onTerminal(t, "y\n", "retry", "--status", string(pgqueue.Failed)); !strings.HasSuffix(screen, "[y/N] y\n4 RETRIED\n") {
		t.Errorf("after a yes the terminal has\n%s", screen)
	}
	wantTaskPageFits(t, s, e)
}

// wantTaskPageFits checks that long step names and errors are wrapped.
func wantTaskPageFits(t *testing.T, s cliEnv, e *env) {
	t.Helper()
	words := strings.Repeat("several words ", 12)
	id := e.add(t, gen.EnqueueParams{Queue: ptr("wordy")})
	task := e.claim(t, e.pool, e.lease(t, time.Minute), id, "wordy")
	for _, call := range []string{"await_signal($1::uuid, $2::integer, $3::text, '1 hour', ", "fail($1::uuid, $2::integer, $3::text, "} {
		exec(t, e.pool, "select pgqueue."+call+"namespace => $4::text)", id.String(), task.LeaseNumber, words, e.ns)
	}
	screen := s.onTerminal(t, "", "task", id.String())
	for line := range strings.Lines(screen) {
		if strings.Contains(line, "words") && runewidth.StringWidth(strings.TrimSuffix(line, "\n")) > 80 {
			t.Errorf("task has a line of more than 80 columns: %q", line)
		}
	}
	if n := strings.Count(screen, "several"); n < 24 {
		t.Errorf("the step or the error is incomplete:\n%s", screen)
	}
}

func wantHarmless(t *testing.T, command, screen string) {
	t.Helper()
	if i := strings.IndexAny(screen, "\x1b\x07\x7f\u009b\u202e"); i >= 0 {
		t.Errorf("%s writes %q to the terminal", command, screen[i:min(i+20, len(screen))])
	}
}
