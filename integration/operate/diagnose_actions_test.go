package operate_test

import (
	"html"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

// These add tasks that a finding is about, beside others that its remedy must leave alone.
const (
	unhandledReports = `select pgqueue.open_lease('a', '1 hour', '{mail}', '{send}'), pgqueue.open_lease('b', '1 hour', '{reports}', '{report}');
		select pgqueue.enqueue('report', queue => q) from unnest('{mail,mail,reports}'::text[]) q`
	outageOfThreeTypes = `select pgqueue.enqueue(n, max_attempts => 1) from unnest('{a,b,c}'::text[]) n, generate_series(1, 6);
		select pgqueue.enqueue('unrelated', max_attempts => 1);
		select pgqueue.fail(id, lease_number, 'HTTP 503') from pgqueue.claim(pgqueue.open_lease('w', '1 hour'), max_tasks => 100)`
	twoDeadWorkers = `select pgqueue.enqueue('render', max_attempts => 1) from generate_series(1, 3);
		select pgqueue.claim(pgqueue.open_lease('first', '1 hour'), max_tasks => 2);
		select pgqueue.claim(pgqueue.open_lease('second', '1 hour'));
		update pgqueue.lease set expires_at = renewed_at where worker in ('first', 'second');
		select pgqueue.reap_lost()`
)

// Q39: the statement, the command and the button of a finding change exactly the tasks that it describes.
func TestQ39_RemediesHaveTheScopeOfTheirFindings(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	bin := CLIBinary(t)
	for _, c := range []struct{ setup, check, action, description, changed string }{
		{unhandledReports, "waiting_tasks", "discard", "No worker of queue mail can run report", "mail report, mail report"},
		{twoDeadWorkers, "lost_tasks", "retry", "Worker first died or lost its connection, and 2 of its tasks are LOST", "default render, default render"},
		{
			outageOfThreeTypes, "failures", "retry", "In all, 18 tasks of 3 failing types are FAILED or LOST: a (6), b (6), c (6).",
			strings.Repeat("default a, ", 6) + strings.Repeat("default b, ", 6) + strings.Repeat("default c, ", 5) + "default c",
		},
	} {
		for name, follow := range map[string]func(*testing.T, CLIEnv, *Env){
			"statement": func(t *testing.T, _ CLIEnv, e *Env) { Exec(t, e.Pool, remedyStatements(t, e, c.check)[0]) },
			"command": func(t *testing.T, cli CLIEnv, _ *Env) {
				CLIEnv{Bin: "sh", Environ: cli.Environ}.Run(t, "", "-c", `"$0" `+remedy(t, cli, c.action)+" --yes", bin)
			},
			"buttons": func(t *testing.T, _ CLIEnv, e *Env) {
				pressButtons(t, e, c.description, c.action, c.check == "failures")
			},
		} {
			t.Run(c.check+"/"+name, func(t *testing.T) {
				cli, e := NewCLIEnv(t, bin)
				Exec(t, e.Pool, c.setup)
				WantInOutput(t, Show(Problems(t, e.Pool, gen.DiagnoseParams{Namespace: &e.NS})), c.description)
				follow(t, cli, e)
				const changed = `select string_agg(queue || ' ' || name, ', ' order by name) from pgqueue.task_view
					where status::text = case $1 when 'retry' then 'READY' else 'DISCARDED' end`
				if got := Value[string](t, e.Pool, changed, c.action); got != c.changed {
					t.Errorf("the remedy has changed %s", got)
				}
			})
		}
	}
}

// pressButtons confirms the first button for an action on the web UI's overview, or all of them.
func pressButtons(t *testing.T, e *Env, description, action string, all bool) {
	t.Helper()
	site := e.UI(t, pgqueueui.Options{AllowWrite: true})
	page := site.GetWhenLoaded(t, "/", description).Text
	buttons := regexp.MustCompile(`class="button" href="(sweeps\?do=`+action+`&[^"]*)"`).FindAllStringSubmatch(page, -1)
	if !all {
		buttons = buttons[:1]
	}
	for _, button := range buttons {
		path := site.Send(t, http.MethodGet, "/"+html.UnescapeString(button[1]), nil, nil).RedirectPath(t)
		site.GetWhenLoaded(t, path, `class="confirm"`)
		site.Send(t, http.MethodPost, path, url.Values{}, nil)
		site.GetWhenLoaded(t, path, "Done:")
	}
}

// Q39: the total includes the failures that the sample misses, and doctor prints one retry for all types.
func TestQ39_OutageHasATotalAndOneRemedy(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	cli, e := NewCLIEnv(t, CLIBinary(t))
	Exec(t, e.Pool, outageOfThreeTypes)
	Exec(t, e.Pool, "update pgqueue.task set started_at = now() - interval '2 hours', finished_at = now() - interval '2 hours' "+
		"where finished_at is not null")
	e.ArchiveAll(t)
	Exec(t, e.Pool, outageOfThreeTypes)
	out := visibleText(cli.Fails(t, 1, "", "", "doctor"))
	WantInOutput(t, out, "In all, 36 tasks of 3 failing types", "`pgqueue retry --status FAILED,LOST --name a --name b --name c`",
		"`pgqueue pause --name a --name b --name c`", "6 of the last 6 tasks of type c failed, 6 of them permanently. In all, 12 are FAILED or LOST.")
	if strings.Count(out, "pgqueue retry") != 1 || strings.Contains(out, "discard") {
		t.Errorf("doctor prints more than one retry:\n%s", out)
	}
}

// The CLI and the web UI of 0.46 take a remedy's SQL apart with these patterns. Its CLI overlooks all filters but the statuses and the type,
// and its web UI all but those and the queue.
func TestQ39_PreviousReleaseFindsNoWiderAction(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	var (
		command     = regexp.MustCompile(`pgqueue.find_tasks\('{[A-Z,]+}', '`)
		button      = regexp.MustCompile(`pgqueue\.(retry|discard|discard_many|cancel|change_tasks)\(`)
		otherFilter = regexp.MustCompile(`(task_names|error_contains) =>`)
	)
	for check, setup := range map[string]string{"waiting_tasks": unhandledReports, "lost_tasks": twoDeadWorkers, "failures": outageOfThreeTypes} {
		_, e := NewCLIEnv(t, "")
		Exec(t, e.Pool, setup)
		statement := remedyStatements(t, e, check)[0]
		if command.MatchString(statement) || button.MatchString(statement) && otherFilter.MatchString(statement) {
			t.Errorf("0.46 would offer more than %s", statement)
		}
	}
}
