// Package enqueue_test tests enqueues: keys, batches, task types and isolation levels. See integration/doc.go.
package enqueue_test

import (
	"testing"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
)

func TestMain(m *testing.M) { Main(m) }
