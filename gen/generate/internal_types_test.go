package main

import (
	"strings"
	"testing"
)

func TestDescribeInternalTypes(t *testing.T) {
	c := sample()
	c.keywords = []string{"order"}
	c.enums = append(c.enums, enumRow{Name: "_mode", Comment: "A mode.", Labels: []string{"on", "off"}})
	c.domains = []domainRow{
		{Name: "_count", Declaration: "integer", Clauses: []string{"default 0", "CHECK (VALUE >= 0)"}},
		{Name: "_marker", Comment: "A marker.", Declaration: "boolean"},
		{Name: "public_domain", Declaration: "text"},
	}
	c.relations = append(c.relations, relationRow{Kind: kindView, Name: "_view"}, relationRow{Kind: kindTable, Name: "_table"}, relationRow{
		Kind: kindType, Name: "_step", Comment: "A step.\nA second paragraph.",
		Columns:      []string{"queue", "order", "due"},
		Declarations: []string{`text collate "C"`, "numeric(5,2)", "timestamp with time zone[]"},
		Comments:     []string{"", "Its rank.", ""},
	})
	want := internalTypesHeader + `
-- A mode.
create type pgqueue._mode as enum ('on', 'off');

create domain pgqueue._count as integer
	default 0
	CHECK (VALUE >= 0);

-- A marker.
create domain pgqueue._marker as boolean;

-- A step.
-- A second paragraph.
create type pgqueue._step as (
	queue text collate "C",
	-- Its rank.
	"order" numeric(5,2),
	due timestamptz[]
);

rollback;
`
	if hint := difference([]byte(want), describeInternalTypes(c)); hint != "" {
		t.Error(hint)
	}
}

func TestInternalTypesAreWrapped(t *testing.T) {
	const words = 200
	comment := strings.Repeat("x ", words)
	text := string(describeInternalTypes(catalog{relations: []relationRow{{
		Kind: kindType, Name: "_step", Comment: comment, Columns: []string{"c"}, Declarations: []string{"uuid"}, Comments: []string{comment},
	}}}))
	for line := range strings.SplitSeq(text, "\n") {
		if columns := len(strings.ReplaceAll(line, "\t", "    ")); columns > schemaWidth {
			t.Errorf("%d columns: %s", columns, line)
		}
	}
	if got := strings.Count(text, " x"); got != 2*words {
		t.Errorf("got %d words, want %d", got, 2*words)
	}
}
