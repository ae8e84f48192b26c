package integration_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// checkVersionRules takes a small repository through two releases, and runs .ci/check-version after each change. Then it checks
// the rules for the changelog, which .ci/record-release shares.
func checkVersionRules(t *testing.T) {
	dir := t.TempDir()
	noError(t, os.CopyFS(filepath.Join(dir, ".ci"), os.DirFS("../.ci")))
	s := djangoShell{dir, os.Environ()}
	const functions = `
		commit() { git add --all; git -c user.name=test -c user.email=test@example.com -c commit.gpgsign=false commit -qm Change; }
		record() { commit; git rev-parse --short HEAD >>tools/compat/releases.txt; commit; }
		heading() { printf '# Changelog\n\n## %s\n\n## 0.0.0 (schema 1)\n' "$1" >CHANGELOG.md; }
		version() {
			echo "  \"version\": \"$1\"," >package.json
			echo "export const version = '$1';" >clients/node/worker/index.js
			echo "__version__ = \"$1\"" >clients/python/worker/__init__.py
			echo "const ownSchema = $(ls sql | wc -l | xargs)" >pgqueue/client.go
		}
		`
	s.want(t, functions+`git init -q; mkdir -p pgqueue sql tools/compat clients/node/worker clients/python/worker
		touch sql/001.sql code; version 0.0.0; heading Unreleased; record`, "")
	for _, step := range []struct{ change, rejection string }{
		{"echo 1 >code", "put 0.1.0 in"},
		{"version 0.1.9", ""},
		{"git checkout -q clients/node", "index.js has version 0.0.0"},
		{"version 0.1.9; git checkout -q clients/python", "__init__.py has version 0.0.0"},
		{"version 0.1.9; record; git tag v0.1.9", ""},
		{"touch README.md; commit", ""},
		{"git tag v1.0.0", "tagged v1.0.0"},
		{"echo 2 >code; commit", "put 0.1.10 in"},
		{"echo 3 >code; record", "put 0.1.10 in"},
		{"version 0.1.8", "put 0.1.10 in"},
		{"version 0.2.0", "put 0.1.10 in"},
		{"version 0.1.10", ""},
		{"touch sql/002.sql", "put 0.2.0 in"},
		{"version 0.2.0; record", ""},
	} {
		check := ".ci/check-version"
		if step.rejection != "" {
			check = "! " + check
		}
		s.want(t, functions+step.change+"; "+check, step.rejection)
	}
	for _, step := range []struct{ script, output string }{
		{"heading 'Unreleased (schema 2)'; echo 4 >code; version 0.2.1; commit; ! .ci/record-release", `rename it to "0.2.1 (schema 2)"`},
		{"echo 5 >code; record; ! .ci/record-release --check", `rename it to "0.2.1 (schema 2)"`},
		{"heading '0.2.1 (schema 2)'; commit; .ci/record-release --check", "recorded as"},
		{"heading '0.2.1 (schema 2, commit 1234567)'; commit; .ci/record-release --check", "recorded as"},
		{"echo 6 >code; version 0.2.2; ! .ci/check-version", `add "Unreleased (schema 2)" above it`},
		{"heading '0.2.2 (schema 20)'; ! .ci/check-version", `add "Unreleased (schema 2)" above it`},
		{"heading 'Unreleased (schema 2)'; .ci/check-version", "version 0.2.2 follows"},
	} {
		s.want(t, functions+step.script, step.output)
	}
}

// installOverRelease runs each install command of the manual twice: while the repository has the previous release, and then with the
// working tree's files. The second run must replace the package.
func installOverRelease(t *testing.T) {
	released := releasedCheckout(t)
	for page, count := range map[string]int{"django.md": 1, "python.md": 3, "node.md": 2} {
		commands := regexp.MustCompile("`((?:pip|npm) (?:install|wheel) .*?)`").FindAllStringSubmatch(readText(t, "../docs/clients", page), -1)
		if len(commands) != count {
			t.Errorf("%s has the install commands %q, want %d", page, commands, count)
		}
		for i, command := range commands {
			t.Run(fmt.Sprint(page, " ", i+1), func(t *testing.T) {
				t.Parallel()
				s, installed, folder := newInstallTarget(t, command[1])
				repository := filepath.Join(s.dir, "../pgqueue")
				for _, files := range []string{released, ".."} {
					commitFiles(t, repository, files)
					ref := outputIn(t, repository, "git", "rev-parse", "HEAD")
					script := strings.NewReplacer("URL", "file://localhost"+repository, "REF", ref).Replace(command[1])
					if strings.HasPrefix(script, "pip wheel") {
						script = "rm -f *.whl; " + script + "; pip install *.whl"
					}
					s.want(t, `pip() { "$PYTHON" -m pip "$@"; }; `+script, "")
					wantInstalled(t, installed, filepath.Join(files, folder))
				}
			})
		}
	}
}

// newInstallTarget creates an application for a command of pip or npm. It returns a shell there, the directory that the command will install
// the package's files in, and their folder in this repository.
func newInstallTarget(t *testing.T, command string) (s djangoShell, installed, folder string) {
	t.Helper()
	app := filepath.Join(t.TempDir(), "app")
	noError(t, os.Mkdir(app, 0o700))
	if strings.HasPrefix(command, "npm") {
		writeText(t, app, "package.json", "{}")
		env := append(os.Environ(), "npm_config_prefer_offline=true", "npm_config_audit=false", "npm_config_fund=false")
		return djangoShell{app, env}, filepath.Join(app, "node_modules/pgqueue/clients/node/worker"), "clients/node/worker"
	}
	python, site := pythonEnvironment(t, pythonWithLibraries(t), "pip", "setuptools", "_distutils_hack", "psycopg", "typing_extensions")
	// pip reads PIP_NO_BUILD_ISOLATION as the value of "build isolation", so 0 turns that off.
	env := append(os.Environ(), "PYTHON="+python, "PIP_NO_INDEX=1", "PIP_NO_CACHE_DIR=1", "PIP_NO_BUILD_ISOLATION=0")
	return djangoShell{app, env}, filepath.Join(site, "pgqueue"), "clients/python/worker"
}
