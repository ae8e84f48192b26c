package operate_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

// Without AllowWrite, the web UI offers no actions and rejects requests for them.
func TestUI_ReadsOnly(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t, RealClock)
	site := e.UI(t, pgqueueui.Options{})
	id := e.Create(t, e.Active("k"))
	for _, path := range []string{"/tasks", "/tasks/" + id.String()} {
		if body := site.Get(t, path, http.StatusOK, "Read-only mode."); strings.Contains(body, "/operate") {
			t.Errorf("%s offers to change tasks", path)
		}
	}
	site.Get(t, "/operate?do=discard&id="+id.String(), http.StatusForbidden, "--allow-write")
	for _, do := range []string{"retry", "discard", "cancel"} {
		if got := site.PostAction(t, do, id, nil); got.StatusCode != http.StatusForbidden {
			t.Errorf("%s: %s", do, got.Status)
		}
	}
	e.WantStatus(t, id, gen.TaskStatusReady)
}

// Another site in the same browser cannot trigger actions.
func TestUI_CrossSiteRequests(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t, RealClock)
	site := e.UI(t, pgqueueui.Options{AllowWrite: true})
	id := e.Create(t, e.Active("k"))
	for name, header := range map[string][2]string{
		"cross-site":           {"Sec-Fetch-Site", "cross-site"},
		"another port of ours": {"Sec-Fetch-Site", "same-site"},
		"older browser":        {"Origin", "https://evil.test"},
		"hidden origin":        {"Origin", "null"},
	} {
		got := site.PostAction(t, "discard", id, func(r *http.Request) { r.Header.Set(header[0], header[1]) })
		if got.StatusCode != http.StatusForbidden || !strings.Contains(got.Text, "Cross-site request rejected") {
			t.Errorf("%s: %s\n%s", name, got.Status, got.Text)
		}
	}
	if got := site.Send(t, http.MethodGet, "/operate?do=discard&id="+id.String(), nil, nil); got.StatusCode != http.StatusOK {
		t.Errorf("the question whether it is meant: %s", got.Status)
	}
	e.WantStatus(t, id, gen.TaskStatusReady)
	for _, header := range [][2]string{{"Sec-Fetch-Site", "same-origin"}, {"Origin", site.Server.URL}} {
		if got := site.PostAction(t, "discard", id, func(r *http.Request) { r.Header.Set(header[0], header[1]) }); got.StatusCode != http.StatusSeeOther {
			t.Errorf("our own form: %s\n%s", got.Status, got.Text)
		}
		e.WantStatus(t, id, gen.TaskStatusDiscarded)
		e.Retry(t, e.Pool, id)
	}
}

