// Package slow marks the tests that go test -short skips.
package slow

import "testing"

// Test skips t under -short. Use it in tests that take more than about half a second.
func Test(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("slow: run without -short")
	}
}
