package sql

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/internal/slow"
)

// replica is a logical subscriber of a database on the same server.
type replica struct {
	publisher, subscriber testDB
	from, to              *pgx.Conn // superuser connections to the publisher and the subscriber
}

func subscribe(t testing.TB, publisher, subscriber testDB, publication string, options ...string) replica {
	t.Helper()
	r := replica{publisher, subscriber, publisher.as("postgres").connect(t), subscriber.as("postgres").connect(t)}
	execute(t, r.from, "create publication copy "+publication)
	// Create the replication slot separately. When both databases are on one server, "create subscription" would hang, because creating the
	// slot waits for all open transactions, including that of the command itself.
	execute(t, r.from, fmt.Sprintf("select pg_create_logical_replication_slot('%s', 'pgoutput')", subscriber.name))
	execute(t, r.to, fmt.Sprintf("create subscription %s connection '%s' publication copy with (%s)",
		subscriber.name, publisher.as("postgres").url(t), strings.Join(append(options, "create_slot = false"), ", ")))
	t.Cleanup(func() {
		if _, err := r.to.Exec(context.WithoutCancel(t.Context()), "drop subscription "+subscriber.name); err != nil {
			t.Error(err)
		}
	})
	r.awaitCopy(t)
	return r
}

func (r replica) awaitCopy(t testing.TB) {
	t.Helper()
	await(t, "the initial copy", nil, func() bool {
		// A subscribed table reaches the ready state ('r') only when more WAL arrives from the publisher, so write some.
		execute(t, r.from, "select pg_logical_emit_message(true, 'test', '')")
		return value[bool](t, r.to, "select bool_and(srsubstate = 'r') from pg_subscription_rel")
	})
}

func (r replica) wantEqual(t testing.TB) {
	t.Helper()
	r.awaitCopy(t)
	r.awaitChanges(t)
	wantSameDump(t, "the subscriber's rows", queueRows(t, r.to), queueRows(t, r.from))
}

func (r replica) awaitChanges(t testing.TB) {
	t.Helper()
	written := value[string](t, r.from, "select pg_logical_emit_message(true, 'test', '')::text")
	await(t, "the subscriber", nil, func() bool {
		return value[bool](t, r.from, fmt.Sprintf("select exists (select from pg_stat_replication where application_name = '%s' and write_lsn >= '%s')",
			r.subscriber.name, written))
	})
}

// churn is SQL that inserts, updates and deletes tasks, and moves them in both directions between the partitions task_live and
// task_history.
const churn = `
	select pgqueue.enqueue(n, queue => 'churn', active_key => gen_random_uuid()::text, max_attempts => 1) from unnest('{kept,retried,deleted}'::text[]) n;
	select pgqueue.set_retention('0', task_name => 'deleted');
	select pgqueue._archive_step('default', 'infinity', 100);
	select case name when 'retried' then pgqueue.fail(id, lease_number, 'broken')::text else pgqueue.complete(id, lease_number)::text end
	from pgqueue.claim(pgqueue.open_lease('churn'), queues => '{churn}', max_tasks => 10);
	select pgqueue._archive_step('default', 'infinity', 100);
	select pgqueue.retry(id) from pgqueue.task where name = 'retried' and status = 'FAILED'`

func skipBeforePG15(t testing.TB, conn *pgx.Conn) {
	t.Helper()
	if value[int](t, conn, "select current_setting('server_version_num')::integer") < 150000 {
		t.Skip("needs PostgreSQL 15")
	}
}