func TestUI_Token(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t, RealClock)
	const token = "correct horse battery staple"
	site := e.UI(t, pgqueueui.Options{AllowWrite: true}, token)
	id := e.Create(t, e.Active("k"))
	for _, path := range []string{"/", "/tasks", "/tasks/" + id.String(), "/tasks/" + id.String() + "/payload", "/keys", "/schedules", "/workers", "/operate?do=discard&id=" + id.String(), "/nowhere"} {
		if body := site.Get(t, path, http.StatusUnauthorized, `type="password"`); strings.Contains(body, e.NS) || strings.Contains(body, "/workers") {
			t.Errorf("%s tells strangers something:\n%s", path, body)
		}
	}
	if got := site.PostAction(t, "discard", id, nil); got.StatusCode != http.StatusUnauthorized {
		t.Errorf("an order without a token: %s", got.Status)
	}
	signIn := func(path, token string) UIResponse {
		t.Helper()
		return site.Send(t, http.MethodPost, path, url.Values{"token": {token}}, nil)
	}
	for _, wrong := range []string{"", "correct", token + "x", strings.ToUpper(token)} {
		if got := signIn("/", wrong); got.StatusCode != http.StatusUnauthorized || len(got.Cookies()) > 0 || !strings.Contains(got.Text, "Incorrect token.") {
			t.Errorf("token %q: %s\n%s", wrong, got.Status, got.Text)
		}
	}
	signed := signIn("/tasks?name=x", " "+token+"\n")
	cookies := signed.Cookies()
	if signed.StatusCode != http.StatusSeeOther || signed.Header.Get("Location") != "/tasks?name=x" || len(cookies) != 1 {
		t.Fatalf("signing in: %s, %v", signed.Status, signed.Header)
	}
	if c := cookies[0]; !c.HttpOnly || c.SameSite != http.SameSiteStrictMode || c.Secure || strings.Contains(c.String(), "horse") {
		t.Errorf("the cookie is %s", c)
	}
	if away := signIn("//evil.test/a", token).Header.Get("Location"); strings.HasPrefix(away, "//") || strings.Contains(away, ":") {
		t.Errorf("signing in leads to %q", away)
	}
	for name, change := range map[string]func(*http.Request){
		"cookie": func(r *http.Request) { r.AddCookie(cookies[0]) },
		"cookie, by a name": func(r *http.Request) {
			r.AddCookie(cookies[0])
			r.Host = strings.Replace(r.Host, "127.0.0.1", "queue.test", 1)
		},
		"bearer": func(r *http.Request) { r.Header.Set("Authorization", "Bearer "+token) },
	} {
		if got := site.Send(t, http.MethodGet, "/tasks", nil, change); got.StatusCode != http.StatusOK || !strings.Contains(got.Text, id.String()) {
			t.Errorf("%s: %s", name, got.Status)
		}
	}
	forged := http.Cookie{Name: cookies[0].Name, Value: strings.Repeat("0", len(cookies[0].Value))}
	if got := site.Send(t, http.MethodGet, "/tasks", nil, func(r *http.Request) { r.AddCookie(&forged) }); got.StatusCode != http.StatusUnauthorized {
		t.Errorf("a forged cookie: %s", got.Status)
	}
	if got := site.PostAction(t, "discard", id, func(r *http.Request) { r.AddCookie(cookies[0]) }); got.StatusCode != http.StatusSeeOther {
		t.Errorf("an order with the cookie: %s", got.Status)
	}
	e.WantStatus(t, id, gen.TaskStatusDiscarded)
}

// Each sign-in creates a separate session, which ends on sign-out or when the server stops. The name of the session cookie includes the
// server's port, so that signing in does not overwrite the cookie of another server on the same host.
func TestUI_Sessions(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t, RealClock)
	const token = "0123456789abcdef"
	site, restarted := e.UI(t, pgqueueui.Options{}, token), e.UI(t, pgqueueui.Options{}, token)
	signIn := func(change func(*http.Request)) *http.Cookie {
		t.Helper()
		cookies := site.Send(t, http.MethodPost, "/", url.Values{"token": {token}}, change).Cookies()
		if len(cookies) != 1 {
			t.Fatalf("signing in sets %s", cookies)
		}
		return cookies[0]
	}
	wantStatus := func(what string, site UIEnv, c *http.Cookie, want int) {
		t.Helper()
		host := func(r *http.Request) {
			r.AddCookie(c)
			r.Host = "queue.test:7432"
		}
		if got := site.Send(t, http.MethodGet, "/tasks", nil, host); got.StatusCode != want {
			t.Errorf("%s: %s, want %d", what, got.Status, want)
		}
	}
	onPort := func(r *http.Request) { r.Host = "queue.test:7432" }
	first, second := signIn(onPort), signIn(onPort)
	if first.Name != "pgqueue-7432" || first.Value == second.Value || len(first.Value) < 26 {
		t.Errorf("two sign-ins have the cookies %s and %s", first, second)
	}
	wantStatus("the same token at another server", restarted, first, http.StatusUnauthorized)
	signOut := func(r *http.Request) {
		r.AddCookie(first)
		onPort(r)
	}
	if got := site.Send(t, http.MethodPost, "/signout", nil, signOut); got.StatusCode != http.StatusSeeOther || got.Cookies()[0].Name != first.Name || got.Cookies()[0].MaxAge >= 0 {
		t.Errorf("signing out: %s, %v", got.Status, got.Header)
	}
	wantStatus("after the sign-out", site, first, http.StatusUnauthorized)
	wantStatus("another session", site, second, http.StatusOK)

	// A browser omits a SameSite=Strict cookie when it follows a link from another site, but sends it on a reload. So the 401 response to a
	// cross-site request has a Refresh header, which reloads the page once.
	for from, want := range map[string]string{"cross-site": "0", "same-origin": ""} {
		got := site.Send(t, http.MethodGet, "/tasks", nil, func(r *http.Request) { r.Header.Set("Sec-Fetch-Site", from) })
		if refresh := got.Header.Get("Refresh"); got.StatusCode != http.StatusUnauthorized || refresh != want {
			t.Errorf("a link, %s: %s, Refresh %q", from, got.Status, refresh)
		}
	}

	behindTLS := signIn(func(r *http.Request) {
		r.Host = "queue.test"
		r.Header.Set("X-Forwarded-Proto", "https")
	})
	if !behindTLS.Secure || behindTLS.Name != "__Host-pgqueue" || behindTLS.Path != "/" {
		t.Errorf("behind a proxy with TLS the cookie is %s", behindTLS)
	}
}

