// Package pgqueueui is the web UI for inspecting and managing a queue. It is an http.Handler that you can mount at any path:
//
//	ui := pgqueueui.New(client, pgqueueui.Options{})
//	mux.Handle("/queue/", signedIn(http.StripPrefix("/queue", ui)))
//
// The UI shows task payloads and does not authenticate users. Wrap it in your own authentication middleware (signedIn above), and set
// [Options.Identify] to identify the user. The command "pgqueue ui" serves the same UI.
package pgqueueui

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/pgqueue/pgqueue/internal/conn"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// requestTimeout limits how long the database calls of one HTTP request may take.
const requestTimeout = 10 * time.Second

// Options configure the web UI.
type Options struct {
	// AllowWrite lets users change tasks, pauses, limits and schedules. It is ignored if Identify is set.
	AllowWrite bool
	// SignOut is the path that the "Sign out" button posts to. If empty, the button is hidden.
	SignOut string
	// Explain formats a database error for display. Defaults to the error's message.
	Explain func(error) string
	// Logger receives server-side errors. Defaults to slog.Default().
	Logger *slog.Logger
	// Identify returns the user who sent a request, and whether they may write. It is called for every request except those for assets, and
	// must not read the body. An error denies the request with status 403, and its message is shown.
	Identify func(*http.Request) (User, error)
	// HidePayloads hides payloads, results, progress, logs and the values of steps and signals, and disables exports and searches by payload.
	// Keys, metadata and errors stay visible. Without it, the UI also shows the values that the client's codec can decode.
	HidePayloads bool
}

// Handler serves the web UI.
type Handler struct {
	client  *pgqueue.Client
	options Options
	handler http.Handler

	background *background
	counts     *cache[counts]
	causes     *cache[causes]
	activities *caches[selection, activity]
	tenants    *caches[fairnessSearch, []pgqueue.FairnessStat]

	bulkMu      sync.Mutex
	bulkActions map[string]*bulkAction
}

// New creates the web UI for a client's namespace.
func New(client *pgqueue.Client, options Options) *Handler {
	if options.Explain == nil {
		options.Explain = error.Error
	}
	if options.Logger == nil {
		options.Logger = slog.Default()
	}
	b := newBackground()
	s := &Handler{
		client: client, options: options, background: b,
		counts:     newCache(b, func(ctx context.Context) (*counts, error) { return countAll(ctx, client) }),
		causes:     newCache(b, func(ctx context.Context) (*causes, error) { return countCauses(ctx, client) }),
		activities: newCaches(b, func(ctx context.Context, of selection) (*activity, error) { return countActivity(ctx, client, of) }),
		tenants: newCaches(b, func(ctx context.Context, of fairnessSearch) (*[]pgqueue.FairnessStat, error) {
			return of.list(ctx, client)
		}),
		bulkActions: map[string]*bulkAction{},
	}
	pages := http.NewServeMux()
	pages.Handle("GET /{$}", s.searchPage(s.overview))
	pages.Handle("GET /pause", s.writePage(s.confirmPause))
	pages.Handle("POST /pause", s.writePage(s.changePause))
	pages.Handle("GET /errors", s.page(s.errors))
	pages.Handle("GET /halts", s.page(s.halts))
	pages.Handle("GET /tasks", s.searchPage(s.tasks))
	pages.Handle("GET /tasks/{id}", s.page(s.task))
	pages.HandleFunc("GET /tasks/{id}/{document}", s.document)
	pages.HandleFunc("GET /export", s.export)
	pages.Handle("GET /fairness", s.page(s.fairness))
	pages.Handle("GET /keys", s.searchPage(s.keys))
	pages.Handle("POST /keys", s.writePage(s.changeLimits))
	pages.Handle("GET /schedules", s.page(s.schedules))
	pages.Handle("GET /schedule", s.writePage(s.confirmSchedule))
	pages.Handle("POST /schedules", s.writePage(s.changeSchedule))
	pages.Handle("GET /workers", s.page(s.workers))
	pages.Handle("GET /audit", s.searchPage(s.audit))
	pages.Handle("GET /audit/{id}", s.page(s.auditEntry))
	pages.Handle("GET /sweeps", s.writePage(s.prepareBulk))
	pages.Handle("GET /sweeps/{id}", s.writePage(s.showBulk))
	pages.Handle("POST /sweeps/{id}", s.writePage(s.startOrStopBulk))
	pages.Handle("GET /operate", s.writePage(s.confirm))
	pages.Handle("POST /operate", s.writePage(s.operate))
	pages.Handle("/", s.page(func(*http.Request) (view, error) {
		return view{}, userError{http.StatusNotFound, "There is no such page."}
	}))
	s.handler = s.guard(s.withUser(pages))
	return s
}

