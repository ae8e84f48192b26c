package feature_test

import (
	"os"
	"slices"
	"testing"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// featurePairs returns every pair of features by its name, such as "sequence+expiry".
func featurePairs() map[string][]feature {
	pairs := map[string][]feature{}
	for i, a := range features {
		for _, b := range features[i+1:] {
			pairs[a.name+"+"+b.name] = []feature{a, b}
		}
	}
	return pairs
}

// Each feature keeps its promise for tasks that also use another one.
func TestPairs(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	for name, pair := range featurePairs() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			runOrders(t, pair)
		})
	}
}

func TestAllFeaturesTogether(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	runOrders(t, features)
}

func TestEveryFeatureIsPaired(t *testing.T) {
	t.Parallel()
	folders, err := os.ReadDir(RepoPath("functions/feature"))
	NoError(t, err)
	for _, folder := range folders {
		if !slices.ContainsFunc(features, func(f feature) bool { return f.name == folder.Name() }) {
			t.Errorf("add the feature %s to pairs_features_test.go", folder.Name())
		}
	}
}
