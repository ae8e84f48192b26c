//go:build unix

package documents_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/parse"
	"github.com/pgqueue/pgqueue/internal/slow"
)

var (
	searchStatement = regexp.MustCompile(`[^;]*pgqueue\.find_tasks\([^;]*`)
	// A key has far fewer pending tasks than the largest page.
	showsItsEnd = regexp.MustCompile(`f\.next_id|select \* from pgqueue\.find_tasks|active_key => [^;]*max_tasks => 10000`)
)

// find_tasks stops at max_tasks or time_limit, and only its next_id says so.
func TestSearchesShowTheirEnd(t *testing.T) {
	t.Parallel()
	for _, page := range markdownFiles(t) {
		for _, b := range readDocument(t, page).blocks {
			for _, s := range searchStatement.FindAllString(b.text, -1) {
				if b.language == "sql" && !showsItsEnd.MatchString(s) {
					t.Errorf("%s:%d: select f.next_id: %s", page, b.line, s)
				}
			}
		}
	}
}

// incidents has 600 tasks of each kind, behind a backlog of the same type as the retrying ones.
const incidents = `
select count(pgqueue.enqueue(q, queue => q)) from unnest('{mails,orders}'::text[]) q, generate_series(1, 600);
select pgqueue.await_signal(id, lease_number, 'paid', '1 day'), pgqueue.snooze(id, lease_number, '1 day')
from pgqueue.claim(pgqueue.open_lease('w', '1 hour', '{orders}'), '{orders}', 600);
select pgqueue.enqueue_many(jsonb_agg('{"task_name": "member"}'::jsonb) || jsonb_build_object('task_name', 'last', 'after', jsonb_agg(n)))
from generate_series(1, 599) n;
select count(pgqueue.enqueue('failed', queue => 'sent', max_attempts => 1, sequence_key => n::text)),
	count(pgqueue.enqueue('retrying', queue => 'sent'))
from generate_series(1, 600) n;
select pgqueue.fail(id, lease_number, case name when 'failed' then 'connection refused by 7 port 25' else 'HTTP 503' end,
	retry_after => '1 day')
from pgqueue.claim(pgqueue.open_lease('w', '1 hour', '{*}', '{failed,retrying,member}'), '{sent}', 1200);
select pgqueue.enqueue_many(jsonb_agg('{"task_name": "retrying"}'::jsonb)) from generate_series(1, 30000)`

// The examples and remedies that act on a search reach all its matches. docs/operate/runbook.md tests its own.
func TestSearchesReachEveryMatch(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	conn := pgtest.New(t).Conn(t)
	execute(t, conn, incidents)
	example := func(function string) string {
		parts := strings.Split(read(t, "docs/sql/"+function+".sql"), exampleBegins)
		last := value[string](t, conn, "select quote_literal(id) from pgqueue.task_view where name = 'last'")
		return strings.ReplaceAll(parts[len(parts)-1], ":'id'", last)
	}
	remedy := func(about string, index int) string {
		text := value[string](t, conn, "select remedy from pgqueue.diagnose() where description ~ $1", about)
		return strings.Trim(parse.CodeSpan.FindAllString(text, -1)[index], "`")
	}
	const retried = "name = 'failed' and status = 'READY'"
	for _, c := range []struct{ statement, changed string }{
		{example("list_retryable"), retried},
		{example("list_errors"), retried},
		{example("run_now"), "name = 'retrying' and attempt = 1 and run_after < now() + '1 hour'"},
		{example("change_tasks"), "queue = 'mail'"},
		{example("time_out_signals"), "name = 'orders' and run_after < now() + '1 hour'"},
		{example("discard_many"), "status = 'DISCARDED'"},
		{remedy("of type failed failed", 0), retried},
		{remedy("queue mails", 0), "status = 'DISCARDED'"},
		{remedy("queue mails", 1), "queue = 'RIGHT_QUEUE'"},
	} {
		if got := effect(t, conn, c.statement, countTasks+" where "+c.changed); got != 600 {
			t.Errorf("%d of 600 tasks were changed by: %s", got, c.statement)
		}
	}
	for _, about := range []string{"of type retrying failed", "halted in all"} {
		list := remedy(about, 0)
		if got := value[int](t, conn, fmt.Sprintf("select count(*) from (%s) listed", list)); got != 600 {
			t.Errorf("%d rows instead of 600: %s", got, list)
		}
	}
}