func (s *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) { s.handler.ServeHTTP(w, r) }

// Close stops background work. Call it before closing the client's pool.
func (s *Handler) Close() { s.background.close() }

// expire marks the cached counts as outdated, so that the user sees the effect of a change.
func (s *Handler) expire() {
	s.counts.expire()
	s.causes.expire()
	s.tenants.expire()
}

// view is the result of a page handler: a template to render, or a redirect.
type view struct {
	template string
	title    string
	data     any
	// counted records when the cached values in data were computed, and any error from refreshing them. It is zero if data contains no
	// cached values.
	counted freshness
	// location, if set, is a redirect target relative to the start page.
	location string
	// status is the HTTP status, if that is not 200.
	status int
	// problem says what is wrong with the input of the page's form; see withProblem.
	problem string
	// foundNothing is set if a search has ended without a match, and withoutSpaces is the URL of a similar search; see searchPage.
	foundNothing  bool
	withoutSpaces string
}

// userError is an error that the user can correct, with its HTTP status.
type userError struct {
	status int
	text   string
}

func (f userError) Error() string { return f.text }

func unknownAction(name string) error {
	if name == "" { // a proxy that asks for a sign-in drops the form, and then returns to the form's address
		return userError{http.StatusBadRequest, "This request names no action, so it did nothing. If you had to sign in again, send the form again."}
	}
	return userError{http.StatusBadRequest, "There is no action " + strconv.Quote(name) + "."}
}

// page adapts a function that returns a view to http.Handler. It renders the view, redirects, or shows an error page.
func (s *Handler) page(load func(*http.Request) (view, error)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), requestTimeout)
		defer cancel()
		v, err := load(r.WithContext(ctx))
		switch {
		case err != nil:
			s.fail(w, r, err)
		case v.location != "":
			// http.Redirect would make the location absolute, based on the request's path. That path no longer has the prefix that
			// http.StripPrefix or a proxy has removed, so let the browser resolve a relative location.
			w.Header().Set("Location", root(r)+v.location)
			w.WriteHeader(http.StatusSeeOther)
		default:
			s.render(w, r, cmp.Or(v.status, http.StatusOK), v)
		}
	})
}

// describe returns the HTTP status and the message for an error. The status is 503 unless the request is at fault.
func (s *Handler) describe(err error) (status int, text string) {
	if known, ok := errors.AsType[userError](err); ok {
		return known.status, known.text
	}
	status = http.StatusServiceUnavailable
	switch {
	case errors.Is(err, pgqueue.ErrUnknownTask):
		status = http.StatusNotFound
	case errors.Is(err, pgqueue.ErrInvalidState):
		status = http.StatusConflict
	case errors.Is(err, pgqueue.ErrInvalidArgument), errors.Is(err, pgqueue.ErrInvalidKey):
		status = http.StatusBadRequest
	case conn.Denied(err):
		status = http.StatusForbidden
	}
	return status, s.options.Explain(err)
}

func (s *Handler) fail(w http.ResponseWriter, r *http.Request, err error) {
	status, text := s.describe(err)
	switch {
	case status != http.StatusServiceUnavailable:
	case r.Context().Err() != nil:
		return // the client has disconnected
	case errors.Is(err, context.DeadlineExceeded):
		text = "The database did not respond within " + requestTimeout.String() + "."
	default:
		s.options.Logger.Warn("a page failed", "path", r.URL.Path, "error", err)
	}
	s.render(w, r, status, view{template: "error", title: http.StatusText(status), data: text})
}
