// Package slow sorts tests into three tiers:
//
//	go test -short ./...                           skips the tests that call Test or Long
//	go test ./...                                  skips those that call Long, and runs fewer generated cases (see Size)
//	PGQUEUE_TEST_LONG=1 go test -count=1 ./...     runs everything at full size
//
// It also gives the random tests their seed (see Rand).
package slow

import (
	"os"
	"testing"
)

// LongEnv is the name of an environment variable. Setting it to 1 runs all tests at full size, including those that call [Long].
const LongEnv = "PGQUEUE_TEST_LONG"

// Test skips t under -short. Use it in tests that take more than about a quarter of a second.
func Test(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("slow: run without -short")
	}
}

// Long skips t unless the environment variable [LongEnv] is 1. Use it in tests and subtests that need seconds of CPU time. Such a test does
// not run by default, so each guarantee that it checks must also be covered by a test that does not call Long.
func Long(t testing.TB) {
	t.Helper()
	Test(t)
	if !IsLong() {
		t.Skip("long: set " + LongEnv + "=1")
	}
}

// IsLong reports whether LongEnv is 1, which selects all tests at full size.
func IsLong() bool { return os.Getenv(LongEnv) == "1" }

// Size returns full if LongEnv is 1, and otherwise sample.
func Size[T any](sample, full T) T {
	if IsLong() {
		return full
	}
	return sample
}
