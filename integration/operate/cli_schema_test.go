package operate_test

import (
	"errors"
	"fmt"
	"testing"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// U6: the Go client and the CLI refuse an older schema, and a newer one that has removed something that they call.
func TestU6_SchemaOfAnotherRelease(t *testing.T) {
	t.Parallel()
	e := NewEnv(t, RealClock, pgtest.Private())
	cli := CLIWithURL(CLIBinary(t), e.DB.URL())
	own := Value[int](t, e.Pool, "select pgqueue.schema_version()")
	for _, c := range []struct {
		schema, oldestClient int
		remedy               string
	}{
		{own - 1, 1, "pgqueue migrate"},
		{own + 2, own + 1, fmt.Sprintf("pgqueue to 0.%d or newer", own+1)},
		{own, own, ""},
		{own + 2, own, ""},
	} {
		Exec(t, e.Pool, fmt.Sprint("alter table pgqueue.schema_migration alter version set default ", c.schema))
		Exec(t, e.Pool, fmt.Sprint("alter table pgqueue.schema_compatibility alter breaking_version set default ", c.oldestClient))
		_, err := pgqueue.NewClient(t.Context(), e.Pool, pgqueue.Config{})
		if c.remedy == "" {
			NoError(t, err)
			cli.Run(t, "", "enqueue", "accepted")
			continue
		}
		if !errors.Is(err, pgqueue.ErrSchema) {
			t.Fatalf("schema %d for clients from %d: got %v, want ErrSchema", c.schema, c.oldestClient, err)
		}
		WantInOutput(t, err.Error(), c.remedy)
		cli.Fails(t, 1, "", c.remedy, "enqueue", "refused")
		WantInOutput(t, cli.Fails(t, 1, "", "", "doctor", "--json"), c.remedy)
	}
	if got := Value[string](t, e.Pool, "select string_agg(name, ' ') from pgqueue.task_view"); got != "accepted accepted" {
		t.Errorf("the tasks are %q, want only the two accepted ones", got)
	}
}
