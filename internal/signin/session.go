package signin

import (
	"crypto/rand"
	"maps"
	"net"
	"net/http"
	"sync"
	"time"
)

// A session ends after idleTimeout without a request, and after maxSessionAge in any case.
const (
	idleTimeout   = time.Hour
	maxSessionAge = 12 * time.Hour
)

// sessions holds the signed-in sessions, keyed by the secret in their cookie. They are kept only in memory, so a restart ends them all.
type sessions struct {
	mu   sync.Mutex
	open map[string]session
}

type session struct{ began, used time.Time }

func (s session) expired() bool {
	return time.Since(s.began) >= maxSessionAge || time.Since(s.used) >= idleTimeout
}

// begin starts a session and returns its secret. It also deletes the expired sessions.
func (s *sessions) begin() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.open, func(_ string, one session) bool { return one.expired() })
	secret := rand.Text()
	s.open[secret] = session{time.Now(), time.Now()}
	return secret
}

// use reports whether a session is valid, and resets its idle time.
func (s *sessions) use(secret string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	one, found := s.open[secret]
	if !found || one.expired() {
		return false
	}
	s.open[secret] = session{one.began, time.Now()}
	return true
}

func (s *sessions) end(secret string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.open, secret)
}

// sessionCookie returns the session cookie for a request's host, without a value. Its name includes the port, because browsers send a
// cookie to all ports of a host, and a second pgqueue ui on the same host needs a separate cookie.
func sessionCookie(r *http.Request) *http.Cookie {
	c := &http.Cookie{Name: "pgqueue", Path: "/", HttpOnly: true, SameSite: http.SameSiteStrictMode}
	if _, port, err := net.SplitHostPort(r.Host); err == nil {
		c.Name += "-" + port
	}
	if r.TLS != nil || r.Header.Get("X-Forwarded-Proto") == "https" {
		c.Name, c.Secure = "__Host-"+c.Name, true // with this prefix, browsers do not let another subdomain set the cookie
	}
	return c
}
