package main

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

var headerName = regexp.MustCompile(`^[A-Za-z0-9_-]+$`)

// proxyHeaders holds the flags --user-header and --write-header, which name the HTTP headers that an authenticating proxy sets.
type proxyHeaders struct{ user, write string }

// identify validates the flags and returns the callback for pgqueueui.Options.Identify, which reads the user's name and write access from
// the proxy's headers. It returns nil without --user-header.
func (p proxyHeaders) identify(cmd *cobra.Command, allowWrite bool) (func(*http.Request) (pgqueueui.User, error), error) {
	// Test whether the flags were passed, not whether they are empty: an empty --write-header, as from an unset shell variable, must be an
	// error rather than give everyone write access.
	named, limited := cmd.Flags().Changed("user-header"), cmd.Flags().Changed("write-header")
	groupHeader, group, _ := strings.Cut(p.write, "=")
	switch {
	case limited && (!named || !allowWrite):
		return nil, usagef("--write-header needs --user-header and --allow-write")
	case !named:
		return nil, nil
	case !headerName.MatchString(p.user):
		return nil, usagef("--user-header is %q, it must be a header name such as X-Forwarded-User", p.user)
	case limited && (!headerName.MatchString(groupHeader) || group == "" || group != strings.TrimSpace(group) || strings.Contains(group, ",")):
		return nil, usagef("--write-header is %q, it must be a header and one value, such as X-Forwarded-Groups=oncall", p.write)
	}
	return func(r *http.Request) (pgqueueui.User, error) {
		names := r.Header.Values(p.user)
		if len(names) != 1 || names[0] == "" {
			return pgqueueui.User{}, fmt.Errorf("the proxy must name the user in exactly one %s header", p.user)
		}
		return pgqueueui.User{Name: names[0], AllowWrite: allowWrite && (!limited || headerLists(r.Header, groupHeader, group))}, nil
	}, nil
}

// headerLists reports whether a comma-separated header contains a value.
func headerLists(header http.Header, name, value string) bool {
	for item := range strings.SplitSeq(strings.Join(header.Values(name), ","), ",") {
		if strings.TrimSpace(item) == value {
			return true
		}
	}
	return false
}
