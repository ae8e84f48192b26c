package pgqueue

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"
)

type hiddenText struct{ text string }

func (h hiddenText) MarshalText() ([]byte, error) { return []byte(h.text), nil }

func TestArgumentsThatJSONLoses(t *testing.T) {
	t.Parallel()
	type hidden struct{ id int }
	type named struct {
		Name string `json:"name,omitempty"`
		Skip string `json:"-"`
	}
	plain, unique := TaskOptions[any]{}, TaskOptions[any]{UniquePayload: true}
	keyed := TaskOptions[any]{UniqueWhileActive: func(any) string { return "k" }}
	for _, c := range []struct {
		options TaskOptions[any]
		args    any
		want    string
	}{
		{unique, "caf\xe9", "UTF-8"},
		{unique, []*named{nil, {Name: "caf\xe9"}}, "UTF-8"},
		{unique, struct{ named }{named{Name: "caf\xe9"}}, "UTF-8"},
		{unique, map[string]int{"caf\xe9": 1}, "UTF-8"},
		{unique, hiddenText{"caf\xe9"}, "UTF-8"},
		{unique, []any{"\ufffd", `\ufffd`, json.RawMessage(`"\ufffd"`), []byte{0xe9}, named{Skip: "\xe9"}, (*time.Time)(nil)}, ""},
		{plain, "caf\xe9", ""},
		{unique, hidden{id: 1}, "unexported"},
		{plain, &hidden{id: 1}, "unexported"},
		{keyed, hidden{id: 1}, ""},
		{unique, hidden{}, ""},
		{unique, struct{}{}, ""},
		{unique, named{Skip: "x"}, ""},
		{unique, map[string]int{}, ""},
		{unique, time.Unix(1, 0), ""},
	} {
		err := Define("t", c.options).Request(c.args).Check()
		if c.want == "" && err != nil || c.want != "" && (!errors.Is(err, ErrInvalidArgument) || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%#v: %v, want %q", c.args, err, c.want)
		}
	}
}
