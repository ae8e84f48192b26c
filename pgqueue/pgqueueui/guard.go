package pgqueueui

import (
	"net/http"
	"strings"
)

// maxForm limits the size of a request body. The largest form holds a payload of 1 MiB, which URL encoding can triple.
const maxForm = 4 << 20

// securityPolicy is the Content-Security-Policy header. It allows only the web UI's own files, and no inline scripts or styles.
const securityPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"form-action 'self'; base-uri 'self'; frame-ancestors 'none'"

// guard returns a handler that wraps pages and protects against other sites that are open in the user's browser. The handler rejects
// cross-site requests and sets the security headers. It also limits the size of request bodies, and serves the static assets.
func (s *Handler) guard(pages http.Handler) http.Handler {
	crossOrigin := http.NewCrossOriginProtection()
	crossOrigin.SetDenyHandler(s.page(func(*http.Request) (view, error) {
		return view{}, userError{http.StatusForbidden, "Cross-site request rejected."}
	}))
	inner := crossOrigin.Handler(pages)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", securityPolicy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Cross-Origin-Resource-Policy", "same-origin")
		// The stricter policy no-referrer would break the cross-origin check, which needs the Origin header. Under that policy, browsers
		// send "Origin: null" even when they post the web UI's own forms.
		h.Set("Referrer-Policy", "same-origin")
		h.Set("Cache-Control", "no-store")
		// Restore the leading slash, which is missing if the application uses http.StripPrefix with a prefix that ends in a slash.
		if !strings.HasPrefix(r.URL.Path, "/") {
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
