package operate_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

func TestSettings_LegacyLiterals(t *testing.T) {
	t.Parallel()
	e := NewEnv(t, pgtest.Private())
	conn := ConnectPlain(t, e.DB.URL())
	Exec(t, conn, "set array_nulls = off")
	// Later versions refuse to turn it off.
	if Value[int](t, conn, "select current_setting('server_version_num')::integer") < 190000 {
		Exec(t, conn, "set standard_conforming_strings = off")
	}
	Exec(t, conn, "select pgqueue.declare_scope('tenant:1', 2), pgqueue.enqueue('t', resource_keys => '{tenant:1}')")
	Exec(t, conn, `select pgqueue.fail(id, lease_number, 'HTTP 503 for order 42')
		from pgqueue.claim(pgqueue.open_lease('w', codec_keys => '{k}'))`)
	if got := Value[string](t, conn, "select pattern from pgqueue.list_causes()"); got != "HTTP 503 for order #" {
		t.Errorf("the cause is %q", got)
	}
	if !Value[bool](t, conn, "select pgqueue.next_tick('0 3 * * *', after => '2030-01-01 UTC') = '2030-01-01 03:00 UTC'") {
		t.Error("the next tick is wrong")
	}
}

// A function compares text in the collation of its arguments, as it otherwise does in the database's.
func TestSettings_TurkishCronNames(t *testing.T) {
	t.Parallel()
	e := NewEnv(t)
	if !Value[bool](t, e.Pool, "select exists (select from pg_collation where collname = 'tr-x-icu')") {
		t.Skip("the server has no ICU")
	}
	for _, cron := range []string{"0 9 * * MON-FRI", "0 9 1 APRIL *", "0 9 * * FRIL", "@DAILY", "TZ=UNIVERSAL @MIDNIGHT"} {
		if !Value[bool](t, e.Pool, `select pgqueue.next_tick($1::text collate "tr-x-icu") = pgqueue.next_tick($1::text)`, cron) {
			t.Errorf("%s has another tick in Turkish", cron)
		}
	}
}

func TestSettings_ClientEncoding(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	e := NewEnv(t, RealClock, pgtest.Private())
	conn := ConnectPlain(t, e.DB.URL())
	Exec(t, conn, "alter database "+e.DB.Name+" set client_encoding = 'LATIN1'")
	CLIWithURL(CLIBinary(t), e.DB.URL()).Run(t, "", "enqueue", "t", "--active-key", "Zürich")
	if key := Value[string](t, conn, "select active_key from pgqueue.task_view"); key != "Zürich" {
		t.Errorf("the CLI stores the key %q", key)
	}
	for _, encoding := range []string{"UTF8", "UNICODE"} {
		NoError(t, ErrorOf(pgqueue.NewClient(t.Context(), e.DB.Pool(t, pgtest.RuntimeParam("client_encoding", encoding)), pgqueue.Config{})))
	}
	latin := e.DB.Pool(t, pgtest.RuntimeParam("client_encoding", "LATIN1"))
	WantInvalid(t, ErrorOf(pgqueue.NewClient(t.Context(), latin, pgqueue.Config{})), "add client_encoding=UTF8")
}

// findingsOf returns the problems that a new session finds for a check.
func findingsOf(t *testing.T, url, check string) (found []gen.Finding) {
	t.Helper()
	conn := ConnectPlain(t, url)
	defer CloseConn(t, conn.PgConn())
	for _, f := range Problems(t, conn, gen.DiagnoseParams{}) {
		if f.CheckName == check {
			found = append(found, f)
		}
	}
	return found
}

func TestDiagnose_SettingsThatBreakClients(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	server, conn := StartOwnServer(t, map[string]string{"array_nulls": "off"})
	database := conn.Config().Database
	Exec(t, conn, `create role app login; create role legacy login; select pgqueue.grant_worker('app');
		alter role legacy set DateStyle = german; alter role app set client_encoding = 'unicode'`)
	for _, c := range []struct{ change, words string }{
		{"select", "array_nulls is off for role app and 1 more:"},
		{"alter role app set client_encoding = 'LATIN1'", "client_encoding is LATIN1 for role app:"},
		{"alter database " + database + " set DateStyle = 'SQL, DMY'", "DateStyle is SQL, DMY"},
		{"alter role all set IntervalStyle = iso_8601", "IntervalStyle is iso_8601"},
	} {
		Exec(t, conn, c.change)
		found := findingsOf(t, server.URL, "settings")
		if len(found) != 1 || !strings.Contains(found[0].Description, c.words) {
			t.Fatalf("found %s, want %q", Show(found), c.words)
		}
		if certain := c.change == "select"; certain != (found[0].Severity == gen.SeverityWarning) {
			t.Errorf("%s is %s", c.words, found[0].Severity)
		}
		ApplyRemedy(t, conn, *found[0].Remedy)
		if found := findingsOf(t, server.URL, "settings"); len(found) > 0 {
			t.Fatalf("the remedy leaves %s", Show(found))
		}
	}
}

// The queue works if its application may write, although the database's default and an operator's role are read-only.
func TestDiagnose_WritableRoleInReadOnlyDatabase(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	server, conn := StartOwnServer(t, nil)
	Exec(t, conn, `create role app login; select pgqueue.grant_worker('app'); alter role app set default_transaction_read_only = off;
		create function pgqueue.enqueue(integer, integer, integer) returns integer return 1; -- an overload must not stop the check
		alter database `+conn.Config().Database+` set default_transaction_read_only = on`)
	if found := findingsOf(t, server.URL, "server"); len(found) > 0 {
		t.Errorf("found %s", Show(found))
	}
}

func TestDiagnose_ReadOnly(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t, RealClock, pgtest.Private())
	conn := ConnectPlain(t, e.DB.URL())
	database, role := "database "+e.DB.Name, "role current_user in database "+e.DB.Name
	for _, c := range []struct {
		database, role string
		want           gen.Severity
	}{
		{"default", "on", gen.SeverityUnknown}, // the role's setting hides the server's
		{"off", "on", ""},
		{"default", "off", ""},
		{"on", "off", ""},
		{"on", "on", gen.SeverityCritical},
		{"on", "default", gen.SeverityCritical},
	} {
		Exec(t, conn, fmt.Sprintf("alter %s set %s to %s; alter %s set %[2]s to %[5]s", database, "default_transaction_read_only", c.database, role, c.role))
		found := findingsOf(t, e.DB.URL(), "server")
		if len(found) != min(len(c.want), 1) || len(found) == 1 && found[0].Severity != c.want {
			t.Errorf("%+v: found %s", c, Show(found))
		}
	}
	e.UI(t, pgqueueui.Options{}).GetWhenLoaded(t, "/", "The database is read-only")
	ApplyRemedy(t, conn, *findingsOf(t, e.DB.URL(), "server")[0].Remedy)
	if found := findingsOf(t, e.DB.URL(), "server"); len(found) > 0 {
		t.Errorf("the remedy leaves %s", Show(found))
	}
}
