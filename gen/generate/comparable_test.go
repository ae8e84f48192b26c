package main

import (
	"strings"
	"testing"
)

func TestReleasedParamsStayComparable(t *testing.T) {
	c := sample()
	released, err := build(c)
	if err != nil {
		t.Fatal(err)
	}
	list := released.listComparable()
	if list != "StopParams\n" {
		t.Fatalf("the comparable structs are %q, want only StopParams", list)
	}

	stop := &c.functions[2]
	stop.Names = append(stop.Names, "ids", "log", "digest")
	stop.Types = append(stop.Types, "uuid[]", "jsonb", "bytea")
	next, err := build(c)
	if err != nil {
		t.Fatal(err)
	}
	next.keepComparable(list)
	source, err := emit(next)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"type StopParams struct {\n\tState  *State\n\tIDs    *[]uuid.UUID\n\tLog    *json.RawMessage\n\tDigest *[]byte\n}",
		`optional(&a, "ids", "uuid[]", p.IDs)`,
		`optional(&a, "log", "jsonb", p.Log)`,
		"\tBodies []json.RawMessage\n", // FindParams was never comparable
	} {
		if !strings.Contains(string(source), want) {
			t.Errorf("missing:\n%s", want)
		}
	}
	if got := next.listComparable(); got != list {
		t.Errorf("the next release would record %q, want %q", got, list)
	}
}
