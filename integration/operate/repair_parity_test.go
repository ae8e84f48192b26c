package operate_test

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// parityAxes has the settings of the type "send". A history takes one of each list.
var parityAxes = [][]string{
	{
		"", "active_key_template => 'doc:{$.id}:{$.customer}'", "active_key_selector => '$'", latestType,
		"window_key_template => '{$.id}', window_key_only => true" + days,
	},
	{"", "sequence_key => 'all'", "sequence_key => 'customer:{$.customer}'"},
	{"", "fairness_key => 'tenant:{$.customer}'"},
	{"", `resource_keys => '{"llm:{$.customer}"}', resource_costs => '{"llm:{$.customer}": "{$.tokens}"}'`},
	{"", "on_failure => 'undo'", "on_failure => 'undo', on_failure_discarded => true"},
}

// parityHistory corrects one task in several rounds. Two of them with the same seed differ only in correct.
type parityHistory struct {
	importEnv

	random  *rand.Rand
	correct func(q importEnv, id uuid.UUID, from, to string)
	undoing []gen.ClaimedTask // the failure tasks that are running
	log     []string
}

func correctByCopy(q importEnv, id uuid.UUID, _, to string) {
	Exec(q.t, q.Pool, "select pgqueue.copy_task($2, merge_patch => $3::text::jsonb, discard_original => true, namespace => $1::text)",
		q.NS, id, "{"+to+"}")
}

func correctByExport(q importEnv, id uuid.UUID, from, to string) {
	a, b := strings.Split(from, ","), strings.Split(to, ",")
	q.run(strings.NewReplacer(a[0], b[0], a[1], b[1]).Replace(q.run("", "export --with-origin "+id.String())), replaceLines)
}

// correctInSQL is correctByExport without the cost of two processes.
func correctInSQL(q importEnv, id uuid.UUID, _, to string) {
	Exec(q.t, q.Pool, `select pgqueue.replace_originals((
		select jsonb_agg(jsonb_set(request, '{payload}', request -> 'payload' || $3::text::jsonb))
		from pgqueue.export_tasks(array[$2::uuid], $1::text, true, 'all')), $1::text)`, q.NS, id, "{"+to+"}")
}

// Q41, Q51: a task that a copy corrects, and one that an export and --replace-originals correct, end in the same state.
func TestQ51_ReplacementEqualsCopy(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	cli, e := NewCLIEnv(t, CLIBinary(t))
	for stream := range slow.Size(4, 120) {
		t.Run(fmt.Sprint(stream), func(t *testing.T) {
			copied := parityHistory{random: slow.Rand(t, stream), correct: correctByCopy}
			replaced := parityHistory{random: slow.Rand(t, stream), correct: correctInSQL}
			if stream%4 == 0 {
				replaced.correct = correctByExport
			}
			want, got := copied.run(t, cli, e), replaced.run(t, cli, e)
			if got != want {
				t.Errorf("with %s, replacements and copies differ:\n%s", copied.log[0], Difference(got, want))
			}
		})
	}
}

func (h *parityHistory) run(t *testing.T, cli CLIEnv, e *Env) string {
	t.Helper()
	declaration := "max_attempts => 1"
	for _, axis := range parityAxes {
		if setting := axis[h.random.IntN(len(axis))]; setting != "" {
			declaration += ", " + setting
		}
	}
	h.importEnv, h.log = newImportEnv(t, cli, e, ""), []string{declaration}
	Exec(t, h.Pool, `select pgqueue.declare_task('undo', namespace => $1::text), pgqueue.declare_task('send', namespace => $1::text, `+
		declaration+")", h.NS)
	const item = `{"task_name": "send", "payload": {"id": %d, "customer": %d, "tokens": 9000}}`
	// The other tasks are not due, so they only take part in sequences.
	later := strings.Replace(item, "{", `{"delay": "1 day", `, 1)
	id := h.EnqueueItems(t, fmt.Sprintf("["+item+","+later+","+later+"]", 1, 24, 2, 24, 3, 42))[0]
	members := `"customer":24,"tokens":9000`
	for round := range 3 {
		h.end(id)
		correction := fmt.Sprintf(`"customer":%d,"tokens":%d`, []int{24, 24, 42, 7}[h.random.IntN(4)], round+10)
		h.correct(h.importEnv, id, members, correction)
		members = correction
		id = Value[uuid.UUID](t, h.Pool, `select id from pgqueue.task_view
			where namespace = $1::text and name = 'send' and (payload ->> 'tokens')::integer = $2`, h.NS, round+10)
		h.record()
		for _, task := range append(h.undoing, h.claimType("undo")...) {
			h.Complete(t, h.Pool, task)
		}
		h.undoing = nil
		h.Wake(t)
		h.record()
	}
	return strings.Join(h.log, "\n")
}