// U2, I9: a subscriber that prepares the publisher's two-phase transactions applies one that would have woken a worker.
func TestU2_TwoPhaseSubscriber(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	publisher, subscriber := newMigratedDatabase(t), newMigratedDatabase(t)
	skipBeforePG15(t, publisher.connect(t))
	r := subscribe(t, publisher, subscriber, "for all tables", "two_phase")
	await(t, "two-phase decoding", nil, func() bool {
		return value[bool](t, r.to, "select subtwophasestate = 'e' from pg_subscription where subname = current_database()")
	})
	execute(t, r.from, "select pgqueue.enqueue('t'); select pgqueue.claim(pgqueue.open_lease('busy', '1 hour'))")
	execute(t, r.from, "select pgqueue.poll(pgqueue.open_lease('idle', '1 hour'), wait_for => '1 hour')")
	execute(t, r.from, "begin; select pgqueue.fail((select id from pgqueue.task), 1, 'no'); prepare transaction '"+publisher.name+"'")
	execute(t, r.from, "commit prepared '"+publisher.name+"'")
	await(t, "the failure", nil, func() bool { return value[bool](t, r.to, "select exists (select from pgqueue.attempt)") })
}

// U2: a logical replication subscriber receives every row and can replace the publisher as a working queue. This holds whether Migrate or a
// restored dump created its schema.
func TestU2_LogicalReplica(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	for _, publication := range []string{"for all tables", "for all tables with (publish_via_partition_root)", "for tables in schema pgqueue"} {
		t.Run(publication, func(t *testing.T) {
			t.Parallel()
			publisher, subscriber := newMigratedDatabase(t), newDatabase(t)
			conn := publisher.connect(t)
			publisher.fill(t)
			if strings.Contains(publication, "schema") {
				skipBeforePG15(t, conn)
				subscriber.psql(t, publisher.dump(t, "--schema-only"), "-o", os.DevNull)
			} else {
				mustMigrate(t, subscriber.connect(t), mustLoad(t))
			}
			r := subscribe(t, publisher, subscriber, publication)
			execute(t, conn, churn)
			r.wantEqual(t)
			if found := problems(t, r.from, "replication") + problems(t, r.to, "replication"); found != "" {
				t.Error(found)
			}
			// A publication with publish_via_partition_root needs task_live to have the replica identity FULL. With any other publication,
			// task_live must not use FULL, because that setting writes more WAL.
			wantResult(t, conn, "select relreplident = 'f' from pg_class where oid = 'pgqueue.task_live'::regclass",
				fmt.Sprint(strings.Contains(publication, "root")))
			execute(t, subscriber.connect(t), "select pgqueue.renew_grants()")
			subscriber.wantQueueWorks(t)
		})
	}
}

func TestArchivingWaitsForTheReplicaIdentity(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newMigratedDatabase(t)
	conn, reader := s.connect(t), s.connect(t)
	execute(t, conn, "create publication root for table pgqueue.task with (publish_via_partition_root)")
	execute(t, conn, "select pgqueue.discard((pgqueue.enqueue('send')).task_id)")
	execute(t, reader, "begin; select from pgqueue.task")
	execute(t, conn, "select pgqueue.maintain()")
	wantResult(t, conn, "select count(*) from pgqueue.task_history", "0")
	if found := problems(t, conn, "replication"); !strings.Contains(found, "replica identity FULL") {
		t.Errorf("diagnose found %q", found)
	}
	execute(t, reader, "commit")
	execute(t, conn, "select pgqueue.maintain()")
	wantResult(t, conn, "select count(*) from pgqueue.task_history", "1")
}

// completeAndArchive enqueues and claims 16 tasks, and completes them in one call that may archive them.
const completeAndArchive = `select pgqueue.enqueue('send') from generate_series(1, 16);
	select pgqueue.complete_many(array_agg(id), array_agg(lease_number), archive => true) from pgqueue.claim(pgqueue.open_lease('w'), max_tasks => 16)`

// M9: a completion leaves its tasks in task_live until maintenance has set the replica identity.
func TestCompletionWaitsForTheReplicaIdentity(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	conn := newMigratedDatabase(t).connect(t)
	execute(t, conn, "create publication root for table pgqueue.task with (publish_via_partition_root)")
	execute(t, conn, completeAndArchive)
	wantResult(t, conn, "select count(*) from pgqueue.task_live where status = 'SUCCESSFUL'", "16")
	execute(t, conn, "select pgqueue.archive_step()")
	execute(t, conn, completeAndArchive)
	wantResult(t, conn, "select count(*) from pgqueue.task_history", "32")
}

