// Package lifecycle_test tests claims, leases, outcomes, maintenance and retention. See integration/doc.go.
package lifecycle_test

import (
	"testing"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
)

func TestMain(m *testing.M) { Main(m) }