// Every response forbids third-party content, framing and caching.
func TestUI_Headers(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t, RealClock)
	site := e.UI(t, pgqueueui.Options{AllowWrite: true})
	id := e.Create(t, e.Active("k"))
	for _, path := range []string{"/", "/tasks", "/tasks/" + id.String(), "/tasks/" + id.String() + "/payload", "/keys", "/workers", "/nowhere", "/static/x"} {
		got := site.Send(t, http.MethodGet, path, nil, nil)
		policy := got.Header.Get("Content-Security-Policy")
		for _, rule := range []string{"default-src 'none'", "script-src 'self';", "frame-ancestors 'none'", "base-uri 'self'", "form-action 'self'"} {
			if !strings.Contains(policy, rule) {
				t.Errorf("%s: the policy %q has no %q", path, policy, rule)
			}
		}
		if strings.Contains(policy, "unsafe") || got.Header.Get("X-Content-Type-Options") != "nosniff" || got.Header.Get("Cache-Control") != "no-store" {
			t.Errorf("%s: the headers are %v", path, got.Header)
		}
		if strings.Contains(got.Text, " style=") || strings.Contains(got.Text, " onclick=") {
			t.Errorf("%s has styles or scripts in its text", path)
		}
	}
}

// A role with only reader privileges can view the web UI's pages. If it submits an action that writes, the UI reports that permission is
// denied.
func TestUI_Reader(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t, RealClock, pgtest.Private())
	id := e.Create(t, e.Active("k"))
	name := e.Role(t, "reader")
	e.Grant(t, gen.RoleKindReader, name, e.NS)
	reader := *e
	reader.Pool = e.DB.DirectPool(t, LoginAs(name))
	site := reader.UI(t, pgqueueui.Options{AllowWrite: true})
	for _, path := range []string{"/tasks", "/tasks/" + id.String(), "/keys?name=send&active=k", "/operate?do=discard&id=" + id.String()} {
		site.Get(t, path, http.StatusOK, id.String())
	}
	Eventually(t, func() bool { return strings.Contains(site.Get(t, "/", http.StatusOK), "Counted") }, func() string { return "no counts" })
	if got := site.PostAction(t, "discard", id, nil); got.StatusCode != http.StatusForbidden || !strings.Contains(got.Text, "permission denied") {
		t.Errorf("%s\n%s", got.Status, got.Text)
	}
	e.WantStatus(t, id, gen.TaskStatusReady)
}
