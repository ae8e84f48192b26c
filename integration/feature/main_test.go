// Package feature_test tests the optional features: resource keys, ordering, expiry and workflows. See integration/doc.go.
package feature_test

import (
	"testing"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
)

func TestMain(m *testing.M) { Main(m) }