func (q importEnv) claimType(name string) []gen.ClaimedTask {
	lease := Value[uuid.UUID](q.t, q.Pool, "select pgqueue.open_lease('w', '1 hour', task_names => array[$2::text], namespace => $1::text)",
		q.NS, name)
	return q.ClaimMany(q.t, q.Pool, lease, 10)
}

// end gives the task a random status, if it can start.
func (h *parityHistory) end(id uuid.UUID) {
	how := []string{"ready", "failed", "failed", "lost", "discarded", "cancelled", "handed back"}[h.random.IntN(7)]
	h.log = append(h.log, "the task is "+how)
	if how == "cancelled" {
		h.Cancel(h.t, id)
	} else if how != "ready" {
		for _, task := range h.claimType("send") {
			switch how {
			case "failed":
				h.Fail(h.t, h.Pool, task, gen.TaskStatusFailed)
			case "lost":
				h.ExpireLeases(h.t)
				h.Reap(h.t, h.Pool)
			case "discarded":
				h.DiscardByHandler(h.t, task)
			default:
				Exec(h.t, h.Pool, "select pgqueue.snooze($2, $3, '0', namespace => $1::text)", h.NS, task.ID, task.LeaseNumber)
			}
		}
	}
	if h.random.IntN(2) == 0 {
		h.undoing = h.claimType("undo")
	}
	if h.random.IntN(3) == 0 {
		h.ArchiveAll(h.t)
	}
}

var anyID = regexp.MustCompile(`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`)

// record logs every task, with its name and tokens in place of its ID.
func (h *parityHistory) record() {
	const tasks = `select string_agg(concat_ws(' ', t.id, t.payload, t.status, 'active', t.active_key, t.lock_key is not null,
			'keys', t.fairness_key, t.resource_keys, t.policy, 'sequence', t.sequence_key, e.position, e.has_turn, e.halts,
			'waits', t.waits_for, t.also_waits_for, 'replaced by', t.replaced_by, 'failure task', t.failure_task_id,
			'copies', array(select c.copy_id from pgqueue.task_copy c where c.namespace = $1::text and c.original_id = t.id)),
			E'\n' order by t.name, t.payload::text)
		from (select * from pgqueue.task where namespace = $1::text) t
		left join (select *, rank() over (partition by key order by number) as position from pgqueue.sequence_entry
			where namespace = $1::text) e on e.task_id = t.id`
	text := Value[string](h.t, h.Pool, tasks, h.NS)
	names := Value[map[string]string](h.t, h.Pool, `select jsonb_object_agg(id, concat(name, payload ->> 'id', '/', payload ->> 'tokens'))
		from pgqueue.task where namespace = $1::text`, h.NS)
	h.log = append(h.log, anyID.ReplaceAllStringFunc(text, func(id string) string { return names[id] }), "")
}

