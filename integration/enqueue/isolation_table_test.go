package enqueue_test

import (
	"fmt"
	"strings"
	"testing"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
)

// isolationCell is the expected result of an enqueue for one state of its key at one isolation level (I6). The cells of isolationTable make
// up the matrix in docs/reference/isolation.md.
type isolationCell struct {
	state  string // the state of the key; isolationStates lists those of an active key
	level  string
	result string // the expected result: CREATED, REUSED, or "race" for the unique_enqueue_race error
	cause  string // for "race", the expected error_detail ->> 'cause'
}

// isolationStates describes each state of an active key in isolationTable. "The snapshot" is that of the enqueuing transaction. At READ
// COMMITTED, each statement takes a new snapshot, so the enqueue also sees the changes described as "after the snapshot".
var isolationStates = []struct{ state, meaning string }{
	{"none", "Never held"},
	{"uncommitted", "Concurrent enqueue commits"},
	{"rolled back", "Concurrent enqueue rolls back"},
	{"pending unchanged", "Holder pending and unchanged"},
	{"pending being written", "Holder pending, with an uncommitted update"},
	{"pending changed", "Holder claimed after the snapshot"},
	{"cancelled before", "Running holder cancelled before the snapshot"},
	{"cancelled after", "Running holder cancelled after the snapshot"},
	{"cancelled, moved on", "Taken from a cancelled holder after the snapshot"},
	{"settled before", "Holder finished before the snapshot"},
	{"settled after", "Holder finished after the snapshot"},
	{"retried after", "Finished holder retried after the snapshot"},
	{"pruned before", "Holder pruned before the snapshot"},
	{"pruned after", "Finished holder pruned after the snapshot"},
	{"key taken after", "First taken after the snapshot"},
	{"moved on", "Taken from a finished holder after the snapshot"},
	{"stale, retried after", "Stale, and its holder retried after the snapshot"},
	{"stale, pruned after", "Stale, and its holder pruned after the snapshot"},
	{"stale, moved on", "Stale, and taken after the snapshot"},
	{"stale, released after", "Stale, and deleted by `release_stale` after the snapshot"},
}

var isolationTable = []isolationCell{
	{"none", ReadCommitted, "CREATED", ""},
	{"none", RepeatableRead, "CREATED", ""},
	{"none", Serializable, "CREATED", ""},

	{"uncommitted", ReadCommitted, "REUSED", ""},
	{"uncommitted", RepeatableRead, "race", "key_taken"},
	{"uncommitted", Serializable, "race", "key_taken"},

	{"rolled back", ReadCommitted, "CREATED", ""},
	{"rolled back", RepeatableRead, "CREATED", ""},
	{"rolled back", Serializable, "CREATED", ""},

	{"pending unchanged", ReadCommitted, "REUSED", ""},
	{"pending unchanged", RepeatableRead, "REUSED", ""},
	{"pending unchanged", Serializable, "REUSED", ""},

	{"pending being written", ReadCommitted, "REUSED", ""},
	{"pending being written", RepeatableRead, "REUSED", ""},
	{"pending being written", Serializable, "REUSED", ""},

	// These are the results of calling the SQL functions directly. A client that rechecks the holder on a second connection gets REUSED
	// instead of the race error (I4).
	{"pending changed", ReadCommitted, "REUSED", ""},
	{"pending changed", RepeatableRead, "race", "holder_changed"},
	{"pending changed", Serializable, "race", "holder_changed"},

	{"cancelled before", ReadCommitted, "CREATED", ""},
	{"cancelled before", RepeatableRead, "CREATED", ""},
	{"cancelled before", Serializable, "CREATED", ""},

	{"cancelled after", ReadCommitted, "CREATED", ""},
	{"cancelled after", RepeatableRead, "race", "holder_changed"},
	{"cancelled after", Serializable, "race", "holder_changed"},

	{"cancelled, moved on", ReadCommitted, "REUSED", ""},
	{"cancelled, moved on", RepeatableRead, "race", "holder_changed"},
	{"cancelled, moved on", Serializable, "race", "holder_changed"},

	{"settled before", ReadCommitted, "CREATED", ""},
	{"settled before", RepeatableRead, "CREATED", ""},
	{"settled before", Serializable, "CREATED", ""},

	{"settled after", ReadCommitted, "CREATED", ""},
	{"settled after", RepeatableRead, "race", "holder_changed"},
	{"settled after", Serializable, "race", "holder_changed"},

	{"retried after", ReadCommitted, "REUSED", ""},
	{"retried after", RepeatableRead, "race", "key_taken"},
	{"retried after", Serializable, "race", "key_taken"},

	{"pruned before", ReadCommitted, "CREATED", ""},
	{"pruned before", RepeatableRead, "CREATED", ""},
	{"pruned before", Serializable, "CREATED", ""},

	{"pruned after", ReadCommitted, "CREATED", ""},
	{"pruned after", RepeatableRead, "CREATED", ""},
	{"pruned after", Serializable, "CREATED", ""},

	{"key taken after", ReadCommitted, "REUSED", ""},
	{"key taken after", RepeatableRead, "race", "key_taken"},
	{"key taken after", Serializable, "race", "key_taken"},

	{"moved on", ReadCommitted, "REUSED", ""},
	{"moved on", RepeatableRead, "race", "key_taken"},
	{"moved on", Serializable, "race", "key_taken"},

	{"stale, retried after", ReadCommitted, "REUSED", ""},
	{"stale, retried after", RepeatableRead, "race", "holder_changed"},
	{"stale, retried after", Serializable, "race", "holder_changed"},

	{"stale, pruned after", ReadCommitted, "CREATED", ""},
	{"stale, pruned after", RepeatableRead, "race", "holder_changed"},
	{"stale, pruned after", Serializable, "race", "holder_changed"},

	{"stale, moved on", ReadCommitted, "REUSED", ""},
	{"stale, moved on", RepeatableRead, "race", "holder_changed"},
	{"stale, moved on", Serializable, "race", "holder_changed"},

	{"stale, released after", ReadCommitted, "CREATED", ""},
	{"stale, released after", RepeatableRead, "race", "holder_changed"},
	{"stale, released after", Serializable, "race", "holder_changed"},
}

