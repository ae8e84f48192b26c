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

// proxyHeaders are the flags that name the headers of an authenticating proxy.
type proxyHeaders struct{ user, write string }

// identify returns the web UI's callback, or nil if no header is trusted.
func (p proxyHeaders) identify(cmd *cobra.Command, allowWrite bool) (func(*http.Request) (pgqueueui.User, error), error) {
	// An empty value, such as an unset variable in a script, must not give everyone write access.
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
