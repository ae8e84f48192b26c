package enqueue_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
)

func TestD3_TrailingZerosInEveryKindOfKey(t *testing.T) {
	t.Parallel()
	shared := NewEnv(t)
	for value, want := range map[string]string{
		"42": "42", "42.0": "42", "4.200e1": "42", `"42"`: "42", `"42.0"`: "42.0", "420": "420", "420.00": "420", "-0.50": "-0.5", "0.0": "0",
		"12345678901234567890.0": "12345678901234567890",
	} {
		for _, batch := range []bool{false, true} {
			e := shared.NewNamespace()
			e.Declare(t, gen.DeclareTaskParams{
				TaskName: "ship", ActiveKeySelector: new("$.id"), WindowKeySelector: new("$.id"), WindowLength: new(time.Hour),
				SequenceKey: new("s:{$.id}"), FairnessKey: new("f:{$.id}"), ResourceKeys: []string{"r:{$.id}"},
			})
			if r := e.Typed("ship", `{"id": `+value+`}`); batch {
				e.EnqueueMany(t, e.Pool, []BatchItem{{Request: r}, {Request: r}})
			} else {
				e.Create(t, r)
			}
			got := Value[string](t, e.Pool, `select concat_ws(' ', t.active_key, t.sequence_key, t.fairness_key, t.resource_keys)
				from pgqueue.task t where t.namespace = $1::text`, e.NS)
			if got != fmt.Sprintf("%s s:%[1]s f:%[1]s {r:%[1]s}", want) {
				t.Errorf("%s gives the keys %s, want %s", value, got, want)
			}
			if window := Value[string](t, e.Pool, "select window_key from pgqueue.list_windows(namespace => $1)", e.NS); window != want {
				t.Errorf("%s gives the window key %s, want %s", value, window, want)
			}
		}
	}
}

// A producer may format the key of a selector as it has written the number.
func TestD3_D16_SelectedNumberAsWritten(t *testing.T) {
	t.Parallel()
	e := NewEnv(t)
	e.Declare(t, gen.DeclareTaskParams{
		TaskName: "ship", ActiveKeySelector: new("$.id"), WindowKeySelector: new("$.id"), WindowLength: new(time.Hour),
	})
	id := e.Create(t, withKeys(e, `{"id": 42.0}`, "42.0"))
	WantReused(t, e.Enqueue(t, withKeys(e, `{"id": 42.0}`, "42")), id, gen.DuplicateMatchBoth)
	wantFoundByAllCalls(t, e, "42", id)
	wantFoundByAllCalls(t, e, "42.0", id)

	// Strings that look like numbers, such as versions, stay apart.
	version := e.Create(t, e.Typed("ship", `{"id": "1.1"}`))
	wantFoundByAllCalls(t, e, "1.10")
	wantFoundByAllCalls(t, e, "1.10", e.Create(t, e.Typed("ship", `{"id": "1.10"}`)))
	wantFoundByAllCalls(t, e, "1.1", version)
}
