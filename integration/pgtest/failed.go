package pgtest

import "testing"

// Failed is called at the end of every failed test that has a database from this package, to log diagnostics. TestMain sets it.
var Failed = func(testing.TB) {}

func watch(t testing.TB) {
	t.Cleanup(func() {
		if t.Failed() {
			Failed(t)
		}
	})
}
