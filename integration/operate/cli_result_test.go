package operate_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
)

func TestE11_CommandResults(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s, dir := cliWithDatabase(t, CLIBinary(t)), t.TempDir()
	quoted := func(size int) string { return `"` + strings.Repeat("a", size) + `"` }
	cases := []struct{ name, output, status, result, id string }{
		{name: "utf8", output: "\ufeff[12]\r\n", status: "SUCCESSFUL", result: "[12]"},
		{name: "utf16", output: windowsText(quoted(600_000)), status: "SUCCESSFUL", result: quoted(600_000)},
		{name: "empty", output: "\ufeff\n", status: "SUCCESSFUL", result: "null"},
		{name: "log", output: strings.Repeat("12 files copied\n", 600_000), status: "SUCCESSFUL", result: "null"},
		{name: "large", output: quoted(1_100_000), status: "DISCARDED", result: "null"},
		{name: "huge", output: quoted(9 << 20), status: "DISCARDED", result: "null"},
		{name: "nul", output: `"\u0000"`, status: "DISCARDED", result: "null"},
		{name: "latin1", output: "\"\xe9\"", status: "DISCARDED", result: "null"},
	}
	for i, c := range cases {
		NoError(t, os.WriteFile(filepath.Join(dir, c.name), []byte(c.output), 0o600))
		cases[i].id = createdID(t, s, c.name)
	}
	WantInOutput(t, s.Run(t, "", "work", "--drain", "--result", "--json", "--exec", "cat '"+dir+"'/$PGQUEUE_TASK_NAME"),
		`"completed":4,"failed":0,"discarded":4`)
	for _, c := range cases {
		got := task(t, s, c.id)
		if got.Status != c.status || string(got.Result) != c.result || got.Attempt != 1 {
			t.Errorf("%s: %s in attempt %d with the result %.20s, want %s with %.20s", c.name, got.Status, got.Attempt, got.Result, c.status, c.result)
		} else if c.status == "DISCARDED" {
			WantInOutput(t, *got.Attempts[0].Error, "its result cannot be stored")
		}
	}
}

func TestCLI_JSONArgumentsWithByteOrderMark(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := cliWithDatabase(t, CLIBinary(t))
	id := createdID(t, s, "t", "--payload", "\ufeff{\"a\":1}")
	s.Run(t, "", "edit", "--status", "READY", "--payload-contains", "\ufeff{\"a\":1}", "--merge", "\ufeff{\"b\":2}", "--yes")
	if got := string(task(t, s, id).Payload); got != `{"a":1,"b":2}` {
		t.Errorf("the payload is %s", got)
	}
}
