package integration_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// TestDrill installs each client outside the checkout. Two replicas in its production configuration then run 2,000 tasks through five
// restarts of the server, a full pool and a rolling stop. No task may be lost, no effect repeated, and no process may crash.
func TestDrill(t *testing.T) {
	slow.Long(t)
	needLanguages(t)
	source := commitCheckout(t)
	for _, name := range []string{"go", "python", "django", "django pool", "node"} {
		t.Run(name, func(t *testing.T) {
			c := newDedicatedEnv(t, "", conformanceWorkers[name])
			c.install(t, source)
			c.set("CONCURRENCY=10", "POLL_SECONDS=2", "SHUTDOWN_SECONDS=20", "GRACE_SECONDS=5")
			hog := "wait" // Django's page has no pool.
			if name != "django" {
				hog = "hog"
				c.set("POOL_SIZE=10")
			}
			c.drill(t, hog)
		})
	}
}

// install builds the conformance program in a new directory, with the package installed from the repository at source.
func (c *conformanceEnv) install(t *testing.T, source string) {
	t.Helper()
	app := t.TempDir()
	imports := strings.NewReplacer("from worker import", "from pgqueue import", "../../../examples/node/", "./")
	copyFile := func(name string) string {
		return writeText(t, app, name, imports.Replace(readText(t, source, "integration/conformance", c.language, name)))
	}
	switch c.language {
	case "go":
		const module = "github.com/pgqueue/pgqueue"
		noError(t, os.CopyFS(app, os.DirFS("conformance")))
		writeText(t, app, "go.sum", readText(t, source, "go.sum"))
		outputIn(t, app, "go", "mod", "init", "shop")
		outputIn(t, app, "go", "mod", "edit", "-require", module+"@v0.0.0", "-replace", module+"="+source)
		outputIn(t, app, "go", "build", "-mod=mod", "-buildvcs=false")
		c.command = filepath.Join(app, "shop")
	case "node":
		writeText(t, app, "package.json", `{"type": "module"}`)
		archive := outputIn(t, app, "npm", "pack", "--silent", source)
		outputIn(t, app, "npm", "install", "--prefer-offline", "--no-audit", "--no-fund", "pg", "./"+archive)
		c.command = "node " + copyFile("conformance.js")
	default:
		installPythonPackage(t, source, app)
		c.set("PYTHONPATH=" + app)
		program := "conformance.py"
		if c.language == "django" {
			program = "main.py"
			copyFile("conformance_tasks.py")
		}
		c.command = "PYTHON " + copyFile(program)
	}
}

// installPythonPackage installs the package of the repository at source into the directory app.
func installPythonPackage(t *testing.T, source, app string) {
	t.Helper()
	outputIn(t, app, pythonWithLibraries(t), "-m", "pip", "install", "--no-cache-dir", "--no-index", "--no-build-isolation",
		"--no-deps", "--target", app, filepath.Join(source, "clients/python"))
}

// drill causes eight incidents, each while the workers have a backlog. hog is the handler that fills a pool.
func (c *conformanceEnv) drill(t *testing.T, hog string) {
	const perIncident = 250
	total := 0
	progress := func(effects int) {
		c.await(t, c.p, fmt.Sprint("write ", effects, " effects"), "(select count(*) from public.effect) e where count >= $1", effects)
	}
	load := func() {
		c.addRecords(t, perIncident, 10)
		progress(total + 20)
		total += perIncident
	}
	start := func() *Process {
		known := Value[[]string](t, c.pool, "select array(select worker from pgqueue.lease)")
		c.spawn(t)
		c.await(t, c.p, "open a lease", "pgqueue.lease where worker <> all ($1)", known)
		return c.p
	}
	stop := func(p *Process) {
		p.Signal(t, syscall.SIGTERM)
		if code := p.Wait(t); code != 0 || !strings.Contains(p.Stdout.String(), "stopping") {
			t.Fatalf("a replica has exited before its signal, or with status %d", code)
		}
	}

	c.declareRate(t)
	replicas := []*Process{start(), start()}
	for n := range 5 {
		load()
		c.restartServer(t, n%2 == 1)
	}

	load()
	c.add(t, hog, "hog", "priority => 1")
	Eventually(t, func() bool {
		return strings.Contains(replicas[0].Stdout.String()+replicas[1].Stdout.String(), "started hog")
	},
		func() string { return "no handler has filled its pool" })
	progress(total - 10) // The rest may be waiting for that pool.
	c.release(t, "hog")
	c.reaches(t, "hog", "SUCCESSFUL 1")

	for i, old := range replicas {
		replicas[i] = start()
		load()
		stop(old)
	}
	c.wantRecords(t, 2000)
	for _, p := range replicas {
		stop(p)
	}
	CheckInvariants(t, c.pool)
	t.Logf("%d attempts failed", c.rows(t, "pgqueue.attempt where error is not null"))
}
