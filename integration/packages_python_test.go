package integration_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
)

// pythonWithLibraries returns the interpreter that python_libraries in .ci/lib.sh installs, or skips the test.
func pythonWithLibraries(t *testing.T) string {
	t.Helper()
	python := os.Getenv("PGQUEUE_TEST_PYTHON")
	if python == "" {
		t.Skip("needs psycopg 3, asyncpg, SQLAlchemy 2 and Django 6: run .ci/examples, or set PGQUEUE_TEST_PYTHON")
	}
	return python
}

// pythonEnvironment creates a virtual environment with only the named libraries of base. It returns its interpreter and site-packages.
func pythonEnvironment(t *testing.T, base string, libraries ...string) (python, site string) {
	t.Helper()
	dir := t.TempDir()
	site = outputIn(t, dir, base, append([]string{"-c", `import importlib.util, pathlib, sys, venv
venv.create(".", symlinks=True)
[site] = pathlib.Path.cwd().glob("lib/python*/site-packages")
for name in sys.argv[1:]:
    spec = importlib.util.find_spec(name)
    path = pathlib.Path((spec.submodule_search_locations or [spec.origin])[0])
    for source in path, *path.parent.glob(name + "-*-info"):
        (site / source.name).symlink_to(source)
print(site)`}, libraries...)...)
	return filepath.Join(dir, "bin/python"), site
}

// installPython installs the package of source from a git URL, a path and a wheel, each into a new environment without psycopg2, and runs
// the examples of docs/clients/python.md. pip has no index, so the environment gets its libraries from pythonWithLibraries.
func installPython(t *testing.T, source string) {
	const pagePath = "docs/clients/python.md"
	base, page := pythonWithLibraries(t), readText(t, "..", pagePath)
	pip := func(t *testing.T, args ...string) {
		t.Helper()
		args = append([]string{"-m", "pip", "--quiet", "--no-cache-dir"}, args...)
		outputIn(t, t.TempDir(), base, append(args, "--no-index", "--no-build-isolation", "--no-deps")...)
	}
	archives, path := t.TempDir(), filepath.Join(source, "clients/python")
	pip(t, "wheel", "--wheel-dir", archives, path)
	url := "git+file://" + source + "@" + outputIn(t, source, "git", "rev-parse", "HEAD") + "#subdirectory=clients/python"
	wheel := filepath.Join(archives, "pgqueue-"+projectVersion(t)+"-py3-none-any.whl")
	for way, spec := range map[string]string{"git": "pgqueue[psycopg] @ " + url, "path": path + "[psycopg]", "wheel": wheel} {
		t.Run(way, func(t *testing.T) {
			python, site := pythonEnvironment(t, base, "psycopg", "psycopg_c", "typing_extensions", "asyncpg", "sqlalchemy")
			pip(t, "install", "--no-compile", "--target", site, spec)
			wantInstalled(t, filepath.Join(site, "pgqueue"), "../clients/python/worker")
			wantMetadata(t, python)
			if way == "wheel" {
				runPythonPage(t, page, python)
				t.Run("released page", func(t *testing.T) { runPythonPage(t, releasedText(t, pagePath), python) })
			} else {
				runOrderExample(t, page, python)
			}
		})
	}
}

// wantMetadata checks the version, the license and the requirements of the installed package.
func wantMetadata(t *testing.T, python string) {
	t.Helper()
	got := outputIn(t, t.TempDir(), python, "-c", `import importlib.metadata as m, pgqueue, re
print(*(re.sub("[ ()'\"]", "", r) for r in m.requires("pgqueue") if "psycopg" in r or "extra" not in r))
print(pgqueue.__version__, *(f.read_text() for f in m.files("pgqueue") if f.name == "LICENSE"))`)
	const requirements = "psycopg>=3.1;extra==psycopg psycopg2>=2.9;extra==psycopg2"
	if want := requirements + "\n" + projectVersion(t) + " " + strings.TrimSpace(readText(t, "../LICENSE")); got != want {
		t.Errorf("the package has\n%s\nwant\n%s", got, want)
	}
}

// runOrderExample runs the first two examples in the text of the Python page. The first is a worker, and the second is a producer that
// places an order and pays for it.
func runOrderExample(t *testing.T, page, python string) {
	t.Helper()
	blocks := regexp.MustCompile("(?s)```python\n(.*?)```").FindAllStringSubmatch(page, 2)
	if len(blocks) != 2 || strings.Count(blocks[0][1], "\n") > 20 {
		t.Fatalf("want a worker of at most 20 lines and a producer: %q", blocks)
	}
	app, s := t.TempDir(), newExampleEnv(t, "")
	worker := s.example(t, python, writeText(t, app, "worker.py", blocks[0][1]))
	s.succeeds(t, python, writeText(t, app, "producer.py", blocks[1][1]))
	s.await(t, worker, "ship the order", "pgqueue.task, public.shop_reservation where status = 'SUCCESSFUL' and state = 'shipped'")

	Exec(t, s.pool, `select pgqueue.enqueue('fulfill_order', '{"order_id": 2}', queue => 'orders', active_key => '2')`)
	s.await(t, worker, "wait for the payment", "pgqueue.task t, pgqueue.list_steps(t.id) s where t.status = 'READY' and s.state = 'WAITING'")
	Exec(t, s.pool, "select pgqueue.send_signal('paid', 'true', task_name => 'fulfill_order', active_key => '2')")
	s.await(t, worker, "ship the second order", "public.shop_reservation where order_id = 2 and state = 'shipped'")
	worker.Signal(t, syscall.SIGTERM)
	s.stopped(t, worker, languages[0], syscall.SIGTERM)
	if n := strings.Count(worker.Stdout.String(), "charging"); n != 2 {
		t.Errorf("%d charges for two orders", n)
	}
}

// runPythonPage runs every example of the page. Each begins with a comment that names its file.
func runPythonPage(t *testing.T, page, python string) {
	t.Helper()
	app, s := t.TempDir(), newExampleEnv(t, "")
	var programs []string
	for _, block := range regexp.MustCompile("(?s)```python\n(.*?)\n(.*?)```").FindAllStringSubmatch(page, -1) {
		name := strings.TrimPrefix(block[1], "# ")
		if path := writeText(t, app, name, block[2]); name != "service.py" && !strings.HasSuffix(name, "shop.py") {
			programs = append(programs, path)
		}
	}
	outputIn(t, app, python, "-c", `import sys, unittest
sys.modules["psycopg"] = None  # importing it fails
unittest.main("test_shop")`)

	s.Environ = append(s.Environ, "HOST=127.0.0.1", "PORT=0")
	service := s.example(t, python, filepath.Join(app, "service.py"))
	for _, program := range programs {
		s.succeeds(t, python, program)
	}
	Exec(t, s.pool, `select pgqueue.enqueue('fulfill_order', '{"order_id": 1}')`) // goes to the declared queue, and cannot reserve again
	service.Stderr.Await(t, "Traceback", 1)
	s.await(t, service, "have a schedule", "pgqueue.list_schedules() where owner = 'shop'")
	service.Signal(t, syscall.SIGTERM)
	if code := service.Wait(t); code != 0 {
		t.Errorf("exit code %d\n%s", code, &service.Stderr)
	}
}
