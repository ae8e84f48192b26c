//go:build unix

package documents_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

const runbook = "docs/operate/runbook.md"

// section returns the runbook's visible blocks in one language, under an incident's heading.
func section(t *testing.T, language, heading string) (blocks []block) {
	t.Helper()
	before, rest, _ := strings.Cut(read(t, runbook), "\n## "+heading+"\n")
	text, _, _ := strings.Cut(rest, "\n## ")
	first := strings.Count(before, "\n")
	for _, b := range readDocument(t, runbook).blocks {
		if b.language == language && b.line > first && strings.Contains(text, "```"+b.language+"\n"+b.text) {
			blocks = append(blocks, b)
		}
	}
	if len(blocks) == 0 {
		t.Fatalf("%s has no %s block under %q", runbook, language, heading)
	}
	return blocks
}

// failAll returns SQL that fails all due tasks.
func failAll(message string) string {
	return "select count(pgqueue.fail(id, lease_number, '" + message + "', retry_after => '1 hour')) " +
		"from pgqueue.claim(pgqueue.open_lease('w', '1 hour'), '{*}', 1000);"
}

// enqueueKeys returns SQL that enqueues a task for each number n from 1 to count.
func enqueueKeys(arguments, count string) string {
	return "select count(pgqueue.enqueue_unique(" + arguments + ", max_attempts => 1)) from generate_series(1, " + count + ") n;"
}

// dispatcher returns SQL that runs a task with a key. It spawns a keyless mail for each number of a series, and ends with the outcome.
func dispatcher(series, outcome string) string {
	return `select pgqueue.enqueue('dispatch', queue => 'outbox', active_key => 'outbox', max_attempts => 1);
		create temporary table run as select id, lease_number from pgqueue.claim(pgqueue.open_lease('w', '1 hour'), '{outbox}');
		select from run, pgqueue.spawn_children(id, lease_number, 'mails', (
			select jsonb_agg(jsonb_build_object('task_name', 'send_mail', 'queue', 'mail', 'payload', n, 'max_attempts', 1))
			from generate_series(` + series + `) n));
		select pgqueue.` + outcome + ` from run;
		drop table run;`
}

var retryCommand = regexp.MustCompile(`pgqueue retry .*--yes`)

// Each recipe of the runbook, with the CLI and in SQL, runs beside held keys, and beside failures of another queue and type with
// the same errors.
func TestQ56_Runbooks(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	const (
		pending   = countTasks + " where status = 'READY' and queue <> 'billing'"
		failed    = countTasks + " where status = 'FAILED' and queue <> 'billing'"
		unrelated = "select md5(string_agg(t::text, '' order by id)) from pgqueue.task_view t where queue = 'billing'"
		euro      = "jsonb_build_object('order', n, 'currency', 'euro')"
	)
	bystanders := enqueueKeys("'charge', "+euro+", queue => 'billing'", "5") + failAll("connection refused, unknown currency, decode signal")
	mail := enqueueKeys("'send_mail', queue => 'mail', active_key => n::text", "600")
	refused := mail + failAll("connection refused")
	explicit := enqueueKeys("'convert', "+euro+", queue => 'prices', active_key => n::text", "20")
	derived := enqueueKeys("'convert', "+euro+", queue => 'prices'", "30")
	events := "'apply_event', queue => 'events', active_key => n::text"
	orders := enqueueKeys("'order', queue => 'orders', active_key => n::text", "20")
	wrongSignal := orders + "select count(pgqueue.send_signal('paid', '1', task_name => 'order', active_key => n::text)) from generate_series(1, 20) n;"
	for name, c := range map[string]struct {
		heading, incident, condition string
		want                         int
		// kept is how many tasks stay FAILED.
		kept int
		// uncorrected is how many further tasks are pending, which the page tells the operator to discard.
		uncorrected int
		// only, if set, selects the section's blocks that contain it.
		only string
	}{
		"held keys":         {heading: "Handle an outage", incident: refused + mail, want: 600, kept: 600},
		"three generations": {heading: "Handle an outage", incident: refused + refused + refused, want: 600, kept: 1200},
		"refused and awaited duplicates": {
			heading: "Handle an outage", want: 600, kept: 602,
			incident: enqueueKeys("'send_mail', queue => 'mail', active_key => n::text, sequence_key => n::text", "2") + failAll("connection refused") +
				refused + "update pgqueue.task set expires_at = now() where active_key in ('3', '4', '5');" + mail,
		},
		"a dispatcher whose next run spawns other children": {
			heading: "Handle an outage", want: 5, kept: 21,
			incident: dispatcher("1, 20", "fail(id, lease_number, 'connection refused')") + failAll("connection refused") +
				dispatcher("16, 20", "complete(id, lease_number)"),
		},
		"bad payloads": {
			heading: "Bad payload", incident: explicit + derived + failAll("unknown currency") + explicit +
				enqueueKeys("'convert', "+euro+", queue => 'prices'", "10") + enqueueKeys("'convert', "+euro+" || '{\"new\": 1}', queue => 'prices'", "5"),
			condition: " and payload ->> 'currency' = 'EUR'", want: 55, kept: 30,
		},
		"a bad payload that the producer has corrected": {
			heading: "Bad payload", condition: " and payload ->> 'currency' = 'EUR'", want: 20, uncorrected: 10,
			incident: derived + failAll("unknown currency") + enqueueKeys("'convert', "+euro+" || '{\"currency\": \"EUR\"}', queue => 'prices'", "10") +
				"select count(pgqueue.complete(id, lease_number)) from pgqueue.claim(pgqueue.open_lease('w'), '{prices}', 10);",
		},
		"halts": {
			heading: "Halted sequences", want: 20,
			incident: enqueueKeys(events+", sequence_key => 'customer:' || n", "20") + failAll("HTTP 503") + enqueueKeys(events, "10"),
		},
		"wrong signal": {
			heading: "Missing or wrong signal", only: "decode signal", incident: wrongSignal + failAll("decode signal") + orders, want: 20, kept: 20,
		},
	} {
		for _, language := range []string{"sh", "sql"} {
			t.Run(name+"/"+language, func(t *testing.T) {
				t.Parallel()
				r := reader{page: runbook, db: pgtest.New(t), toldToSetURL: true}
				defer r.closeTerminals()
				conn := r.db.Conn(t)
				execute(t, conn, bystanders+c.incident)
				before := value[string](t, conn, unrelated)
				for _, b := range slices.DeleteFunc(section(t, language, c.heading), func(b block) bool { return !strings.Contains(b.text, c.only) }) {
					if strings.Contains(b.text, "pgqueue edit") { // the page expects it to refuse some tasks
						b.text = strings.TrimSpace(b.text) + " || test $? = 1\n"
					}
					if c.kept > 0 { // a retry fails if it is refused for a task
						b.text = retryCommand.ReplaceAllString(b.text, "{ $0 || test $$? = 1; }")
					}
					b.text = strings.Replace(b.text, "pgqueue copy", "pgqueue copy --yes", 1)
					r.do(t, b)
				}
				if all, right := value[int](t, conn, pending), value[int](t, conn, pending+c.condition); all != c.want+c.uncorrected || right != c.want {
					t.Errorf("%d tasks are pending and %d of them right, want %d", all, right, c.want)
				}
				if kept := value[int](t, conn, failed); kept != c.kept {
					t.Errorf("%d tasks are still FAILED, want %d", kept, c.kept)
				}
				if value[string](t, conn, unrelated) != before {
					t.Error("unrelated tasks have changed")
				}
			})
		}
	}
}

