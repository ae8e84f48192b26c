package integration_test

import (
	"testing"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
)

// Case53: .ci/pooler runs all tests of this package and of the other five in doc.go behind PgBouncer too.
func TestMain(m *testing.M) { Main(m) }
