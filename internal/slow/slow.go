// Package slow sorts tests into three tiers:
//
//	go test -short ./...                           skips the tests that call Test or Long
//	go test ./...                                  skips those that call Long, and runs generated tests on a sample
//	PGQUEUE_TEST_LONG=1 go test -count=1 ./...     runs everything at full size, as CI does
package slow

import (
	"os"
	"testing"
)

// LongEnv is the environment variable that selects the long run when it is 1.
const LongEnv = "PGQUEUE_TEST_LONG"

// Test skips t under -short. Use it in tests that take more than about half a second.
func Test(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("slow: run without -short")
	}
}

// Long skips t unless LongEnv is 1. Use it in tests and cases that compute for seconds, provided that other tests check the same
// guarantees.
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
