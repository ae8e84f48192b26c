//go:build unix

package devserver

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	embeddedpostgres "github.com/fergusstrange/embedded-postgres/v2"

	"github.com/pgqueue/pgqueue/internal/slow"
)

// repository is a fake download server. Its archives contain stub PostgreSQL binaries that only print a version.
type repository struct {
	archives map[string][]byte
	requests atomic.Int64
	half     chan struct{} // if not nil, ServeHTTP writes half of the archive, sends on this channel and stalls
}

func (r *repository) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	r.requests.Add(1)
	archive := r.archives[path.Base(request.URL.Path)]
	w.Header().Set("Content-Length", fmt.Sprint(len(archive)))
	if r.half != nil {
		fmt.Fprintf(w, "%s", archive[:len(archive)/2])
		w.(http.Flusher).Flush()
		r.half <- struct{}{}
		<-request.Context().Done()
		return
	}
	fmt.Fprintf(w, "%s", archive)
}

func (r *repository) serve(t *testing.T) (mirror string) {
	t.Helper()
	server := httptest.NewServer(r)
	t.Cleanup(server.Close)
	return MirrorEnv + "=" + server.URL
}

func archiveOf(t *testing.T, folder string) []byte {
	t.Helper()
	var archive bytes.Buffer
	packed := gzip.NewWriter(&archive)
	files := tar.NewWriter(packed)
	for _, name := range append([]string{"psql", "createdb"}, all...) {
		text := "#!/bin/sh\necho 'postgres (PostgreSQL) 18.6'\n"
		header := &tar.Header{Name: folder + "/bin/" + name, Typeflag: tar.TypeReg, Mode: 0o755, Size: int64(len(text))}
		if err := files.WriteHeader(header); err != nil {
			t.Fatal(err)
		}
		if _, err := files.Write([]byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(files.Close(), packed.Close()); err != nil {
		t.Fatal(err)
	}
	return archive.Bytes()
}

// buildWithFakeChecksums fills r with fake archives, and returns the path of a test binary that accepts them. The embedded-postgres library
// has the checksums of the real archives built in, so this compiles the package's tests against a copy of the library that has the fake
// archives' checksums.
func buildWithFakeChecksums(t *testing.T, r *repository) (test string) {
	t.Helper()
	dir := t.TempDir()
	run := func(args ...string) string {
		t.Helper()
		out, err := exec.Command("go", args...).CombinedOutput()
		if err != nil {
			t.Fatalf("go %s: %v\n%s", strings.Join(args, " "), err, out)
		}
		return strings.TrimSpace(string(out))
	}
	const name = "github.com/fergusstrange/embedded-postgres/v2"
	library := filepath.Join(dir, "library")
	if err := os.CopyFS(library, os.DirFS(run("list", "-m", "-f", "{{.Dir}}", name))); err != nil {
		t.Fatal(err)
	}
	manifest := filepath.Join(library, "internal", "binaries", "manifest.json")
	text, err := os.ReadFile(manifest)
	if err != nil {
		t.Fatal(err)
	}
	var known map[string]map[string]string
	if err := json.Unmarshal(text, &known); err != nil {
		t.Fatal(err)
	}
	r.archives = map[string][]byte{}
	for file, entry := range known {
		if strings.HasPrefix(file, "postgresql-"+string(embeddedpostgres.V18)+"-") {
			r.archives[file] = archiveOf(t, strings.TrimSuffix(file, ".tar.gz"))
			entry["sha256"] = fmt.Sprintf("%x", sha256.Sum256(r.archives[file]))
		}
	}
	if text, err = json.Marshal(known); err != nil {
		t.Fatal(err)
	}
	mod := run("env", "GOMOD")
	if err := errors.Join(
		os.WriteFile(manifest, text, 0o644),
		copyFile(mod, filepath.Join(dir, "go.mod")),
		copyFile(strings.TrimSuffix(mod, ".mod")+".sum", filepath.Join(dir, "go.sum")),
	); err != nil {
		t.Fatal(err)
	}
	run("mod", "edit", "-replace", name+"="+library, filepath.Join(dir, "go.mod"))
	test = filepath.Join(dir, "devserver.test")
	run("test", "-c", "-modfile", filepath.Join(dir, "go.mod"), "-o", test, ".")
	return test
}

func copyFile(from, to string) error {
	text, err := os.ReadFile(from)
	return errors.Join(err, os.WriteFile(to, text, 0o644))
}

func TestFetch(t *testing.T) {
	slow.Long(t)
	r := &repository{half: make(chan struct{})}
	test, mirror := buildWithFakeChecksums(t, r), r.serve(t)
	dir := sharedDir(t)
	fetching := func() *exec.Cmd {
		cmd := helperCommand(t, "fetch", mirror, "DIR="+dir)
		cmd.Path = test
		return cmd
	}

	killed := fetching()
	if err := killed.Start(); err != nil {
		t.Fatal(err)
	}
	<-r.half
	killHelper(t, killed)
	r.half = nil
	r.requests.Store(0)

	// As in go test ./..., several processes start concurrently with an empty cache.
	const processes = 5
	var found, stderr [processes]strings.Builder
	var group sync.WaitGroup
	for i := range processes {
		cmd := fetching()
		cmd.Stdout, cmd.Stderr = &found[i], &stderr[i]
		group.Go(func() {
			if err := cmd.Run(); err != nil {
				t.Errorf("%v\n%s", err, &stderr[i])
			}
		})
	}
	group.Wait()
	var lines string
	for i := range processes {
		lines += stderr[i].String()
		if version, folder, _ := strings.Cut(strings.TrimSpace(found[i].String()), " "); version != "18.6" || !strings.HasPrefix(folder, dir) {
			t.Errorf("process %d found %q", i, &found[i])
		}
	}
	if n := r.requests.Load(); n != 1 || strings.Count(lines, "\n") != 1 || !strings.Contains(lines, "PGBIN") {
		t.Errorf("%d requests, and the processes say %q", n, lines)
	}

	_, folder, _ := strings.Cut(strings.TrimSpace(found[0].String()), " ")
	who, err := serverAccount()
	if err != nil {
		t.Fatal(err)
	}
	if out, err := command(t.Context(), who, "/", filepath.Join(folder, "postgres")).CombinedOutput(); err != nil {
		t.Errorf("the server's account cannot run the programs: %v\n%s", err, out)
	}
}

// A download must fail if the archive does not match the library's built-in checksum, or if the mirror is unreachable.
func TestFetchFails(t *testing.T) {
	slow.Test(t)
	r := &repository{}
	name, url, _ := strings.Cut(r.serve(t), "=")
	for address, want := range map[string]string{url: "SHA-256 mismatch", "http://127.0.0.1:1": "connection refused"} {
		t.Setenv(name, address)
		dir := sharedDir(t)
		for range 2 { // the first try must leave nothing that the second mistakes for the binaries
			if found, err := fetchInto(t.Context(), dir); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %v, %v; want %s", address, found, err, want)
			}
		}
	}
}
