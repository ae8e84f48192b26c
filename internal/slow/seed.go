package slow

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"sync"
	"testing"
)

// SeedEnv is the name of an environment variable. Setting it to an integer replaces the seed of the random tests, which is otherwise 1.
const SeedEnv = "PGQUEUE_TEST_SEED"

// BaseSeed returns the seed of this run, for TestMain. Tests call [Seed] or [Rand]. It panics if [SeedEnv] is not an integer.
func BaseSeed() uint64 {
	text := os.Getenv(SeedEnv)
	if text == "" {
		return 1
	}
	seed, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		panic(fmt.Errorf("%s: %w", SeedEnv, err))
	}
	return uint64(seed)
}

// seeded has the running tests that have called Seed.
var seeded sync.Map

// Seed returns the seed of this run, and prints it if t fails.
func Seed(t testing.TB) uint64 {
	t.Helper()
	seed := BaseSeed()
	if _, again := seeded.LoadOrStore(t, true); !again {
		t.Cleanup(func() {
			if seeded.Delete(t); t.Failed() {
				t.Logf("to repeat the random choices, set %s=%d", SeedEnv, int64(seed))
			}
		})
	}
	return seed
}

// Rand returns a generator for [Seed]. Each stream has different numbers. Goroutines may share a generator, but which of them gets which
// number then depends on their timing.
func Rand(t testing.TB, stream int) *rand.Rand {
	t.Helper()
	return rand.New(&lockedSource{source: rand.NewPCG(Seed(t), uint64(stream))})
}

type lockedSource struct {
	mu     sync.Mutex
	source rand.Source
}

func (s *lockedSource) Uint64() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.source.Uint64()
}
