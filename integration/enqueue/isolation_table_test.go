package integration_test

// isolationCell is the expected result of an enqueue for one state of its key at one isolation level (I6). The cells of isolationTable make
// up the matrix in docs/isolation.md.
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
	{"settled before", "Holder settled before the snapshot"},
	{"settled after", "Holder settled after the snapshot"},
	{"retried after", "Settled holder retried after the snapshot"},
	{"pruned before", "Holder pruned before the snapshot"},
	{"pruned after", "Settled holder pruned after the snapshot"},
	{"key taken after", "First taken after the snapshot"},
	{"moved on", "Taken from a settled holder after the snapshot"},
}

var isolationTable = []isolationCell{
	{"none", readCommitted, "CREATED", ""},
	{"none", repeatableRead, "CREATED", ""},
	{"none", serializable, "CREATED", ""},

	{"uncommitted", readCommitted, "REUSED", ""},
	{"uncommitted", repeatableRead, "race", "key_taken"},
	{"uncommitted", serializable, "race", "key_taken"},

	{"rolled back", readCommitted, "CREATED", ""},
	{"rolled back", repeatableRead, "CREATED", ""},
	{"rolled back", serializable, "CREATED", ""},

	{"pending unchanged", readCommitted, "REUSED", ""},
	{"pending unchanged", repeatableRead, "REUSED", ""},
	{"pending unchanged", serializable, "REUSED", ""},

	{"pending being written", readCommitted, "REUSED", ""},
	{"pending being written", repeatableRead, "REUSED", ""},
	{"pending being written", serializable, "REUSED", ""},

	// These are the results of calling the SQL functions directly. A client that rechecks the holder on a second connection gets REUSED
	// instead of the race error (I4).
	{"pending changed", readCommitted, "REUSED", ""},
	{"pending changed", repeatableRead, "race", "holder_changed"},
	{"pending changed", serializable, "race", "holder_changed"},

	{"settled before", readCommitted, "CREATED", ""},
	{"settled before", repeatableRead, "CREATED", ""},
	{"settled before", serializable, "CREATED", ""},

	{"settled after", readCommitted, "CREATED", ""},
	{"settled after", repeatableRead, "race", "holder_changed"},
	{"settled after", serializable, "race", "holder_changed"},

	{"retried after", readCommitted, "REUSED", ""},
	{"retried after", repeatableRead, "race", "holder_changed"},
	{"retried after", serializable, "race", "holder_changed"},

	{"pruned before", readCommitted, "CREATED", ""},
	{"pruned before", repeatableRead, "CREATED", ""},
	{"pruned before", serializable, "CREATED", ""},

	{"pruned after", readCommitted, "CREATED", ""},
	{"pruned after", repeatableRead, "race", "holder_changed"},
	{"pruned after", serializable, "race", "holder_changed"},

	{"key taken after", readCommitted, "REUSED", ""},
	{"key taken after", repeatableRead, "race", "key_taken"},
	{"key taken after", serializable, "race", "key_taken"},

	{"moved on", readCommitted, "REUSED", ""},
	{"moved on", repeatableRead, "race", "holder_changed"},
	{"moved on", serializable, "race", "holder_changed"},
}

// windowIsolationTable is like isolationTable, but for requests that have only a window key (I8).
var windowIsolationTable = []isolationCell{
	{"none", readCommitted, "CREATED", ""},
	{"none", repeatableRead, "CREATED", ""},
	{"none", serializable, "CREATED", ""},

	{"uncommitted", readCommitted, "REUSED", ""},
	{"uncommitted", repeatableRead, "race", "window_changed"},
	{"uncommitted", serializable, "race", "window_changed"},

	{"rolled back", readCommitted, "CREATED", ""},
	{"rolled back", repeatableRead, "CREATED", ""},
	{"rolled back", serializable, "CREATED", ""},

	{"open", readCommitted, "REUSED", ""},
	{"open", repeatableRead, "REUSED", ""},
	{"open", serializable, "REUSED", ""},

	{"open, its task claimed after", readCommitted, "REUSED", ""},
	{"open, its task claimed after", repeatableRead, "REUSED", ""},
	{"open, its task claimed after", serializable, "REUSED", ""},

	{"being removed", readCommitted, "REUSED", ""},
	{"being removed", repeatableRead, "REUSED", ""},
	{"being removed", serializable, "REUSED", ""},

	{"written after", readCommitted, "REUSED", ""},
	{"written after", repeatableRead, "race", "window_changed"},
	{"written after", serializable, "race", "window_changed"},

	{"removed after", readCommitted, "CREATED", ""},
	{"removed after", repeatableRead, "race", "window_changed"},
	{"removed after", serializable, "race", "window_changed"},

	{"expired before", readCommitted, "CREATED", ""},
	{"expired before", repeatableRead, "CREATED", ""},
	{"expired before", serializable, "CREATED", ""},

	{"expired after", readCommitted, "CREATED", ""},
	{"expired after", repeatableRead, "CREATED", ""},
	{"expired after", serializable, "CREATED", ""},

	{"expired, being taken over", readCommitted, "REUSED", ""},
	{"expired, being taken over", repeatableRead, "race", "window_changed"},
	{"expired, being taken over", serializable, "race", "window_changed"},

	{"expired, taken over after", readCommitted, "REUSED", ""},
	{"expired, taken over after", repeatableRead, "race", "window_changed"},
	{"expired, taken over after", serializable, "race", "window_changed"},

	{"expired, pruned after", readCommitted, "CREATED", ""},
	{"expired, pruned after", repeatableRead, "race", "window_changed"},
	{"expired, pruned after", serializable, "race", "window_changed"},
}
