package main

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/pgqueue/pgqueue/internal/waits"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// tally counts the results of a bulk operation by outcome.
type tally struct {
	total, tried, refused int
	outcomes              map[string]int
}

func (t *tally) add(o operated) {
	t.tried++
	text := o.Done + o.remark()
	if o.Error != nil {
		t.refused++
		text = "REFUSED: " + o.Error.Message
	}
	for _, id := range []*pgqueue.TaskID{&o.ID, o.KeyHolderID, new(waits.Parse(o.WaitsFor).ID)} {
		if id != nil {
			text = strings.ReplaceAll(text, id.String(), "…")
		}
	}
	t.outcomes[text]++
}

func (t *tally) print(a *app) {
	if t.tried < t.total {
		t.outcomes["NOT TRIED"] = t.total - t.tried
	}
	for _, text := range slices.SortedFunc(maps.Keys(t.outcomes), func(x, y string) int {
		return cmp.Or(cmp.Compare(t.outcomes[y], t.outcomes[x]), cmp.Compare(x, y))
	}) {
		a.printf("%*d %s\n", len(strconv.Itoa(t.total)), t.outcomes[text], text)
	}
}