func TestQ51_ReplaceOriginals(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	cli, e := NewCLIEnv(t, CLIBinary(t))
	const export, inOrder = "export --with-origin", `, "sequence_key": "s"`
	sendThree := func(q importEnv) []string {
		for version := range 3 {
			q.send(version+1, inOrder)
		}
		return strings.SplitAfter(corrected(q.run("", export)), "\n")
	}
	failWithUndo := func(q importEnv) {
		Exec(q.t, q.Pool, `select pgqueue.declare_task('undo', max_attempts => 1, namespace => $1::text),
			pgqueue.declare_task('send', on_failure => 'undo', namespace => $1::text)`, q.NS)
		q.failVersions(1, "")
	}
	for name, test := range map[string]func(importEnv){
		"cancelled after the export": func(q importEnv) {
			id := q.send(1, "").ID
			lines := q.run("", export)
			q.Cancel(q.t, id)
			q.says(1, "DISCARDED", lines, replaceLines)
			lines = q.run("", export)
			q.Retry(q.t, q.Pool, id)
			q.Cancel(q.t, id)
			q.says(1, "DISCARDED", lines, replaceLines)
			lines = corrected(q.run("", export))
			q.run(lines, replaceLines)
			q.says(1, "DISCARDED", lines, replaceLines)
			q.wantRuns("1EUR")
		},
		"a halt that was ended after the export": func(q importEnv) {
			id := q.send(1, inOrder).ID
			q.DiscardByHandler(q.t, q.ClaimAllDue(q.t)[id])
			lines := q.run("", export)
			q.Discard(q.t, q.Pool, id)
			q.says(1, "DISCARDED", lines, replaceLines)
		},
		"one task of a sequence": func(q importEnv) {
			q.run(sendThree(q)[1], replaceLines)
			q.wantRuns("1euro 2EUR 3euro")
		},
		"a sequence is reordered and split": func(q importEnv) {
			lines := sendThree(q)
			q.says(1, "line 2: invalid state", lines[1]+lines[0], replaceLines)
			q.run(lines[1]+lines[0]+strings.Replace(lines[0], "EUR", "GBP", 1)+lines[2], replaceLines)
			q.wantRuns("2EUR 1EUR 1GBP 3EUR")
		},
		"two tasks exchange their keys": func(q importEnv) {
			q.send(1, inOrder+`, "active_key": "k1"`)
			q.send(2, inOrder+`, "active_key": "k2"`)
			q.run(strings.NewReplacer(`"k1"`, `"k2"`, `"k2"`, `"k1"`).Replace(corrected(q.run("", export))), replaceLines)
			q.wantRuns("1EUR 2EUR")
		},
		"items with dependencies": func(q importEnv) {
			q.send(1, "")
			q.send(2, `, "priority": 9`)
			lines := strings.Split(corrected(q.run("", export)), "\n")
			items := "[" + lines[0] + "," + strings.Replace(lines[1], "{", `{"after": [1], `, 1) + "]"
			Exec(q.t, q.Pool, "select pgqueue.replace_originals($2::text::jsonb, $1::text), pgqueue.replace_originals('[]', $1::text)", q.NS, items)
			if due := q.ClaimAllDue(q.t); len(due) != 1 {
				q.t.Errorf("%d tasks start, want the first", len(due))
			}
		},
		"a failure task that fails discards no item with dependencies": func(q importEnv) {
			failWithUndo(q)
			q.send(2, "")
			items := `[` + strings.TrimSpace(corrected(q.run("", export+" --name send --status READY"))) + `,` +
				strings.Replace(corrected(q.run("", export+" --name send --status FAILED")), "{", `{"after": [1], `, 1) + `]`
			Exec(q.t, q.Pool, "select pgqueue.replace_originals($2::text::jsonb, $1::text)", q.NS, items)
			undo := q.claimType("undo")
			q.wantRuns("2EUR")
			if preview := q.run("", "cancel --dry-run --name undo"); strings.Contains(preview, "will be discarded") {
				q.t.Errorf("the preview says that the replacement needs the failure task to succeed:\n%s", preview)
			}
			q.Fail(q.t, q.Pool, undo[0], gen.TaskStatusFailed)
			q.Wake(q.t)
			q.wantRuns("1EUR")
		},
		"a replacement passes on its wait for the failure task": func(q importEnv) {
			failWithUndo(q)
			undo := q.claimType("undo")
			q.run(corrected(q.run("", export+" --name send")), replaceLines)
			q.run(strings.Replace(q.run("", export+" --name send --status READY"), "EUR", "GBP", 1), replaceLines)
			q.wantRuns("")
			q.run("", `copy --yes --name send --status READY --merge {"unit":"CHF"}`)
			q.wantRuns("")
			q.Complete(q.t, q.Pool, undo[0])
			q.Wake(q.t)
			q.wantRuns("1CHF")
		},
		"a plain import derives keys too": func(q importEnv) {
			Exec(q.t, q.Pool, "select pgqueue.declare_task('send', sequence_key => 'unit:{$.unit}', namespace => $1::text)", q.NS)
			q.send(1, "")
			lines := q.run("", "export")
			q.run(corrected(lines)+strings.Replace(lines, `"unit":"euro"`, `"currency":"GBP"`, 1), importLines)
			got := Value[string](q.t, q.Pool, "select string_agg(sequence_key, ' ' order by created_at) from pgqueue.task where namespace = $1::text", q.NS)
			if want := "unit:euro unit:EUR unit:euro"; got != want {
				q.t.Errorf("the sequence keys are %q, want %q", got, want)
			}
		},
		"the failure task that it waited for is pruned": func(q importEnv) {
			failWithUndo(q)
			q.run(corrected(q.run("", export+" --name send")), replaceLines)
			for _, undo := range q.ClaimAllDue(q.t) {
				q.Complete(q.t, q.Pool, undo)
			}
			q.Wake(q.t)
			q.failAll()
			q.ArchiveAll(q.t)
			Exec(q.t, q.Pool, "select pgqueue.prune('0', '1 day', namespace => $1::text)", q.NS)
			if n := Value[int](q.t, q.Pool, "select count(*) from pgqueue.task where namespace = $1::text and status = 'SUCCESSFUL'", q.NS); n != 0 {
				q.t.Fatal("the first failure task is not pruned")
			}
			q.run(q.run("", export+" --name send --status FAILED"), replaceLines)
		},
		"too many lines": func(q importEnv) {
			q.says(1, "line 250001: --replace-originals takes at most 250000 tasks and 256 MiB", strings.Repeat("{}\n", 250_001), replaceLines)
		},
	} {
		t.Run(name, func(t *testing.T) { test(newImportEnv(t, cli, e, "")) })
	}
}

