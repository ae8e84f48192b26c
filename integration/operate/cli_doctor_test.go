package operate_test

import (
	"strings"
	"testing"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// cliDoctor tests pgqueue doctor on a healthy database and on an unhealthy one. Where a CLI command is equivalent to a suggested SQL fix,
// doctor must print the command instead.
func cliDoctor(t *testing.T, bin string) {
	onDatabaseAndDevServer(t, bin, func(t *testing.T, s CLIEnv) {
		createdID(t, s, "t", "--delay", "1h")
		out := s.Run(t, "", "doctor", "--thorough")
		for _, want := range []string{"Database ", "\nok  old snapshots    No ", "\nok  invariants ", "\nok  connection       Direct; a round trip takes ", "\n29 checks fine.\n"} {
			if !strings.Contains(out, want) {
				t.Errorf("doctor does not print %q:\n%s", want, out)
			}
		}
		if out := s.Run(t, "", "doctor", "--namespace", "default"); !strings.HasSuffix(out, "\n19 checks fine.\n") {
			t.Errorf("doctor for one namespace prints:\n%s", out)
		}
	})

	db := pgtest.New(t)
	s := CLIWithURL(bin, db.URL())
	conn := db.Conn(t)
	Exec(t, conn, "grant usage on schema pgqueue to public")
	Exec(t, conn, `select pgqueue.enqueue('t', queue => 'red', namespace => 'ns' || i) from generate_series(1, 5) i`)
	Exec(t, conn, "update pgqueue.task set run_after = pgqueue._add_delay(run_after, '-3 hours')")
	for _, queue := range [][2]string{{"default", "mail"}, {"default", "o'clock"}, {"shop", "mail"}} {
		Exec(t, conn, "select pgqueue.enqueue('t', queue => $2, namespace => $1)", queue[0], queue[1])
		Exec(t, conn, "select pgqueue.pause_queue($2, namespace => $1)", queue[0], queue[1])
	}
	Exec(t, conn, "select pgqueue.open_lease('w', '1 hour', queues => '{typed}', task_names => '{send}')")
	Exec(t, conn, "select pgqueue.enqueue('sennd', queue => 'typed')")
	for name, attempts := range map[string]int{"spent": 1, "waiting": 9} {
		Exec(t, conn, "select pgqueue.enqueue($1, queue => 'failing', max_attempts => $2, backoff => '1 hour') from generate_series(1, 5)", name, attempts)
	}
	Exec(t, conn, `with worker as materialized (select pgqueue.open_lease('w', '1 hour', queues => '{failing}') as id),
		claimed as materialized (select (pgqueue.claim(id, '{failing}', 10)).* from worker)
		select pgqueue.fail(id, lease_number, 'boom') from claimed`)
	Exec(t, conn, "select pgqueue.close_scope('api:*', delay => '1 hour'), pgqueue.declare_scope('off', capacity => 0)")
	Exec(t, conn, "select pgqueue.enqueue('keyed', queue => 'keyed', resource_keys => array[k]) from unnest('{api:acme,off}'::text[]) k")
	Exec(t, conn, `with worker as materialized (select pgqueue.open_lease('w', '1 hour', queues => '{keyed}') as id)
		select pgqueue.claim(id, '{keyed}', 10) from worker`)
	Exec(t, conn, "update pgqueue.task set run_after = pgqueue._add_delay(run_after, '-10 minutes') where waits_for is not null")
	out := s.Fails(t, 1, "", "", "doctor")
	for _, want := range []string{
		"\nCRITICAL  waiting tasks, namespace ns1\n    No worker serves queue red: a task has been due for 3 hours.\n    -> Start a worker for queue red. If",
		"\n       `pgqueue --namespace ns1 change --status READY --queue red --set-queue RIGHT_QUEUE`.\n",
		"\n    -> `revoke all on schema pgqueue from public`\n",
		"\n    -> `pgqueue resume mail`\n",
		"\n    -> `pgqueue --namespace shop resume mail`\n",
		"\n    -> `select pgqueue.resume_queue('o''clock', namespace => 'default')`\n",
		"\n    -> Fix the cause, then retry them:\n       `pgqueue retry --status FAILED,LOST --name spent`.",
		" `pgqueue pause --name spent`.",
		" `pgqueue edit`.\n",
		"\n    -> `pgqueue tasks --status RETRYING --name waiting` lists the waiting tasks",
		"\n    -> `pgqueue scopes 'api:*' --open` opens it, and the other keys of its",
		"\n    -> To raise the limit: `pgqueue scopes off --capacity 1`.",
		"\nwaiting tasks: 3 more, see them with --json\n",
		"\n23 checks fine, 9 warnings, 10 critical.\n",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("doctor does not print %q:\n%s", want, out)
		}
	}

	out = s.Fails(t, 1, "", "", "doctor", "--namespace", "default")
	if !strings.Contains(out, " `pgqueue discard --status READY --queue typed --name sennd`.") ||
		!strings.Contains(out, " `pgqueue change --status READY --queue typed --name sennd --set-queue RIGHT_QUEUE`.\n") {
		t.Errorf("doctor does not say how to discard or move tasks without a handler:\n%s", out)
	}

	counts := map[string]int{}
	for line := range strings.Lines(s.Fails(t, 1, "", "", "doctor", "--json")) {
		var found struct{ Check, Severity, Description string }
		decode(t, line, &found)
		if found.Check == "" || found.Description == "" {
			t.Errorf("doctor --json prints %s", line)
		}
		counts[found.Severity]++
	}
	if counts["OK"] != 23 || counts["WARNING"] != 9 || counts["CRITICAL"] != 10 {
		t.Errorf("doctor --json finds %v", counts)
	}
	CLIWithURL(bin, pgtest.Empty(t).URL()).Fails(t, 1, "", "run: pgqueue migrate", "doctor")
}

