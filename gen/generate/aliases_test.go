package main

import (
	"strings"
	"testing"
)

func sampleAliases(t *testing.T, list ...alias) (string, error) {
	t.Helper()
	c := sample()
	c.relations[0].Comments = []string{"The ID.", "The state.", "The earlier state; null for none.", "Null without owner_ids, see find_items.", "A.", "B.", ""}
	m, err := build(c)
	if err != nil {
		t.Fatal(err)
	}
	source, err := emitAliases(m, list)
	return string(source), err
}

func TestAliasesListFields(t *testing.T) {
	item := alias{name: "Thing", target: "Item", doc: "Thing is an item.", fields: map[string]string{"Body": "Replaced.", "Number": "Added."}}
	stop := alias{name: "StopOptions", target: "StopParams", doc: "StopOptions stop.", fields: map[string]string{"State": "The last state."}}
	state := alias{name: "Status", target: "State", doc: "Status is a state."}
	for _, c := range []struct {
		list []alias
		want string
	}{
		{[]alias{item, state}, `
// Thing is an item.
//
// It is an alias of [gen.Item]:
//
//	struct {
//		// The ID.
//		ID uuid.UUID
//		// The state.
//		State Status
//		// The earlier state; empty for none.
//		Was Status
//		// Nil without OwnerIDs, see find_items.
//		Note *string
//		// Replaced.
//		Body json.RawMessage
//		// B.
//		OwnerIDs []uuid.UUID
//		// Added.
//		Number int
//	}
type Thing = gen.Item

// Status is a state.
//
// It is an alias of the string type [gen.State], whose values are "OK", "NOT_YET".
type Status = gen.State
`},
		{[]alias{stop}, `
//		// The last state. The values are "OK", "NOT_YET".
//		State *gen.State
//	}
type StopOptions = gen.StopParams
`},
	} {
		if source, err := sampleAliases(t, c.list...); err != nil || !strings.HasSuffix(source, c.want) {
			t.Errorf("got error %v and:\n%s\nwant it to end with:%s", err, source, c.want)
		}
	}
}

func TestOutdatedAliasesAreRejected(t *testing.T) {
	for want, a := range map[string]alias{
		"package gen has no type Gone": {target: "Gone"},
		"gen.Item has no field Gone":   {target: "Item", fields: map[string]string{"Gone": "Text."}},
		"field Number needs a comment": {target: "Item"},
		"field State needs a comment":  {target: "StopParams"},
	} {
		a.name, a.doc = "Thing", "Thing is an item."
		if _, err := sampleAliases(t, a); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got error %v, want %s", err, want)
		}
	}
}
