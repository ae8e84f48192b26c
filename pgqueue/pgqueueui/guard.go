package pgqueueui

import (
	"net/http"
	"strings"
)

// maxForm bounds what a browser may send: the ids of a page of tasks.
const maxForm = 1 << 20

// securityPolicy allows what this page brings itself, and nothing written into the document.
const securityPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"form-action 'self'; base-uri 'self'; frame-ancestors 'none'"

// guard keeps other sites away that the reader's browser has open as well.
func (s *Handler) guard(pages http.Handler) http.Handler {
	crossOrigin := http.NewCrossOriginProtection()
	crossOrigin.SetDenyHandler(s.page(func(*http.Request) (view, error) {
		return view{}, failure{http.StatusForbidden, "Cross-site request rejected."}
	}))
	inner := crossOrigin.Handler(pages)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", securityPolicy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Cross-Origin-Resource-Policy", "same-origin")
		// With no-referrer a browser would leave the origin out of our own forms.
		h.Set("Referrer-Policy", "same-origin")
		h.Set("Cache-Control", "no-store")
		if !strings.HasPrefix(r.URL.Path, "/") { // the stripped prefix ended with a slash
			r = r.Clone(r.Context())
			r.URL.Path, r.URL.RawPath = "/"+r.URL.Path, "/"+r.URL.EscapedPath()
		}
		r.Body = http.MaxBytesReader(w, r.Body, maxForm)
		if strings.HasPrefix(r.URL.Path, "/"+assetsPath) {
			serveAsset(w, r)
			return
		}
		inner.ServeHTTP(w, r)
	})
}