// When a task moves between the partitions task_live and task_history, logical decoding emits the delete before the insert. In the opposite
// order, a consumer that applies changes by task ID would lose the task.
func TestMovesAreDecodedAsDeleteThenInsert(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newMigratedDatabase(t)
	conn := s.as("postgres").connect(t)
	execute(t, conn, "create publication moves for table pgqueue.task with (publish = 'insert, delete', publish_via_partition_root)")
	execute(t, conn, fmt.Sprintf("select pg_create_logical_replication_slot('%s', 'pgoutput', temporary => true)", s.name))
	execute(t, conn, `set synchronous_commit = on; select pgqueue.discard((pgqueue.enqueue('send')).task_id); select pgqueue.archive_step();
		select pgqueue.retry(id) from pgqueue.task;`+completeAndArchive)
	wantResult(t, conn, fmt.Sprintf(`select string_agg(kind, '')
		from pg_logical_slot_get_binary_changes('%s', null, null, 'proto_version', '1', 'publication_names', 'moves'), chr(get_byte(data, 0)) kind
		where kind in ('I', 'D')`, s.name), "IDIDI"+strings.Repeat("I", 16)+strings.Repeat("D", 16)+strings.Repeat("I", 16))
}

// U2: Migrate and pgqueue.diagnose report a publication that makes the queue's updates fail or leaves the replica incomplete. The remedy
// that they suggest fixes the problem.
func TestU2_MisconfiguredPublications(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	s := newMigratedDatabase(t)
	conn, admin := s.connect(t), s.as("postgres").connect(t)
	const rejected = "PostgreSQL rejects updates"
	for _, test := range [][2]string{
		{"for table pgqueue.task_history", ""},
		{"for table pgqueue.task with (publish = 'insert')", ""},
		{"for table pgqueue.task_live (namespace, id, status) where (namespace = 'a')", ""},
		{"for table pgqueue.task_live where (name = 'send') with (publish = 'insert')", ""},
		{"for table pgqueue.task_live where (name = 'send')", rejected},
		{"for table pgqueue.task_live (id, status)", rejected},
		{"for table pgqueue.task_live, pgqueue.unique_lock", "pgqueue.task_history"},
		{"for all tables with (publish = 'insert, update')", "omits inserts, updates or deletes"},
		{"for table pgqueue.task (namespace, id, claimable) with (publish_via_partition_root)", "Remove any column list"},
	} {
		publication, want := test[0], test[1]
		t.Run(publication, func(t *testing.T) {
			if strings.Contains(publication, "where") || strings.Contains(publication, "id, ") {
				skipBeforePG15(t, conn)
			}
			execute(t, admin, "create publication p "+publication)
			defer execute(t, admin, "drop publication p")
			if _, err := conn.Exec(t.Context(), churn); (err != nil) != (want == rejected) {
				t.Errorf("using the queue: %v", err)
			}
			if output := mustMigrate(t, conn, mustLoad(t)); !strings.Contains(output, want) || want == "" && output != "" {
				t.Errorf("migrate said %q, want %q", output, want)
			}
			if strings.Contains(publication, "root") {
				execute(t, admin, "alter publication p set table pgqueue.task")
			}
			if want != "" {
				s.applyRemedies(t, "replication", strings.TrimPrefix(want, "Remove any column list"))
			}
			execute(t, conn, churn)
		})
	}
}

