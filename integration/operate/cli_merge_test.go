package operate_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// Q37: the country of 40 addresses is wrong, and only the oldest has a floor.
func cliAddress(t *testing.T, bin string) {
	slow.Long(t)
	s, e := NewCLIEnv(t, bin)
	Exec(t, e.Pool, `select pgqueue.enqueue('label', jsonb_strip_nulls(jsonb_build_object(
			'order', 9007199254740993, 'note', repeat('x', 90),
			'address', jsonb_build_object('street', n || ' High St', 'country', 'UK', 'floor', nullif(n = 1, false)))), max_attempts => 1)
		from generate_series(1, 40) n`)
	Exec(t, e.Pool, "select pgqueue.fail(id, lease_number, 'unknown country') from pgqueue.claim(pgqueue.open_lease('w'), max_tasks => 40)")
	const fix = `{"address": {"country": "GB"}}`
	for _, command := range []string{"edit", "copy"} {
		WantInOutput(t, onNarrowTerminal(t, s, command, "--name", "label", "--patch", fix, "--dry-run"),
			`"country": "UK"`, `"country": "GB"`, "40 payloads will lose members: address.street (40), address.floor (1)")
	}
	if screen := s.OnTerminal(t, "y\n", "edit", "--name", "label", "--merge", fix, "--retry"); strings.Contains(screen, "lose") {
		t.Errorf("the merge prints:\n%s", screen)
	}
	if n := Value[int](t, e.Pool, `select count(distinct payload #> '{address,street}') from pgqueue.task_view
		where status = 'READY' and payload @> '{"order": 9007199254740993, "address": {"country": "GB"}}'`); n != 40 {
		t.Errorf("%d tasks were corrected", n)
	}
	prints(t, s, 2, "edit --all --merge {} --patch {}", "", "cannot be combined")

	role := e.Role(t, "reader")
	e.Grant(t, gen.RoleKindReader, role)
	reader := CLIWithURL(bin, e.DB.URL(), "PGOPTIONS=-c role="+role)
	for _, command := range []string{`edit --merge {"a":1}`, `copy --merge {"a":1}`, "change --set-priority 1", "run-now"} {
		WantInOutput(t, reader.Run(t, "", strings.Fields(command+" --status READY --dry-run")...), "40 tasks to")
	}
	reader.Fails(t, 1, "", "edit_task", "edit", "--merge", "{}", "--status", "READY", "--yes")
}

// Q37: a merge reports a scalar that it replaces. The result is still that of the RFC. Q40: a patch that is no object is refused.
func cliMergeLosses(t *testing.T, bin string) {
	slow.Long(t)
	s, e := NewCLIEnv(t, bin)
	const fix = `{"to":{"country":"GB"}}`
	s.Fails(t, 2, "", "--merge must be a JSON object", "edit", "--all", "--yes", "--merge", `[{"op":"remove","path":"/note"}]`)
	s.Fails(t, 2, "", "--merge must be a JSON object", "copy", "--all", "--yes", "--join-groups", "--merge", `"{}"`)
	for i, c := range []struct{ payload, merge, want string }{
		{`{"to":"Mill Lane"}`, fix, "1 payload will lose members: to"},
		{`"Mill Lane"`, fix, "1 payload will lose members: (the whole value)"},
		{`["Mill Lane"]`, fix, "1 payload will lose members: [0:]"},
	} {
		for _, command := range []string{"edit", "copy"} {
			for j, byID := range []bool{true, false} {
				name := fmt.Sprintf("%s_%d_%d", command, i, j)
				id := Value[string](t, e.Pool, "select task_id::text from pgqueue.enqueue($1, $2::text::jsonb)", name, c.payload)
				args := []string{command, "--merge", c.merge, "--status", "READY", "--name", name}
				if byID {
					args = append(args[:3], id)
					WantInOutput(t, onNarrowTerminal(t, s, append(args, "--dry-run")...), c.want)
				}
				for _, flags := range []string{"--dry-run --json", "--yes"} {
					p := s.Start(t, "", append(args, strings.Fields(flags)...)...)
					warns := byID || flags != "--yes" // a script with a filter reads no payloads
					if code := p.Wait(t); code != 0 || strings.Contains(p.Stderr.String(), "warning: "+c.want) != warns {
						t.Errorf("%s %s: exit code %d and %s", args, flags, code, &p.Stderr)
					}
				}
				const merged = "select payload = $2::text::jsonb from pgqueue.task_view where name = $1 and status = 'READY'"
				if !Value[bool](t, e.Pool, merged, name, c.merge) {
					t.Errorf("%s has not replaced the payload", args)
				}
			}
		}
	}
	// PostgreSQL can merge into a payload that is too deep for Go to compare.
	id := Value[string](t, e.Pool, "select task_id::text from pgqueue.enqueue('deep')")
	Exec(t, e.Pool, "update pgqueue.task_live set payload = $1::text::jsonb where name = 'deep'", deepJSON(10002))
	prints(t, s, 0, `edit --merge {"b":1} `+id, "EDITED "+id+"\n", "warning: could not check")
}

// Q14: the newest exported payload wins, but not over one that was pending.
func cliImportLatest(t *testing.T, bin string) {
	s, e := NewCLIEnv(t, bin)
	Exec(t, e.Pool, "select pgqueue.declare_task('index', active_key_required => true, on_duplicate => 'LATEST')")
	request := func(payload string) string {
		return createdID(t, s, "index", "--active-key", "doc", "--payload", payload)
	}
	s.Run(t, "", "discard", request(`"\u009b\u202e"`))
	s.Run(t, "", "discard", request("2"))
	exported := s.Run(t, "", "export")
	WantInOutput(t, exported, `"\u009b\u202e"`)
	request("3")
	for _, want := range []string{"3", "2"} {
		s.Run(t, exported, "enqueue", "--ndjson", "-")
		got := Value[string](t, e.Pool, "select string_agg(payload::text, ' ') from pgqueue.task_view where status = 'READY'")
		if got != want {
			t.Errorf("after the import %s is pending, want %s", got, want)
		}
		s.Run(t, "", "discard", "--all", "--yes")
	}
}
