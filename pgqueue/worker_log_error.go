package pgqueue

import "strings"

// maxLoggedError is how many bytes of a handler's error are logged. The database stores as many characters.
const maxLoggedError = 65536

// clippedError has the beginning of a long error's text, and wraps that error for log handlers that inspect it.
type clippedError struct {
	text string
	err  error
}

func (e clippedError) Error() string { return e.text }
func (e clippedError) Unwrap() error { return e.err }

// loggedError returns the handler's error for the log. That is the error itself, unless its text is long.
func (r *run) loggedError() error {
	if r.err == nil {
		return nil
	}
	if text := r.err.Error(); len(text) > maxLoggedError {
		return clippedError{strings.ToValidUTF8(text[:maxLoggedError], "") + "…", r.err}
	}
	return r.err
}
