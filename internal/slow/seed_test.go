package slow

import (
	"fmt"
	"testing"
)

// failedTest is a test that reports that it has failed, and records what it logs.
type failedTest struct {
	testing.TB

	log string
}

func (*failedTest) Failed() bool                      { return true }
func (f *failedTest) Logf(format string, args ...any) { f.log += fmt.Sprintf(format, args...) }

func TestSeed(t *testing.T) {
	t.Setenv(SeedEnv, "")
	fixed := Rand(t, 0).Uint64()
	if again, other := Rand(t, 0).Uint64(), Rand(t, 1).Uint64(); again != fixed || other == fixed {
		t.Errorf("stream 0 starts with %d and then %d, and stream 1 with %d", fixed, again, other)
	}
	t.Setenv(SeedEnv, "-7")
	var failed failedTest
	t.Run("another seed", func(t *testing.T) {
		failed.TB = t
		Seed(&failed)
		if Rand(&failed, 0).Uint64() == fixed {
			t.Errorf("%s has no effect", SeedEnv)
		}
	})
	if want := "to repeat the random choices, set PGQUEUE_TEST_SEED=-7"; failed.log != want {
		t.Errorf("a failed test logs %q, want %q", failed.log, want)
	}
}