// Q52: each round repairs every failed task again, after it has corrected the newest.
func TestQ52_CorrectionWinsInEveryRound(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	cli, e := NewCLIEnv(t, CLIBinary(t))
	const failed = "--name send --status FAILED"
	for way, repairAll := range map[string]func(importEnv){
		"copy":     func(q importEnv) { q.run("", "copy --yes --merge {} "+failed) },
		"copy all": func(q importEnv) { q.run("", "copy --yes --skip-duplicates=false --merge {} "+failed) },
		"import":   func(q importEnv) { q.run(q.run("", "export "+failed), importLines) },
		"replace":  func(q importEnv) { q.run(q.run("", "export "+failed), replaceLines) },
	} {
		for source, key := range map[string]struct{ declaration, members string }{"type": {latestType, ""}, "request": {"", latestItem}} {
			for want, producer := range map[string]bool{"1GBP": false, "2euro": true} {
				t.Run(fmt.Sprint(way, "/", source, "/", want), func(t *testing.T) {
					q := newImportEnv(t, cli, e, key.declaration)
					q.failVersions(1, key.members)
					for _, units := range [][2]string{{"euro", "EUR"}, {"EUR", "GBP"}} {
						newest := fmt.Sprintf(`%s --payload-contains {"unit":%q}`, failed, units[0])
						if strings.HasPrefix(way, "copy") {
							q.run("", fmt.Sprintf(`copy --yes --keep-original --merge {"unit":%q} %s`, units[1], newest))
						} else {
							q.run(strings.Replace(q.run("", "export "+newest), units[0], units[1], 1), importLines)
						}
						q.failAll()
					}
					if producer {
						q.send(2, key.members)
						q.failAll()
					}
					repairAll(q)
					q.wantRuns(want)
				})
			}
		}
	}
}