// U2: a publisher and its logical replica can be upgraded from each older release by the procedure in docs/operate/backups.md. The
// subscriber's upgrade is rejected until the publisher has been upgraded and the subscriber has caught up.
func TestHistoryReplicaUpgrade(t *testing.T) {
	data, err := os.ReadFile("testdata/released_data.sql")
	if err != nil {
		t.Fatal(err)
	}
	for _, version := range withLegacy(olderReleases(t)) {
		old := build(t, checkout(t, version), "./cmd/pgqueue")
		scenarios := []string{"publisher first", "subscriber first"}
		if version == 4 {
			scenarios = append(scenarios, "subscriber behind", "via root")
		} else if version == previousRelease(t) {
			scenarios = append(scenarios, "subscriber behind")
		}
		for _, scenario := range scenarios {
			t.Run(fmt.Sprint(version, "/", scenario), func(t *testing.T) {
				publisher, subscriber := newDatabase(t), newDatabase(t)
				publisher.cli(t, old, "migrate")
				execute(t, publisher.connect(t), string(data))
				if version > legacyVersion {
					execute(t, publisher.connect(t), `select pgqueue.enqueue_many('[{"task_name": "first"}, {"task_name": "second", "after": [1]}]')`)
				}
				subscriber.psql(t, publisher.dump(t, "--schema-only"), "-o", os.DevNull)
				publication := fmt.Sprintf("for all tables with (publish_via_partition_root = %t)", scenario == "via root")
				subscribe(t, publisher, subscriber, publication).upgrade(t, version, scenario)
				wantDataWorks(t, subscriber.connect(t))
			})
		}
	}
}

func (r replica) upgrade(t *testing.T, version int, scenario string) {
	from, to := r.publisher.connect(t), r.subscriber.connect(t)
	const enqueue = "select pgqueue.enqueue('meanwhile', queue => 'meanwhile')"
	upgradeEarly := func() {
		err := migrateTo(t.Context(), to, mustLoad(t), func(string) {})
		if err == nil || !strings.Contains(err.Error(), "upgrade the publisher first") {
			t.Fatalf("upgrading the subscriber early: %v", err)
		}
	}
	switch scenario {
	case "subscriber first":
		upgradeEarly()
	case "subscriber behind":
		execute(t, r.to, "alter subscription "+r.subscriber.name+" disable")
		await(t, "the subscription to stop", nil, func() bool {
			return value[bool](t, r.to, "select pid is null from pg_stat_subscription where subname = current_database()")
		})
	}
	execute(t, from, enqueue+"; select pgqueue.declare_task('meanwhile')")
	if version == legacyVersion {
		r.awaitChanges(t)
	}
	if output := mustMigrate(t, from, mustLoad(t)); !strings.Contains(output, "Run pgqueue migrate on each subscriber") {
		t.Errorf("on the publisher, migrate said %q", output)
	}
	execute(t, from, enqueue+"; select pgqueue.discard((pgqueue.enqueue('archived')).task_id); select pgqueue.archive_step()")
	if scenario == "subscriber behind" {
		upgradeEarly()
		execute(t, r.to, "alter subscription "+r.subscriber.name+" enable")
	}
	// The publisher's upgrade from schema 3 also writes to tables that the subscriber does not have yet. The subscriber therefore cannot
	// apply that transaction, which includes the new version in schema_migration, so set the version by hand.
	if version == legacyVersion {
		execute(t, to, fmt.Sprint("update pgqueue.schema_migration set version = ", len(mustLoad(t))))
	}
	await(t, "the version row", nil, func() bool { return value[int](t, r.to, "select max(version) from "+VersionTable) == len(mustLoad(t)) })
	if output := mustMigrate(t, to, mustLoad(t)); strings.Contains(output, "refresh publication") {
		r.subscriber.runRemedies(t, "replication", "refresh publication")
	}
	if scenario == "via root" {
		r.subscriber.runRemedies(t, "replication", "truncate pgqueue.task_live")
	}
	execute(t, from, enqueue)
	r.wantEqual(t)
	if found := problems(t, to, "replication"); found != "" {
		t.Error(found)
	}
}
