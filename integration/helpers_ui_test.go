package integration_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/cmd/pgqueue/signin"
	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

// uiEnv is the web UI, served for the test's namespace.
type uiEnv struct {
	server *httptest.Server
	client *http.Client
}

// ui starts a test server that serves the web UI as the "pgqueue ui" command does. If a token is given, requests must authenticate with it.
func (e *env) ui(t *testing.T, options pgqueueui.Options, token ...string) uiEnv {
	t.Helper()
	options.Logger = testLog(t)
	page := pgqueueui.New(e.client(t), options)
	server := httptest.NewServer(signin.Guard(page, strings.Join(token, "")))
	t.Cleanup(func() {
		server.Close()
		page.Close()
	})
	client := server.Client()
	client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return uiEnv{server, client}
}

// uiResponse is a response whose body has been read.
type uiResponse struct {
	*http.Response
	body string
}

// redirectPath returns the path to which the response redirects.
func (a uiResponse) redirectPath(t *testing.T) string {
	t.Helper()
	location, err := a.Location()
	if err != nil {
		t.Fatalf("%s leads nowhere: %v\n%s", a.Status, err, a.body)
	}
	return location.RequestURI()
}

// send sends a request. If change is set, it can modify the request first.
func (s uiEnv) send(t *testing.T, method, path string, form url.Values, change func(*http.Request)) uiResponse {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, s.server.URL+path, strings.NewReader(form.Encode()))
	if err != nil {
		t.Fatal(err)
	}
	if method == http.MethodPost {
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	if change != nil {
		change(r)
	}
	response, err := s.client.Do(r)
	if err != nil {
		t.Fatalf("%s %s: %v", method, path, err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatalf("%s %s: %v", method, path, err)
	}
	return uiResponse{response, string(body)}
}

// get fetches a page and checks its status and that it contains the texts.
func (s uiEnv) get(t *testing.T, path string, status int, texts ...string) string {
	t.Helper()
	got := s.send(t, http.MethodGet, path, nil, nil)
	if got.StatusCode != status {
		t.Fatalf("GET %s: %s, want %d\n%s", path, got.Status, status, got.body)
	}
	for _, text := range texts {
		if !strings.Contains(got.body, text) {
			t.Errorf("GET %s does not show %q:\n%s", path, text, got.body)
		}
	}
	return got.body
}

// getWhenLoaded fetches a page repeatedly until it has finished loading, and then checks that it contains the texts. A page that is still
// loading has an htmx attribute that makes the browser poll every second.
func (s uiEnv) getWhenLoaded(t *testing.T, path string, texts ...string) (got uiResponse) {
	t.Helper()
	eventually(t, func() bool {
		got = s.send(t, http.MethodGet, path, nil, nil)
		return !strings.Contains(got.body, `hx-trigger="every 1s"`)
	}, func() string { return path + " does not finish loading:\n" + got.body })
	got.wantText(t, texts...)
	return got
}

func (a uiResponse) wantText(t *testing.T, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(a.body, text) {
			t.Errorf("%s does not show %q:\n%s", a.Request.URL, text, a.body)
		}
	}
}

// postAction submits the web UI's form that performs an action on a task. The parameter do names the action, such as "retry" or "discard".
// If change is set, it can modify the request first.
func (s uiEnv) postAction(t *testing.T, do string, id uuid.UUID, change func(*http.Request)) uiResponse {
	t.Helper()
	return s.send(t, http.MethodPost, "/operate", url.Values{"do": {do}, "id": {id.String()}}, change)
}

func (e *env) wantStatus(t *testing.T, id uuid.UUID, want gen.TaskStatus) {
	t.Helper()
	if got := e.task(t, id).Status; got != want {
		t.Errorf("the task is %s, want %s", got, want)
	}
}
