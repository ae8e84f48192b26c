// Package worker_test tests the Go client and worker. See integration/doc.go.
package worker_test

import (
	"testing"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
)

func TestMain(m *testing.M) { Main(m) }
