package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"html"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/sync/errgroup"

	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

// cliEnv is the environment variable that has the path of the CLI.
const cliEnv = "PGQUEUE_BENCH_CLI"

// runCLI runs the CLI, and calls line for each line of its output.
func (c *driverCall) runCLI(ctx context.Context, line func(string), args ...string) error {
	cmd := exec.CommandContext(ctx, os.Getenv(cliEnv), args...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.StdoutPipe()
	if err = errors.Join(err, cmd.Start()); err != nil {
		return err
	}
	var reading errgroup.Group
	ended := make(chan struct{})
	reading.Go(func() error {
		defer close(ended)
		return eachLine(out, line)
	})
	// The peak that wait4 reports would include the memory of this process, so it is sampled instead. That fails once the CLI has exited.
	for running := true; running; {
		select {
		case <-ended:
			running = false
		case <-time.After(10 * time.Millisecond):
			if _, peak, err := memoryOf(cmd.Process.Pid); err == nil {
				c.memory = max(c.memory, peak)
			}
		}
	}
	if err := errors.Join(reading.Wait(), cmd.Wait()); err != nil {
		return fmt.Errorf("pgqueue %s: %w: %s", args[0], err, stderr.String())
	}
	return nil
}

func eachLine(r io.Reader, line func(string)) error {
	lines := bufio.NewScanner(r)
	for lines.Buffer(nil, 1<<24); lines.Scan(); {
		line(lines.Text())
	}
	return lines.Err()
}

// countCLI runs the CLI, and counts the lines of its output that begin with prefix.
func (c *driverCall) countCLI(ctx context.Context, prefix string, args ...string) (n int, err error) {
	err = c.runCLI(ctx, func(line string) {
		if strings.HasPrefix(line, prefix) {
			n++
		}
	}, args...)
	return n, err
}

// importJobs writes the jobs to a file, and has the CLI enqueue it.
func (c *driverCall) importJobs(ctx context.Context, jobs []job) (created int, err error) {
	file, err := os.CreateTemp("", "pgqueue-bench")
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, os.Remove(file.Name())) }()
	buffered := bufio.NewWriter(file)
	for _, j := range jobs {
		err = errors.Join(err, json.NewEncoder(buffered).Encode(c.item(j)))
	}
	if err := errors.Join(err, buffered.Flush(), file.Close()); err != nil {
		return 0, err
	}
	c.begin()
	return c.countCLI(ctx, "CREATED", "enqueue", "--ndjson", file.Name())
}

// cliActions start a process for each request, so their cost includes its start and its new sessions.
func cliActions(context.Context, *pgxpool.Pool) (actions, error) {
	bulk := func(ctx context.Context, c *driverCall) (int, error) {
		return c.Count, c.runCLI(ctx, func(string) {}, c.Action, "--status", c.Status, "--yes") // it fails unless it acts on all
	}
	read := func(command string) func(context.Context, *driverCall) (int, error) {
		return repeating(func(ctx context.Context, c *driverCall) (answer string, err error) {
			err = c.runCLI(ctx, func(line string) { answer += line + "\n" }, command)
			return answer, err
		})
	}
	return actions{
		"enqueue": func(ctx context.Context, c *driverCall) (int, error) {
			if c.Batch > 1 {
				return c.enqueue(c.Count, func(jobs []job) (int, error) { return c.importJobs(ctx, jobs) })
			}
			return c.enqueue(1, func(jobs []job) (int, error) {
				payload, err := json.Marshal(jobs[0])
				if err != nil {
					return 0, err
				}
				return c.countCLI(ctx, "CREATED", "enqueue", taskName, "--payload", string(payload), "--active-key", jobs[0].key())
			})
		},
		"work": func(ctx context.Context, c *driverCall) (int, error) {
			err := c.runCLI(ctx, func(line string) {
				if strings.HasSuffix(line, "handled") {
					_ = c.handle(job{}) // it cannot fail, because this driver is not asked for failures
				}
			}, "work", "--drain", "--concurrency", strconv.Itoa(c.Slots), "--exec", "echo handled")
			return c.handled, err
		},
		"cancel": bulk, "discard": bulk, "retry": bulk,
		"count": read("stats"), "list": read("tasks"),
		"export": func(ctx context.Context, c *driverCall) (int, error) { return c.countCLI(ctx, "{", "export") },
	}, nil
}

