package jsonedit_test

import (
	"strings"
	"testing"

	"github.com/pgqueue/pgqueue/internal/jsonedit"
)

func TestLost(t *testing.T) {
	for _, c := range [][3]string{
		{`{"a":{"b":1}}`, `{"a":{"b":null,"c":2}}`, ""},
		{`{"a":{"b":1,"c":{"d":2}},"e":null}`, `{"a":7}`, "a.b a.c e"},
		{`{"items":[{"n":1},{"n":2},3]}`, `{"items":[{},{}]}`, "items[2:] items[].n"},
		{`{"a.b":1,"":2}`, `null`, `"" "a.b"`},
		{`[1]`, `{}`, "[0:]"},
		{`{"a":"x","b":1,"c":false,"d":null,"e":"x"}`, `{"a":{},"b":[1],"c":{"x":1},"d":{},"e":2}`, "a b c"},
		{`{"items":["x"]}`, `{"items":[{}]}`, "items[]"},
		{`7`, `{"n":7}`, "(the whole value)"},
		{`null`, `{"n":7}`, ""},
	} {
		compared, err := jsonedit.Compare([]byte(c[0]), []byte(c[1]))
		if got := strings.Join(compared.Lost(), " "); err != nil || got != c[2] {
			t.Errorf("%s: got %s, %v", c, got, err)
		}
	}
}

func TestLongTextsShowTheDifference(t *testing.T) {
	compared, err := jsonedit.Compare([]byte(`{"long":"text","a":{"b":1,"c":2,"d":3}}`), []byte(`{"long":"text","a":{"b":1,"c":2.0}}`))
	if err != nil {
		t.Fatal(err)
	}
	before, after, abridged, err := compared.Texts(30)
	if err != nil || !abridged || string(before) != `{"a":{"c":2,"d":3}}` || string(after) != `{"a":{"c":2.0}}` {
		t.Errorf("got %s, %s, %t, %v", before, after, abridged, err)
	}
}