// A child with a bad payload is a duplicate if a later run has spawned the corrected payload, or the same bad one.
func TestQ56_BadPayloadOfAChild(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	spawn := func(currency, outcome string) string {
		return strings.NewReplacer("send_mail", "convert", "'payload', n", "'payload', jsonb_build_object('order', n, 'currency', '"+currency+"')").
			Replace(dispatcher("1, 2", outcome))
	}
	const succeed = "complete(id, lease_number)"
	failed := spawn("euro", "fail(id, lease_number, 'a child failed')") + failAll("unknown currency")
	for name, incident := range map[string]string{
		"corrected by the producer": failed + spawn("EUR", succeed),
		"spawned again":             failed + spawn("euro", succeed) + failAll("unknown currency"),
	} {
		for _, language := range []string{"sh", "sql"} {
			t.Run(name+"/"+language, func(t *testing.T) {
				t.Parallel()
				r := reader{page: runbook, db: pgtest.New(t), toldToSetURL: true}
				defer r.closeTerminals()
				conn := r.db.Conn(t)
				execute(t, conn, incident)
				for range 2 { // the operator repeats the recipe
					for _, b := range section(t, language, "Bad payload") {
						b.text = strings.Replace(b.text, "pgqueue copy", "pgqueue copy --yes", 1)
						r.do(t, b)
					}
					const pending = countTasks + " where status = 'READY'"
					if all, right := value[int](t, conn, pending), value[int](t, conn, pending+" and payload ->> 'currency' = 'EUR'"); all != 2 || right != 2 {
						t.Fatalf("%d tasks are pending for 2 orders, and %d of them right", all, right)
					}
				}
			})
		}
	}
}

