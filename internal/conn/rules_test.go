package conn

import (
	"encoding/json"
	"math"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

func fromSeconds(s float64) time.Duration {
	return time.Duration(math.Round(s*1000)) * time.Millisecond
}

// L44: the rules that all workers share, from the file that the tests of Python and Node read too. Package pgqueue tests those for
// maintenance.
func TestSharedRules(t *testing.T) {
	var vectors struct {
		Lag []struct {
			Name         string
			RoundTrips   []float64 `json:"round_trips"`
			Then         []float64
			Silence, Lag float64
		}
		Slow []struct {
			Lag, Patience float64
			Usual         float64 `json:"usual_timeout"`
			Timeout       struct{ Go float64 }
		}
		Small struct {
			Rows    int
			Request struct{ Go int } `json:"request_bytes"`
			Reply   struct{ Go int } `json:"reply_bytes"`
		} `json:"small_call"`
	}
	text, err := os.ReadFile("../../integration/testdata/worker_rule_vectors.json")
	if err == nil {
		err = json.Unmarshal(text, &vectors)
	}
	if err != nil || len(vectors.Lag) == 0 || len(vectors.Slow) == 0 {
		t.Fatalf("no vectors: %v", err)
	}

	for _, v := range vectors.Lag {
		synctest.Test(t, func(t *testing.T) {
			var m lagMeter
			for _, roundTrip := range v.RoundTrips {
				timeCall(&m, fromSeconds(roundTrip))
			}
			time.Sleep(fromSeconds(v.Silence))
			for _, roundTrip := range v.Then {
				timeCall(&m, fromSeconds(roundTrip))
			}
			if got := time.Duration(m.lag()); got != fromSeconds(v.Lag) {
				t.Errorf("%s: the lag is %s, want %v s", v.Name, got, v.Lag)
			}
		})
	}
	for _, v := range vectors.Slow {
		lag := Lag(fromSeconds(v.Lag))
		patience, timeout := lag.Patience(), lag.Timeout(fromSeconds(v.Usual))
		if patience != fromSeconds(v.Patience) || timeout != fromSeconds(v.Timeout.Go) {
			t.Errorf("the patience is %s and the timeout %s, want %+v", patience, timeout, v)
		}
	}
	if v := vectors.Small; maxTimedRows != v.Rows || maxTimedArgumentBytes != v.Request.Go || maxTimedResultBytes != v.Reply.Go {
		t.Errorf("the limits of a small call differ from %+v", v)
	}
}
