package conn

// This file keeps a handler's transaction from leaving session state in the application's pool. Resetting the session would also undo what
// the pool's hooks have set up, so the connection is closed instead, and only after a statement that asks for such state.

import (
	"regexp"
	"strings"
)

var (
	sqlComment = regexp.MustCompile(`(?s)--[^\n]*|/\*.*?\*/`)
	// The following match one statement in lower case, without comments.
	sessionCommand = regexp.MustCompile(`(?s)^\s*(set|reset|listen|prepare|deallocate|create\s+temp(orary)?|declare\s.*\swith\s+hold)\s`)
	localCommand   = regexp.MustCompile(`^\s*set\s+(local|transaction|constraints)\s|\bon\s+commit\s+drop\b`)
	sessionConfig  = regexp.MustCompile(`(?s)set_config\s*\(.*,\s*false\s*\)`)
)

// changesSession reports whether the text of sql asks for state that outlasts the transaction. It cannot see into functions. A false
// positive costs only a connection.
func changesSession(sql string) bool {
	if strings.Contains(sql, "--") || strings.Contains(sql, "/*") {
		sql = sqlComment.ReplaceAllString(sql, " ")
	}
	for statement := range strings.SplitSeq(strings.ToLower(sql), ";") {
		if sessionCommand.MatchString(statement) && !localCommand.MatchString(statement) ||
			sessionConfig.MatchString(statement) || strings.Contains(statement, "_advisory_lock") {
			return true
		}
	}
	return false
}
