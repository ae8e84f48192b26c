package signin

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// After a sign-in has expired, a form is not performed, and signing in again leads back to it.
func TestExpiry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const token = "correct horse & staple"
		performed := 0
		guarded := Guard(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { performed++ }), token)
		link := httptest.NewRecorder()
		guarded.ServeHTTP(link, httptest.NewRequestWithContext(t.Context(), http.MethodGet, Link("/", token), nil))
		cookie, err := http.ParseSetCookie(link.Header().Get("Set-Cookie"))
		if err != nil || link.Header().Get("Location") != "/" {
			t.Fatalf("the link gets %v, %v", link.Header(), err)
		}
		send := func(from string) *httptest.ResponseRecorder {
			r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/pause", nil)
			r.AddCookie(cookie)
			r.Header.Set("Referer", from)
			answer := httptest.NewRecorder()
			guarded.ServeHTTP(answer, r)
			return answer
		}
		send("")
		time.Sleep(idleTimeout)
		for from, next := range map[string]string{
			"http://example.com/pause?queue=mail": "/pause?queue=mail", "http://example.com/pause": "/", "": "/",
			"http://example.com//other.test/a": "/other.test/a",
		} {
			got := send(from)
			if body := got.Body.String(); got.Code != http.StatusUnauthorized || !strings.Contains(body, "nothing was done") ||
				!strings.Contains(body, `action="`+next+`"`) {
				t.Errorf("a form from %q gets status %d:\n%s", from, got.Code, body)
			}
		}
		if performed != 1 {
			t.Errorf("%d forms were performed, want only the one before the expiry", performed)
		}
	})
}
