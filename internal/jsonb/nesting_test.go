package jsonb

import (
	"strings"
	"testing"
)

func TestStringsAreNotStructure(t *testing.T) {
	text := []byte(`{"a [\" {": [1, {"\\": []}], "b": " ]] "}`)
	if got := Depth(text); got != 4 {
		t.Errorf("the depth is %d, want 4", got)
	}
	if got, want := string(Compact(text)), `{"a [\" {":[1,{"\\":[]}],"b":" ]] "}`; got != want {
		t.Errorf("Compact returns %s, want %s", got, want)
	}
}

func TestOnlyShallowValuesAreIndented(t *testing.T) {
	for depth, want := range map[int]bool{maxIndented: true, maxIndented + 1: false} {
		text := strings.Repeat("[", depth) + "1" + strings.Repeat("]", depth)
		if got := Indent([]byte(text)) != text; got != want {
			t.Errorf("at depth %d, indented is %t", depth, got)
		}
	}
}

func TestMembers(t *testing.T) {
	for object, want := range map[string]string{
		`{ }`: "",
		`{"a,\":" : [1, {"b": 2}] ,"":"}\\", "c":{}}`: `"a,\":"=[1, {"b": 2}];""="}\\";"c"={};`,
	} {
		var got strings.Builder
		for key, value := range Members([]byte(object)) {
			got.WriteString(string(key) + "=" + string(value) + ";")
		}
		if got.String() != want {
			t.Errorf("the members of %s are %s, want %s", object, &got, want)
		}
	}
}
