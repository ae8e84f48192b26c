package main

import (
	"strings"
	"testing"

	"github.com/pgqueue/pgqueue/internal/slow"
)

// The limit counts jsonb, in which each of these lines takes just under 1 MiB: six times its text.
func TestReplacementsAreMeasuredAsJSONB(t *testing.T) {
	slow.Long(t)
	line := `{"task":"t","payload":[1` + strings.Repeat(",1", 87_300) + "]}\n"
	var got error
	for _, err := range measuredRecords(strings.NewReader(strings.Repeat(line, 260))) {
		got = err
	}
	const want = "line 257: --replace-originals takes at most 250000 tasks and 256 MiB as jsonb"
	if got == nil || !strings.HasPrefix(got.Error(), want) {
		t.Errorf("got the error %v, want %s", got, want)
	}
}
