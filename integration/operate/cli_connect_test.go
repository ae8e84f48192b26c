package operate_test

import (
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// The commands that outlive their connections are unhealthy while their password is wrong, and recover when the file has the new one.
func TestL38_RotatedPasswords(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	server, admin := StartOwnServer(t, nil)
	RequirePasswords(t, admin)
	Exec(t, admin, "create role app login password 'a1'; create role listener login password 'l1'; select pgqueue.grant_admin('app')")
	passwords := filepath.Join(t.TempDir(), "pgpass")
	WritePasswordFile(t, passwords, "app:a1", "listener:l1")
	url := server.URL + "&pool_max_conns=5&pool_max_conn_lifetime=30m"
	s := CLIWithURL(CLIBinary(t), url+"&user=app", "PGPASSFILE="+passwords, "PGQUEUE_UI_TOKEN=a-token-for-this-test")
	services := []maintenance{
		startService(t, s, "maintain"), startService(t, s, "ui"),
		startService(t, s, "work", "--exec", "true", "--lease", "3s", "--listen-url", url+"&user=listener"),
	}
	wantConnected := func() {
		for _, service := range services {
			service.awaitHealth(t, http.StatusOK, `"healthy":true`)
		}
		Eventually(t, func() bool {
			return Value[bool](t, admin, "select count(*) > 0 from pg_stat_activity where usename = 'listener'")
		},
			func() string { return "the listener is not connected" })
	}
	wantConnected()
	WantInOutput(t, s.Run(t, "", "health", "--address", strings.TrimPrefix(services[1].url, "http://")), "healthy")

	Exec(t, admin, "alter role app password 'a2'; alter role listener password 'l2'")
	for _, service := range services {
		Eventually(t, func() bool { // repeated, because a login with the old password may have been in progress
			Exec(t, admin, "select pg_terminate_backend(pid) from pg_stat_activity where usename in ('app', 'listener')")
			status, _ := Fetch(t, service.url+"/healthz", "")
			return status == http.StatusServiceUnavailable
		}, func() string { return service.Cmd.Args[1] + " is healthy without a connection" })
		s.Fails(t, 1, "", "unhealthy: ", "health", "--address", strings.TrimPrefix(service.url, "http://"))
	}
	s.Fails(t, 1, "", "PGPASSFILE", "stats")
	WritePasswordFile(t, passwords, "app:a2", "listener:l2")
	wantConnected()
	for _, service := range services {
		service.stop(t)
	}

	t.Run("pool settings without a pool", func(t *testing.T) {
		owner := CLIWithURL(s.Bin, url)
		owner.Run(t, "", "migrate")
		owner.Run(t, "", "uninstall", "--dry-run")
		doctor := owner.Start(t, "", "doctor", "--json")
		doctor.Wait(t) // the exit code depends on the findings
		WantInOutput(t, doctor.Stdout.String(), "a round trip takes")
		for _, name := range []string{"pool_max_con", "pool_min_conns"} {
			owner.Fails(t, 1, "", name, "migrate", "--database-url", server.URL+"&"+name+"=x")
		}
	})
}

// startService starts a command that serves HTTP.
func startService(t *testing.T, s CLIEnv, args ...string) maintenance {
	t.Helper()
	p, pattern := s.Start(t, "", append(args, "--address", "127.0.0.1:0")...), regexp.MustCompile(`127\.0\.0\.1:\d+`)
	output := func() string { return p.Stdout.String() + p.Stderr.String() }
	Eventually(t, func() bool { return pattern.MatchString(output()) }, output)
	return maintenance{p, "http://" + pattern.FindString(output())}
}

func TestHealthCommandErrors(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s, other := CLIWithURL(CLIBinary(t), ""), httptest.NewServer(http.NotFoundHandler())
	defer other.Close()
	s.Fails(t, 1, "", "status 404, and no health report", "health", "--address", other.Listener.Addr().String())
	s.Fails(t, 2, "", "must be HOST:PORT", "health", "--address", "7433")
	s.Fails(t, 2, "", "must be HOST:PORT", "work", "--exec", "true", "--address", "7433")
}
