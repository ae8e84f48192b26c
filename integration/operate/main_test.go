// Package operate_test tests the operators' functions, the CLI and the web UI. See integration/doc.go.
package operate_test

import (
	"testing"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
)

func TestMain(m *testing.M) { Main(m) }
