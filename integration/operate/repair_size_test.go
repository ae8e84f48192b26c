package operate_test

import (
	"testing"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/jsonb"
)

// --replace-originals must not overestimate a file, or it would refuse one that the database accepts.
func TestStoredValuesAgreeWithTheServer(t *testing.T) {
	t.Parallel()
	e := NewEnv(t)
	for _, value := range []string{
		`null`, `true`, `false`, `""`, `"é\u00e9\ud83d\ude00\n\"\\\/"`, `[]`, `{ }`, `[ "a" , 1 , [ {} ] , "bc", null, 2 ]`,
		`0`, `-0.000`, `9999`, `10000`, `-10001`, `1.5`, `1.50000000`, `0.00001`, `0.00011`, `12e3`, `12E+4`, `12e-5`, `1e100`,
		`{"long": 1, "b": "x", "a": 12345, "cc": {"d": []}}`, `{"a": "overwritten", "b": 1, "\u0061": 2}`,
	} {
		payload := "[" + value + "]"
		want := Value[int](t, e.Pool, "select pg_column_size($1::text::jsonb) - 4", payload) // without the datum's length
		if got, ok := jsonb.StoredValues([]byte(`{"payload": ` + payload + `, "queue": null}`)); got != want || !ok {
			t.Errorf("%s has the size %d (%t), want %d", payload, got, ok, want)
		}
	}
	for _, text := range []string{``, `1`, `[{}]`, `{"a": "\`} {
		if _, ok := jsonb.StoredValues([]byte(text)); ok {
			t.Errorf("%s was taken for an object", text)
		}
	}
}