// browser requests the pages of the web UI, which runs in this process.
type browser struct{ *httptest.Server }

// visit serves a new web UI, whose caches are empty, until f returns.
func visit[T any](client *pgqueue.Client, f func(browser) (T, error)) (T, error) {
	ui := pgqueueui.New(client, pgqueueui.Options{AllowWrite: true, Logger: quietLogger()})
	defer ui.Close()
	server := httptest.NewServer(ui)
	defer server.Close()
	return f(browser{server})
}

// open requests a page, and reloads it while it contains busy. It posts form, if that is not nil. It returns the last page and its path.
func (b browser) open(ctx context.Context, path string, form url.Values, busy string) (page, last string, err error) {
	for {
		var response *http.Response
		if form == nil {
			response, err = b.Client().Get(b.URL + path)
		} else {
			response, err = b.Client().PostForm(b.URL+path, form)
		}
		if err != nil {
			return "", "", err
		}
		body, err := io.ReadAll(response.Body)
		if err = errors.Join(err, response.Body.Close()); err == nil && response.StatusCode != http.StatusOK {
			err = fmt.Errorf("%s: %s", path, response.Status)
		}
		page, path, form = string(body), response.Request.URL.RequestURI(), nil
		if err != nil || busy == "" || !strings.Contains(page, busy) {
			return page, path, err
		}
		if err := pause(ctx, 50*time.Millisecond); err != nil {
			return "", "", err
		}
	}
}

// submittedInput matches the fields of a confirmation that are sent if the user changes nothing.
var submittedInput = regexp.MustCompile(`<input type="hidden" name="(\w+)" value="([^"]*)"|<input type="checkbox" name="(\w+)" value="([^"]*)" checked`)

// act previews a bulk action, confirms it, and waits for its end.
func (b browser) act(ctx context.Context, action, status string) error {
	const refreshing = `hx-trigger="every 1s"`
	page, path, err := b.open(ctx, "/sweeps?do="+action+"&status="+status, nil, refreshing)
	if err != nil {
		return err
	}
	form := url.Values{}
	for _, input := range submittedInput.FindAllStringSubmatch(page, -1) {
		form.Add(input[1]+input[3], html.UnescapeString(input[2]+input[4]))
	}
	if action == "retry" && !form.Has("skip_duplicates") {
		return errors.New("the form does not skip duplicates")
	}
	_, _, err = b.open(ctx, path, form, refreshing)
	return err
}

func uiActions(ctx context.Context, pool *pgxpool.Pool) (actions, error) {
	client, err := pgqueue.NewClient(ctx, pool, pgqueue.Config{Logger: quietLogger()})
	bulk := func(ctx context.Context, c *driverCall) (int, error) {
		return visit(client, func(b browser) (int, error) { return c.Count, b.act(ctx, c.Action, c.Status) })
	}
	read := func(path, busy string) func(context.Context, *driverCall) (int, error) {
		return repeating(func(ctx context.Context, _ *driverCall) (string, error) {
			return visit(client, func(b browser) (string, error) {
				page, _, err := b.open(ctx, path, nil, busy)
				return page, err
			})
		})
	}
	return actions{
		"discard": bulk, "retry": bulk,
		"count": read("/", "Loading task counts"), "list": read("/tasks", "Still counting"),
		"export": func(context.Context, *driverCall) (int, error) {
			return visit(client, func(b browser) (lines int, err error) {
				response, err := b.Client().Get(b.URL + "/export")
				if err != nil {
					return 0, err
				}
				err = eachLine(response.Body, func(string) { lines++ })
				return lines, errors.Join(err, response.Body.Close())
			})
		},
	}, err
}