// The remedy for failures can be followed again after the tasks that made others duplicates have been pruned.
func TestQ56_Remedies(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	// Each prints the command that retries, and runs it.
	for language, follow := range map[string]string{
		"sql": "select m[1] from pgqueue.diagnose(namespace => 'shop'), regexp_matches(remedy, '`([^`]+)`', 'g') m where m[1] ~ 'list_retryable' \\gexec\n",
		"sh":  "{ pgqueue --namespace shop doctor || true; } | grep -o '`pgqueue [^`]* retry [^`]*' | sed 's/`//; s/$/ --yes/' | bash -e\n",
	} {
		t.Run(language, func(t *testing.T) {
			t.Parallel()
			r := reader{page: runbook, db: pgtest.New(t), toldToSetURL: true}
			defer r.closeTerminals()
			conn := r.db.Conn(t)
			const due = " from pgqueue.claim(pgqueue.open_lease('w', namespace => 'shop'), max_tasks => 100, namespace => 'shop');"
			for _, outage := range []string{"first", "second"} {
				send := enqueueKeys("'send_mail', active_key => '"+outage+"' || n, namespace => 'shop'", "10")
				execute(t, conn, send+"select pgqueue.fail(id, lease_number, 'down', namespace => 'shop')"+due+send)
				r.do(t, block{line: 1, language: language, text: follow})
				if pending := value[int](t, conn, countTasks+" where status = 'READY'"); pending != 10 {
					t.Errorf("%d tasks are pending for the 10 keys of the %s outage", pending, outage)
				}
				execute(t, conn, "select pgqueue.complete(id, lease_number, namespace => 'shop')"+due)
				execute(t, conn, "select pgqueue.prune(retention => '0', namespace => 'shop')")
			}
			if kept := value[int](t, conn, countTasks+" where status = 'FAILED'"); kept != 20 {
				t.Errorf("%d of 20 duplicates were kept", kept)
			}
		})
	}
}

// With the option that they name, the SQL recipes retry every task, and must not discard the same ones.
func TestQ56_RecipesWithoutSkipping(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	conn := pgtest.New(t).Conn(t)
	recipes := map[string]string{}
	for _, function := range []string{"list_retryable", "list_errors"} {
		parts := strings.Split(read(t, "docs/sql/"+function+".sql"), exampleBegins)
		recipes[function] = strings.ReplaceAll(parts[len(parts)-1], "error => 'connection refused by # port #', ", "")
	}
	for _, heading := range []string{"Handle an outage", "Bad payload", "Missing or wrong signal"} {
		for _, b := range section(t, "sql", heading) {
			if strings.Contains(b.text, "list_retryable") || strings.Contains(b.text, "list_duplicates") {
				recipes[heading] += b.text
			}
		}
	}
	for _, name := range []string{"order", "convert"} {
		send := enqueueKeys("'"+name+"', '{\"currency\": \"euro\"}', queue => 'mail', active_key => n::text", "3")
		execute(t, conn, strings.Repeat(send+failAll("connection refused, unknown currency, decode signal"), 2))
	}
	for name, recipe := range recipes {
		recipe = strings.ReplaceAll(recipe, "list_retryable(f.task_ids)", "list_retryable(f.task_ids, skip_duplicates => false)")
		retried, discarded := effect(t, conn, recipe, countTasks+" where status = 'READY'"), effect(t, conn, recipe, countTasks+" where status = 'DISCARDED'")
		if retried < 6 || discarded > 0 {
			t.Errorf("%s retries %d tasks and discards %d, want at least 6 and none", name, retried, discarded)
		}
	}
}

// A copy has no saved steps, so that statement must leave a task alone that an edit can correct. Nor may one that it cannot copy stop it.
func TestRunbookCopiesOnlyWhatItMust(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	conn := pgtest.New(t).Conn(t)
	execute(t, conn, `select pgqueue.enqueue('convert', '{"currency": "euro"}'), pgqueue.enqueue_unique('convert', '{"currency": "euro", "n": 1}');
		select pgqueue.open_group('{"task_name": "convert", "payload": {"currency": "euro", "n": 2}, "unique": true}')`)
	for _, b := range section(t, "sql", "Bad payload") {
		if strings.Contains(b.text, "copy_task") {
			execute(t, conn, b.text)
		}
	}
	const copied = "select string_agg(payload::text, '') from pgqueue.task_view where status = 'DISCARDED'"
	if got := value[string](t, conn, copied); got != `{"n": 1, "currency": "euro"}` {
		t.Errorf("it replaced %s", got)
	}
}

// The page says that its statements need grant_admin, which gives no access to the views.
func TestRunbookAsNamespaceAdmin(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	r := reader{page: runbook, db: pgtest.New(t, pgtest.Private())}
	defer r.closeTerminals()
	conn := r.db.Conn(t)
	execute(t, conn, "create role runbook_admin; select pgqueue.grant_admin('runbook_admin', 'default')")
	page := read(t, runbook)
	for _, b := range readDocument(t, runbook).blocks {
		if b.language != "sql" {
			continue
		}
		if strings.Contains(page, "```sql\n"+b.text) { // the hidden blocks create the incidents, as the owner
			b.text = "set session authorization runbook_admin;\n" + b.text + "reset session authorization;\n"
		}
		b.text = strings.ReplaceAll(b.text, "diagnose()", "diagnose(namespace => 'default')")
		r.do(t, b)
	}
	// The CLI's commands have not run, so the 120 tasks of their incident are discarded too.
	if n := value[int](t, conn, countTasks+" where name = 'newsletter' and status = 'DISCARDED'"); n != 30120 {
		t.Errorf("the last recipe discarded %d tasks, want 30120", n)
	}
}