// windowIsolationTable is like isolationTable, but for requests that have only a window key (I8).
var windowIsolationTable = []isolationCell{
	{"none", ReadCommitted, "CREATED", ""},
	{"none", RepeatableRead, "CREATED", ""},
	{"none", Serializable, "CREATED", ""},

	{"uncommitted", ReadCommitted, "REUSED", ""},
	{"uncommitted", RepeatableRead, "race", "window_changed"},
	{"uncommitted", Serializable, "race", "window_changed"},

	{"rolled back", ReadCommitted, "CREATED", ""},
	{"rolled back", RepeatableRead, "CREATED", ""},
	{"rolled back", Serializable, "CREATED", ""},

	{"open", ReadCommitted, "REUSED", ""},
	{"open", RepeatableRead, "REUSED", ""},
	{"open", Serializable, "REUSED", ""},

	{"open, its task claimed after", ReadCommitted, "REUSED", ""},
	{"open, its task claimed after", RepeatableRead, "REUSED", ""},
	{"open, its task claimed after", Serializable, "REUSED", ""},

	{"being removed", ReadCommitted, "REUSED", ""},
	{"being removed", RepeatableRead, "REUSED", ""},
	{"being removed", Serializable, "REUSED", ""},

	{"written after", ReadCommitted, "REUSED", ""},
	{"written after", RepeatableRead, "race", "window_changed"},
	{"written after", Serializable, "race", "window_changed"},

	{"removed after", ReadCommitted, "CREATED", ""},
	{"removed after", RepeatableRead, "race", "window_changed"},
	{"removed after", Serializable, "race", "window_changed"},

	{"expired before", ReadCommitted, "CREATED", ""},
	{"expired before", RepeatableRead, "CREATED", ""},
	{"expired before", Serializable, "CREATED", ""},

	{"expired after", ReadCommitted, "CREATED", ""},
	{"expired after", RepeatableRead, "CREATED", ""},
	{"expired after", Serializable, "CREATED", ""},

	{"expired, being taken over", ReadCommitted, "REUSED", ""},
	{"expired, being taken over", RepeatableRead, "race", "window_changed"},
	{"expired, being taken over", Serializable, "race", "window_changed"},

	{"expired, taken over after", ReadCommitted, "REUSED", ""},
	{"expired, taken over after", RepeatableRead, "race", "window_changed"},
	{"expired, taken over after", Serializable, "race", "window_changed"},

	{"expired, pruned after", ReadCommitted, "CREATED", ""},
	{"expired, pruned after", RepeatableRead, "race", "window_changed"},
	{"expired, pruned after", Serializable, "race", "window_changed"},
}

// The table in docs/reference/isolation.md must match isolationTable, which TestIsolation verifies.
func TestDocumentsIsolation(t *testing.T) {
	t.Parallel()
	results := map[[2]string]string{}
	for _, c := range isolationTable {
		result := c.result
		if c.cause != "" {
			result += " (`" + c.cause + "`)"
		}
		results[[2]string{c.state, c.level}] = result
	}
	var b strings.Builder
	b.WriteString("| State of the key | READ COMMITTED | REPEATABLE READ | SERIALIZABLE |\n| --- | --- | --- | --- |\n")
	for _, s := range isolationStates {
		fmt.Fprintf(&b, "| %s |", s.meaning)
		for _, level := range Levels {
			result := results[[2]string{s.state, level}]
			if result == "" {
				t.Errorf("the table has no cell %s, %s", s.state, level)
			}
			fmt.Fprintf(&b, " %s |", result)
		}
		b.WriteString("\n")
	}
	CompareOrUpdateTable(t, RepoPath("docs/reference/isolation.md"), b.String())
}
