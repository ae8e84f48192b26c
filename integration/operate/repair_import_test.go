package operate_test

import (
	"fmt"
	"io"
	osexec "os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// importEnv repairs tasks of the type "send" with the real command, in a namespace of its own.
type importEnv struct {
	*Env

	t   *testing.T
	cli CLIEnv
}

func newImportEnv(t *testing.T, cli CLIEnv, e *Env, declaration string) importEnv {
	t.Helper()
	q := importEnv{e.NewNamespace(), t, cli}
	if declaration != "" {
		Exec(t, q.Pool, "select pgqueue.declare_task('send', namespace => $1::text, "+declaration+")", q.NS)
	}
	t.Cleanup(func() { q.CheckNamespace(t) })
	return q
}

func (q importEnv) run(stdin, command string) string {
	q.t.Helper()
	return q.cli.Run(q.t, stdin, append(strings.Fields(command), "--namespace", q.NS)...)
}

// says runs a command, and checks its exit code and that its stderr has the message.
func (q importEnv) says(code int, message, stdin, command string) string {
	q.t.Helper()
	return q.cli.Fails(q.t, code, stdin, message, append(strings.Fields(command), "--namespace", q.NS)...)
}

// send enqueues a version of one document. members are further fields of the item.
func (q importEnv) send(version int, members string) gen.TaskView {
	q.t.Helper()
	item := fmt.Sprintf(`[{"task_name": "send", "max_attempts": 1, "payload": {"id": "a:1", "version": %d, "unit": "euro"}%s}]`, version, members)
	return q.Task(q.t, q.EnqueueItems(q.t, item)[0])
}

func (q importEnv) failAll() {
	q.t.Helper()
	for _, task := range q.ClaimAllDue(q.t) {
		q.Fail(q.t, q.Pool, task, gen.TaskStatusFailed)
	}
}

// failVersions leaves a FAILED task for each of the versions 1 to n.
func (q importEnv) failVersions(n int, members string) {
	q.t.Helper()
	for version := range n {
		q.send(version+1, members)
		q.failAll()
	}
}

// wantRuns completes every task that can start, and checks their versions and units.
func (q importEnv) wantRuns(want string) {
	q.t.Helper()
	var ran []string
	for tasks := q.ClaimAllDue(q.t); len(tasks) > 0; tasks = q.ClaimAllDue(q.t) {
		for _, task := range tasks {
			ran = append(ran, Value[string](q.t, q.Pool, "select concat(p ->> 'version', p ->> 'unit') from cast($1::text as jsonb) p", string(task.Payload)))
			q.Complete(q.t, q.Pool, task)
		}
	}
	if got := strings.Join(ran, " "); got != want {
		q.t.Errorf("%q ran, want %q", got, want)
	}
}

func corrected(lines string) string {
	return strings.ReplaceAll(lines, `"unit":"euro"`, `"unit":"EUR"`)
}

// fromSchema38 removes what schema 38 did not export.
func fromSchema38(lines string) string {
	return regexp.MustCompile(`"origin":\{[^}]*\},`).ReplaceAllString(lines, "")
}

const (
	importLines  = "enqueue --ndjson -"
	replaceLines = "enqueue --ndjson - --replace-originals"
	days         = ", window_length => '3 days'"
	latestType   = "active_key_template => 'doc:{$.id}', on_duplicate => 'LATEST'"
	latestItem   = `, "active_key": "doc", "on_duplicate": "LATEST"`
)

// importers are the ways to enqueue a file.
var importers = map[string]func(q importEnv, lines string){
	"import":  func(q importEnv, lines string) { q.run(lines, importLines) },
	"replace": func(q importEnv, lines string) { q.run(lines, replaceLines) },
	"enqueue_many": func(q importEnv, lines string) {
		items := "[" + strings.ReplaceAll(strings.TrimSpace(lines), "\n", ",") + "]"
		Exec(q.t, q.Pool, "select pgqueue.enqueue_many($1::text::jsonb, namespace => $2::text)", items, q.NS)
	},
}

func TestQ51_CorrectedExportRunsOnce(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	cli, e := NewCLIEnv(t, CLIBinary(t))
	for name, key := range map[string]struct {
		declaration, members string
		window               bool // whether the producer's request stays a duplicate
	}{
		"explicit active":  {"", `, "active_key": "k"`, false},
		"required active":  {"active_key_required => true", `, "active_key": "k"`, false},
		"derived":          {"", `, "unique": true`, false},
		"whole payload":    {"active_key_selector => '$'", "", false},
		"active selector":  {"active_key_selector => '$.unit'", "", false},
		"active template":  {"active_key_template => '{$.id}:{$.unit}'", "", false},
		"required window":  {"window_key_required => true" + days, `, "window_key": "w"`, true},
		"window selector":  {"window_key_selector => '$.id'" + days, "", true},
		"window template":  {"window_key_template => '{$.id}:{$.version}'" + days, "", true},
		"window key only":  {"window_key_template => '{$.id}', window_key_only => true" + days, "", true},
		"corrected window": {"window_key_template => '{$.id}:{$.unit}'" + days, "", true},
		"both":             {"active_key_selector => '$.unit', window_key_selector => '$.id'" + days, "", true},
		"shared":           {"window_key_selector => '$.id'" + days, "", true},
	} {
		for way, load := range importers {
			t.Run(name+"/"+way, func(t *testing.T) {
				if name != "derived" && name != "both" {
					slow.Long(t)
				}
				q := newImportEnv(t, cli, e, key.declaration)
				if name == "shared" {
					Exec(t, q.Pool, "select pgqueue.share_keys('send', 'mail', $1::text)", q.NS)
				}
				original := q.send(1, key.members).ID
				q.failAll()
				export := "export --status FAILED --with-origin=" + strconv.FormatBool(way == "replace")
				lines := corrected(q.run("", export))
				if way != "replace" {
					q.Discard(t, q.Pool, original)
				}
				load(q, lines)
				importers["import"](q, lines)

				// The corrected task fails too, and is repaired in the same way.
				q.failAll()
				again := strings.ReplaceAll(q.run("", export), `"unit":"EUR"`, `"unit":"GBP"`)
				load(q, again)
				q.wantRuns("1GBP")
				if key.window {
					importers["import"](q, lines+again)
					if q.send(1, key.members).ID != original {
						t.Error("the window no longer answers the producer")
					}
					q.wantRuns("")
				}
			})
		}
	}
}

func TestQ51_ImportRepeatsNoWork(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	cli, e := NewCLIEnv(t, CLIBinary(t))
	const webhook = "window_key_template => '{$.id}', window_key_only => true" + days
	for name, test := range map[string]func(importEnv){
		"pending or successful": func(q importEnv) {
			q.send(1, "")
			lines := corrected(q.run("", "export"))
			q.says(0, "1 line will not run (line 1): another task has the key", lines, importLines)
			q.wantRuns("1euro")
			q.says(0, "1 line will not run", lines, importLines)
			q.says(1, "SUCCESSFUL", lines, replaceLines)
			q.wantRuns("")
		},
		"copied, and then imported": func(q importEnv) {
			q.failVersions(1, "")
			lines := corrected(q.run("", "export"))
			q.run("", "copy --name send --yes")
			q.says(0, "will not run", lines, importLines)
			q.says(1, "DISCARDED", lines, replaceLines)
			q.wantRuns("1euro")
		},
		"imported, and then copied": func(q importEnv) {
			q.failVersions(1, "")
			lines := corrected(q.run("", "export"))
			q.run(lines, importLines)
			q.wantRuns("1EUR")
			q.says(1, "would not run", lines, replaceLines)
			q.run("", "copy --name send --keep-original --yes")
			q.wantRuns("")
		},
		"sent again in a new window": func(q importEnv) {
			q.failVersions(1, "")
			lines := corrected(q.run("", "export"))
			Exec(q.t, q.Pool, "select pgqueue.forget_window('send', 'a:1', $1::text)", q.NS)
			q.send(2, "")
			q.says(0, "will not run", lines, importLines)
			q.wantRuns("2euro")
		},
		"again after the original's window": func(q importEnv) {
			q.failVersions(1, "")
			lines := corrected(q.run("", "export"))
			q.run(lines, importLines)
			Exec(q.t, q.Pool, "select pgqueue.forget_window('send', 'a:1', $1::text)", q.NS)
			q.run(lines, importLines)
			q.wantRuns("1EUR")
		},
		"a file of schema 38": func(q importEnv) {
			q.failVersions(1, "")
			q.says(0, "belongs to a task that was not successful", fromSchema38(q.run("", "export")), importLines)
			WantInOutput(q.t, q.says(1, "nothing was changed", fromSchema38(q.run("", "export")), replaceLines), "no origin")
		},
		"another namespace": func(q importEnv) {
			q.send(1, `, "active_key": "k"`)
			lines := q.run("", "export")
			for _, declaration := range []string{"", webhook} {
				other := newImportEnv(q.t, cli, e, declaration)
				other.says(0, "(line 2)", lines+lines, importLines)
				other.send(2, `, "active_key": "k"`)
				other.wantRuns("1euro")
			}
		},
		"expired": func(q importEnv) {
			q.says(0, "the expiry has passed", `{"task": "other", "expires_at": "2001-01-01T00:00:00Z"}`, importLines)
		},
		"a line that fails keeps its original": func(q importEnv) {
			id := q.send(1, `, "sequence_key": "s"`).ID
			lines := corrected(q.run("", "export"))
			q.says(1, "line 3: uniqueness_required", lines+"\n"+strings.Replace(lines, `"id":"a:1",`, "", 1), replaceLines)
			q.says(1, "line 3: it would not run, because an earlier item has its key; 1 more would not run either: 4",
				"\n"+lines+lines+lines, replaceLines)
			q.says(1, "item 2: it would not run", "["+lines+","+lines+"]", replaceLines)
			WantInOutput(q.t, q.says(1, "nothing was changed", lines+strings.Replace(lines, "EUR", `\u0000`, 1), replaceLines), "line 2")
			q.says(1, "its expiry has passed", strings.Replace(lines, "{", `{"expires_at":"2001-01-01T00:00:00Z",`, 1), replaceLines)
			q.WantStatus(q.t, id, gen.TaskStatusReady)
			q.run(strings.Replace(lines, `"priority":0`, `"priority":"7"`, 1), replaceLines)
			WantInOutput(q.t, q.run("", "export --status READY"), `"priority":7`, `"sequence_key":"s"`)
			q.wantRuns("1EUR")
		},
		"a derived key beside the window": func(q importEnv) {
			q.failVersions(1, `, "on_duplicate": "BY_PAYLOAD"`)
			q.run(q.run("", "export"), importLines)
			WantInOutput(q.t, q.run("", "export --status READY"), `"unique":true`)
		},
	} {
		t.Run(name, func(t *testing.T) { test(newImportEnv(t, cli, e, webhook)) })
	}
}

// Q51: a halted sequence goes on only with all its tasks corrected, and a task that a worker has taken is not replaced.
func TestQ51_OriginalsAreReplacedTogether(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	cli, e := NewCLIEnv(t, CLIBinary(t))
	q := newImportEnv(t, cli, e, "")
	for version := range 3 {
		q.send(version+1, `, "sequence_key": "s"`)
	}
	q.failAll()
	other := q.send(4, "").ID
	if lines := q.run("", "export"); strings.Contains(lines, "origin") {
		t.Errorf("these lines need no origin: %s", lines)
	}
	lines := corrected(q.run("", "export --with-origin"))
	running := q.ClaimAllDue(t)[other]
	q.says(1, "line 4: invalid state: cannot replace task "+other.String()+", it is RUNNING", lines, replaceLines)
	q.Complete(t, q.Pool, running)
	q.wantRuns("")
	lines = lines[:strings.LastIndex(strings.TrimSpace(lines), "\n")+1]
	q.says(1, "would overtake it", strings.Repeat(strings.SplitAfter(lines, "\n")[0], 2), replaceLines)
	q.run(lines, replaceLines+" --reason units")
	WantInOutput(t, q.run("", "audit --json"), `"replace_originals"`, `"units"`)
	q.says(1, "DISCARDED", lines, replaceLines)
	q.Wake(t)
	q.wantRuns("1EUR 2EUR 3EUR")
}

// Q51: a task that needs more than a discard and a new task is left to an edit or a copy.
func TestQ51_LinkedOriginalIsRefused(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	cli, e := NewCLIEnv(t, CLIBinary(t))
	for message, sql := range map[string]string{
		"memberships": `select pgqueue.enqueue_many('[{"task_name": "send"}, {"task_name": "next", "after": [1]}]', namespace => $1)`,
		"signals":     "select pgqueue.send_signal('go', task_id => (pgqueue.enqueue('send', namespace => $1)).task_id, namespace => $1)",
		"a copy already": `select pgqueue.copy_task((pgqueue.enqueue('send', namespace => $1)).task_id, options => '{"task_name": "next"}',
			namespace => $1)`,
		"members": `select pgqueue.enqueue_many('[{"task_name": "next"}, {"task_name": "send", "after": [1]}]', namespace => $1)`,
	} {
		q := newImportEnv(t, cli, e, "")
		Exec(t, q.Pool, sql, q.NS)
		q.says(1, message, q.run("", "export --name send --with-origin"), replaceLines)
		if n := q.CountStatus(t, gen.TaskStatusDiscarded); n != 0 {
			t.Errorf("with %s, %d tasks are discarded", message, n)
		}
	}
}

func TestQ51_DiscardedReplacementDoesNotCount(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	cli, e := NewCLIEnv(t, CLIBinary(t))
	q := newImportEnv(t, cli, e, "")
	id := q.send(1, "").ID.String()
	export := "export --with-origin " + id
	for _, replacements := range []int{1, 2} { // the second replaces the first
		for range replacements {
			q.run(q.run("", "export --with-origin --status READY"), replaceLines)
		}
		newest := Value[string](t, q.Pool, "select id::text from pgqueue.task where namespace = $1 and status = 'READY'", q.NS)
		q.run("", "retry "+id)
		q.says(1, "a copy already", q.run("", export), replaceLines)
		q.run("", "discard "+newest)
	}
	q.run(corrected(q.run("", export)), replaceLines)
	q.wantRuns("1EUR")
}

func TestQ52_NewestPayloadWins(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	cli, e := NewCLIEnv(t, CLIBinary(t))
	repairs := map[string]func(importEnv){
		"copy":      func(q importEnv) { q.run("", `copy --name send --merge {"unit":"EUR"} --yes`) },
		"copy keep": func(q importEnv) { q.run("", `copy --name send --merge {"unit":"EUR"} --yes --keep-original`) },
	}
	for way, load := range importers {
		repairs[way] = func(q importEnv) { load(q, corrected(q.run("", "export --status FAILED"))) }
	}
	for source, key := range map[string]struct{ declaration, members string }{"type": {latestType, ""}, "request": {"", latestItem}} {
		for way, repair := range repairs {
			t.Run(source+"/"+way, func(t *testing.T) {
				q := newImportEnv(t, cli, e, key.declaration)
				q.failVersions(3, key.members)
				q.ArchiveAll(t)
				// The copy of version 1 has the newest ID.
				Exec(t, q.Pool, `select pgqueue.copy_task(f.task_ids[1], discard_original => true, namespace => $1::text)
					from pgqueue.find_tasks(payload_contains => '{"version": 1}', time_limit => '1 minute', namespace => $1::text) f`, q.NS)
				q.failAll()
				repair(q)
				q.wantRuns("3EUR")
			})
		}
		t.Run(source+"/reversed file", func(t *testing.T) {
			q := newImportEnv(t, cli, e, key.declaration)
			q.failVersions(2, key.members)
			lines := strings.SplitAfter(q.run("", "export"), "\n")
			q.says(0, "at least as new", lines[1]+lines[0], importLines)
			q.wantRuns("2euro")
		})
		for way, load := range importers {
			t.Run(source+"/one line as a pattern/"+way, func(t *testing.T) {
				q := newImportEnv(t, cli, e, key.declaration)
				q.failVersions(1, key.members)
				line := q.run("", "export")
				load(q, line+strings.Replace(line, `"version":1`, `"version":2`, 1)+strings.Replace(line, `"version":1`, `"version":3`, 1))
				q.wantRuns("3euro")
			})
		}
		t.Run(source+"/on_duplicate edited", func(t *testing.T) {
			q := newImportEnv(t, cli, e, key.declaration)
			q.failVersions(1, key.members)
			line := strings.Replace(q.run("", "export"), `,"on_duplicate":"REUSE",`, ",", 1)
			q.send(2, key.members)
			q.run(strings.Replace(line, `"task_name"`, `"on_duplicate":"LATEST","task_name"`, 1), importLines)
			q.wantRuns("1euro")
		})
		t.Run(source+"/expired line", func(t *testing.T) {
			q := newImportEnv(t, cli, e, key.declaration)
			q.failVersions(2, key.members)
			lines := strings.SplitAfter(q.run("", "export"), "\n")
			q.run(lines[0], importLines)
			expired := strings.Replace(lines[1], "{", `{"expires_at":"2001-01-01T00:00:00Z",`, 1)
			WantInOutput(t, q.says(0, "the expiry has passed", expired, importLines), "REUSED")
			q.wantRuns("1euro")
		})
		t.Run(source+"/second copy while the first runs", func(t *testing.T) {
			q := newImportEnv(t, cli, e, key.declaration)
			original := q.send(1, key.members).ID.String()
			q.failAll()
			q.run("", `copy --merge {"unit":"EUR"} `+original)
			running := q.ClaimAllDue(t)
			q.run("", `copy --merge {"unit":"GBP"} `+original)
			q.wantRuns("")
			for _, task := range running {
				q.Complete(t, q.Pool, task)
			}
			q.wantRuns("1GBP")
		})
		t.Run(source+"/replaced since the export", func(t *testing.T) {
			q := newImportEnv(t, cli, e, key.declaration)
			q.send(1, key.members)
			running := q.ClaimAllDue(t)
			q.send(2, key.members)
			lines := corrected(q.run("", "export --status READY"))
			WantInOutput(t, q.run(lines, importLines), "REPLACED")
			q.send(3, key.members)
			q.says(0, "at least as new", lines, importLines)
			q.says(0, "at least as new", lines, replaceLines)
			for _, task := range running {
				q.Complete(t, q.Pool, task)
			}
			q.wantRuns("3euro")
		})
	}
	for name, format := range map[string]func(string) string{"origin": strings.TrimSpace, "schema 38": fromSchema38} {
		for want, producer := range map[string]bool{"3euro": false, "9euro": true} {
			t.Run(fmt.Sprint("a file with ", name, ", producer ", producer), func(t *testing.T) {
				q := newImportEnv(t, cli, e, latestType)
				q.failVersions(3, "")
				lines := strings.SplitAfter(format(q.run("", "export")), "\n")
				q.importAround(lines[0]+lines[1], lines[2], func() {
					if producer {
						q.send(9, "")
					}
				})
				q.wantRuns(want)
			})
		}
	}
}

// importAround imports the lines first and last with one command, and calls between once the first have been enqueued.
func (q importEnv) importAround(first, last string, between func()) {
	q.t.Helper()
	var out SyncBuffer
	cmd := osexec.CommandContext(q.t.Context(), q.cli.Bin, append(strings.Fields(importLines), "--namespace", q.NS)...)
	cmd.Env, cmd.Stdout = q.cli.Environ, &out
	in, err := cmd.StdinPipe()
	NoError(q.t, err)
	NoError(q.t, cmd.Start())
	NoError(q.t, ErrorOf(io.WriteString(in, first)))
	out.Await(q.t, "\n", strings.Count(first, "\n"))
	between()
	NoError(q.t, ErrorOf(io.WriteString(in, last)))
	NoError(q.t, in.Close())
	NoError(q.t, cmd.Wait())
}

func TestQ53_OutdatedPayloadIsReported(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	cli, e := NewCLIEnv(t, CLIBinary(t))
	const outdated, all = "1 LATEST task is outdated", " --skip-duplicates=false"
	for name, test := range map[string]func(importEnv){
		"a newer task has succeeded": func(q importEnv) {
			q.failVersions(1, latestItem)
			lines := q.run("", "export")
			q.send(2, latestItem)
			q.wantRuns("2euro")
			for range 2 {
				for _, command := range []string{"retry", "copy", "edit --retry --merge {}"} {
					q.says(0, outdated, "", command+" --status FAILED --dry-run"+all)
				}
				q.ArchiveAll(q.t)
			}
			q.says(0, outdated, lines, importLines)
		},
		"several are retried": func(q importEnv) {
			q.failVersions(2, latestItem)
			q.says(0, outdated, "", "retry --name send --yes"+all)
		},
		"schema 38 stored the tasks, and they are kept": func(q importEnv) {
			q.failVersions(2, latestItem)
			Exec(q.t, q.Pool, "update pgqueue.task set requested_at = null where namespace = $1::text", q.NS)
			WantInOutput(q.t, q.run("", "copy --name send --keep-original --yes"+all), "this newer payload will not run")
			q.wantRuns("1euro")
		},
		"schema 38 stored the tasks": func(q importEnv) {
			q.failVersions(2, latestItem)
			Exec(q.t, q.Pool, "update pgqueue.task set requested_at = null where namespace = $1::text", q.NS)
			q.says(0, "(line 2): the key was taken earlier in the import", q.run("", "export"), importLines)
			q.wantRuns("1euro")
			q.says(1, "on_duplicate", "", "copy --name send --merge {} --yes"+all)
			q.run("", `copy --status FAILED --set-options {"on_duplicate":"LATEST"} --yes`+all)
			q.wantRuns("2euro")
		},
	} {
		t.Run(name, func(t *testing.T) { test(newImportEnv(t, cli, e, "")) })
	}
}
