package pgqueueui

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/pgqueue/pgqueue/internal/parse"
	"github.com/pgqueue/pgqueue/internal/waits"
	"github.com/pgqueue/pgqueue/pgqueue"
)

const (
	// perPage is the number of tasks per page.
	perPage = 50
	// maxAutoContinues limits how many consecutive requests the browser makes automatically to fill a page of search results; see
	// setContinuation.
	maxAutoContinues = 200
)

// ages are the options of the creation time filter.
var ages = []creation{
	{"15m", "in the last 15 minutes", 15 * time.Minute, false},
	{"1h", "in the last hour", time.Hour, false},
	{"1d", "in the last day", 24 * time.Hour, false},
	{"7d", "in the last 7 days", 7 * 24 * time.Hour, false},
	{"over-1h", "over an hour ago", time.Hour, true},
	{"over-1d", "over a day ago", 24 * time.Hour, true},
	{"over-7d", "over 7 days ago", 7 * 24 * time.Hour, true},
}

type creation struct {
	Value, Label string
	length       time.Duration
	older        bool
}

// tasksData is the data of the search page: the filter and its results.
type tasksData struct {
	Filter pgqueue.TaskFilter
	Form   url.Values
	// ByDue is true if Tasks are sorted by due time. Unsorted is the reason why they are not, if the user asked for that.
	ByDue    bool
	Unsorted string
	// Counts has the matches in each state, or is nil if they were not counted.
	Counts stateCounts
	// CountURL is this page with exact counts, if it lacks them and can have them. Counting is true if they were not ready in time.
	CountURL string
	Counting bool
	// Total is the number of matches, or 0 if unknown.
	Total        int64
	Age          string
	Queues       []string
	Tasks        []pgqueue.TaskSummary
	Found        int    // number of matches since the user started the search or last asked for more results
	Shown        int    // matches on all pages so far
	NextURL      string // URL that continues the search; empty at the end
	SearchedTo   time.Time
	AutoContinue bool // the browser requests NextURL automatically
	// All has a link for each bulk action, which applies to every task that matches the filter.
	All []link
	// Actions are the actions that the user can apply to the tasks that they select in the list.
	Actions []action
	Export  string
}

// Ages returns the options of the filter by creation time.
func (tasksData) Ages() []creation { return ages }

// foldedFields are the fields under "More filters".
var foldedFields = []string{
	"resource", "fairness", "signal", "sequence", "workflow", "payload", "payload_contains", "metadata_contains", "discard_reason",
	"created", "since", "until",
}

// Unfolded reports whether "More filters" must be open, because the search uses one of them.
func (d tasksData) Unfolded() bool {
	return slices.ContainsFunc(foldedFields, func(name string) bool { return d.Form.Get(name) != "" })
}

// Exact reports whether the search has a name or key, which must match exactly.
func (d tasksData) Exact() bool {
	f := d.Filter
	return cmp.Or(f.TaskName, f.Queue, f.ActiveKey, f.ResourceKey, f.FairnessKey, f.SequenceKey, f.AwaitedSignal) != ""
}

func (s *Handler) tasks(r *http.Request) (view, error) {
	query := r.URL.Query()
	if query.Get("order") == "due" && !query.Has("status") {
		query.Set("status", string(pgqueue.Ready)) // also keeps bulk actions from reaching finished tasks
	}
	data := tasksData{Form: r.URL.Query(), Age: query.Get("created")}
	var err error
	data.Filter, err = s.allowedFilter(query)
	form := view{template: "tasks", title: "Tasks", data: data, foundNothing: true}
	if text := strings.TrimSpace(query.Get("id")); text != "" {
		var id pgqueue.TaskID
		if id, err = s.lookUpID(r.Context(), text); err == nil {
			return view{location: "tasks/" + id.String()}, nil
		}
	}
	if err != nil {
		return s.withProblem(form, err)
	}
	search := searchOf(query)
	data.All, data.Export, data.Actions = bulkLinks(search, data.Filter), "export?"+search.Encode(), actionsFor(data.Filter.Statuses...)
	page, err := s.findPage(r.Context(), &data, query)
	if err != nil {
		return s.withProblem(form, err)
	}
	if data.Tasks, err = s.client.ListTasks(r.Context(), page.ids); err != nil {
		return view{}, err
	}
	data.setContinuation(query, page)
	var fresh freshness
	if r.Header.Get("Hx-Request") == "" { // htmx only appends the rows
		// The list is of use without the suggestions and counts, so the page only reports their errors.
		data.Queues, err = s.knownQueues(r.Context(), data.Tasks)
		fresh = s.countMatches(r.Context(), &data, search)
		fresh.Err = cmp.Or(fresh.Err, err)
	}
	return view{template: "tasks", title: "Tasks", data: data, counted: fresh, foundNothing: data.Shown == 0 && data.NextURL == ""}, nil
}

// setContinuation adds the number of tasks in d.Tasks to the counts from earlier requests, and stores the totals in d.Found and d.Shown. If
// the page is not the last, it also sets d.NextURL, which continues the search in the same order.
//
// Each request scans a bounded number of tasks, so it may return less than a full page. The browser then requests d.NextURL
// automatically until the page is full, at most maxAutoContinues times. The URL always has the parameter "shown". For an automatic request,
// it also has "found" and "looks", the number of automatic requests so far.
func (d *tasksData) setContinuation(query url.Values, page resultPage) {
	found, _ := strconv.Atoi(query.Get("found"))
	autoContinues, _ := strconv.Atoi(query.Get("looks"))
	shown, _ := strconv.Atoi(query.Get("shown"))
	d.Found, d.Shown = found+len(d.Tasks), shown+len(d.Tasks)
	if page.cursor == "" {
		return
	}
	d.SearchedTo = page.searchedTo
	d.AutoContinue = d.Found < perPage && autoContinues < maxAutoContinues
	if !d.ByDue {
		query.Del("order")
	}
	query.Set(page.parameter, page.cursor)
	query.Set("shown", strconv.Itoa(d.Shown))
	query.Del("found")
	query.Del("looks")
	if d.AutoContinue {
		query.Set("found", strconv.Itoa(d.Found))
		query.Set("looks", strconv.Itoa(autoContinues+1))
	}
	d.NextURL = "tasks?" + query.Encode()
}

// lookUpID accepts a task ID, or its last digits as the list shows them.
func (s *Handler) lookUpID(ctx context.Context, text string) (pgqueue.TaskID, error) {
	id, err := taskID(text)
	if err != nil && parse.IsIDSuffix(text) {
		return s.client.ExpandID(ctx, text)
	} else if err == nil {
		_, err = s.client.ExplainTask(ctx, id) // fails if there is no such task
	}
	return id, err
}

func taskID(text string) (pgqueue.TaskID, error) {
	id, err := parse.ID(text)
	if err != nil {
		return id, userError{http.StatusBadRequest, strconv.Quote(text) + " is not a task ID, such as 0197e2c4-5f1a-7b3c-8d2e-9f0a1b2c3d4e."}
	}
	return id, nil
}

// waitText describes what blocks a READY task, apart from its start time. For a task that was discarded because a member of its group did
// not succeed, it names that member. Otherwise it returns "".
func waitText(t pgqueue.TaskSummary) string { return waits.Parse(t.WaitsFor).Describe(t.Status) }