// U2: doctor names the functions that a schema lacks, and migrate installs them, with their grants. Other roles can still migrate.
func TestU2_MissingFunctions(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	server, conn := StartOwnServer(t, nil)
	Exec(t, conn, `create role app login; select pgqueue.grant_admin('app'); select pgqueue.enqueue('mail', delay => '1 hour');
		drop function pgqueue.get_task, pgqueue._diagnose_bloat`)
	owner := CLIWithURL(CLIBinary(t), server.URL)
	app := CLIWithURL(CLIBinary(t), server.URL, "PGOPTIONS=-c role=app")
	id := Value[string](t, conn, "select id::text from pgqueue.task_view")

	app.Fails(t, 1, "", "run: pgqueue migrate", "task", id)
	WantInOutput(t, app.Fails(t, 1, "", "", "doctor", "--json"), "lacks these functions: _diagnose_bloat, get_task.", "`pgqueue migrate`")
	WantInOutput(t, app.Run(t, "", "migrate"), ": incomplete")
	WantInOutput(t, owner.Run(t, "", "migrate"), ": up to date")
	WantInOutput(t, app.Run(t, "", "task", id), "mail")
	app.Run(t, "", "doctor")
}

// doctor prescribes the upgrade that works for the way in which the schema was installed.
func TestDoctorPrescribesUpgrade(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	server, conn := StartOwnServer(t, nil)
	cli := CLIWithURL(CLIBinary(t), server.URL)
	Exec(t, conn, "alter table pgqueue.schema_migration alter version set default 45; update pgqueue.schema_migration set version = 45")
	WantInOutput(t, cli.Fails(t, 1, "", "", "doctor", "--json"), "is at version 45, but", `"remedy":"`+"`pgqueue migrate`")

	// The server's directory of extensions may not be writable, so add only the catalog's row.
	Exec(t, conn, `insert into pg_extension (oid, extname, extowner, extnamespace, extrelocatable, extversion)
		select 9999, 'pgqueue', extowner, extnamespace, false, '45' from pg_extension where extname = 'plpgsql'`)
	out := cli.Fails(t, 1, "", "", "doctor", "--json")
	WantInOutput(t, out, "is at version 45, but", "`alter extension pgqueue update`", "renew_grants")
	if strings.Contains(out, "pgqueue migrate") {
		t.Errorf("doctor prescribes migrate for an extension:\n%s", out)
	}
}
