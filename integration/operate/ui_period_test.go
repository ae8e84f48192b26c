package operate_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

func TestUI_Periods(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t, RealClock)
	for n, ago := range map[int]time.Duration{1: 10 * time.Minute, 10: 5 * time.Hour, 100: 3 * 24 * time.Hour, 200: 20 * 24 * time.Hour} {
		e.AddFinishedTasks(t, n, gen.TaskStatusSuccessful, ago)
	}
	if n := e.PruneStep(t, e.Pool); n != 200 {
		t.Fatalf("pruned %d tasks, want 200", n)
	}
	site := e.UI(t, pgqueueui.Options{})
	for period, tasks := range map[string]int{"1h": 1, "24h": 11, "7d": 111, "30d": 311} {
		var body string
		Eventually(t, func() bool {
			body = site.Get(t, "/?period="+period, http.StatusOK)
			return !strings.Contains(body, "Loading task counts")
		}, func() string { return "no counts" })
		if want := fmt.Sprintf("<td>%d</td><td>%[1]d</td>", tasks); !strings.Contains(body, want) {
			t.Errorf("the page for %s lacks %s", period, want)
		}
	}
	site.Get(t, "/?period=2h", http.StatusBadRequest, "Choose 1h, 24h, 7d or 30d.")
}
