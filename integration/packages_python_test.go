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

// installEachWay installs the package in a folder of source from a git URL, a path and a wheel, each into a new environment, and passes
// that one's interpreter to check. pip has no index, so the environment gets its libraries from base.
func installEachWay(t *testing.T, base, source, folder, extra string, libraries []string, check func(t *testing.T, way, python string)) {
	t.Helper()
	pip := func(t *testing.T, args ...string) {
		t.Helper()
		args = append([]string{"-m", "pip", "--quiet", "--no-cache-dir"}, args...)
		outputIn(t, t.TempDir(), base, append(args, "--no-index", "--no-build-isolation", "--no-deps")...)
	}
	archives, path := t.TempDir(), filepath.Join(source, folder)
	pip(t, "wheel", "--wheel-dir", archives, path)
	url := "git+file://" + source + "@" + outputIn(t, source, "git", "rev-parse", "HEAD") + "#subdirectory=" + folder
	if extra != "" {
		url = "pgqueue" + extra + " @ " + url
	}
	wheel := filepath.Join(archives, "pgqueue-"+projectVersion(t)+"-py3-none-any.whl")
	for way, spec := range map[string]string{"git": url, "path": path + extra, "wheel": wheel} {
		t.Run(way, func(t *testing.T) {
			python, site := pythonEnvironment(t, base, libraries...)
			pip(t, "install", "--no-compile", "--target", site, spec)
			wantInstalled(t, filepath.Join(site, "pgqueue"), "../clients/python/worker")
			got := outputIn(t, site, python, "-c", `import importlib.metadata as m, pgqueue
print(pgqueue.__version__, *(f.read_text() for f in m.files("pgqueue") if f.name == "LICENSE"))`)
			if want := projectVersion(t) + " " + strings.TrimSpace(readText(t, "../LICENSE")); got != want {
				t.Errorf("the package has\n%s\nwant\n%s", got, want)
			}
			check(t, way, python)
		})
	}
}

func wantRequirements(t *testing.T, python, want string) {
	t.Helper()
	got := outputIn(t, t.TempDir(), python, "-c", `import importlib.metadata as m, re
print(*(re.sub("[ ()'\"]", "", r) for r in m.requires("pgqueue") if "psycopg" in r or "extra" not in r))`)
	if got != want {
		t.Errorf("the package requires %s, want %s", got, want)
	}
}

// installReleasedPython runs the install commands and the examples that releases have documented, with only psycopg2.
func installReleasedPython(t *testing.T, source string) {
	installEachWay(t, debianPython, source, "examples/python", "", []string{"psycopg2"}, func(t *testing.T, way, python string) {
		wantRequirements(t, python, "psycopg2>=2.9")
		if way == "wheel" {
			runDocumentedOrderExamples(t, python, "python", t.TempDir(), ".py")
		}
	})
}

// installPython runs the install commands and the examples of docs/clients/python.md, without psycopg2.
func installPython(t *testing.T, source string) {
	libraries := []string{"psycopg", "psycopg_c", "typing_extensions", "asyncpg"}
	installEachWay(t, pythonWithLibraries(t), source, "clients/python", "[psycopg]", libraries, func(t *testing.T, way, python string) {
		wantRequirements(t, python, "psycopg>=3.1;extra==psycopg psycopg2>=2.9;extra==psycopg2")
		page := readText(t, "../docs/clients/python.md")
		switch way {
		case "git", "path":
			runOrderExample(t, page, python, "python", t.TempDir(), ".py")
		case "wheel":
			runPythonPage(t, page, python)
			eachReleasedPage(t, "docs/clients/python.md", func(t *testing.T, page string) { runPythonPage(t, page, python) })
		}
	})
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
