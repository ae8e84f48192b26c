package pgqueue

import (
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"math/big"
	"net/url"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

type hiddenText struct{ text string }

func (h hiddenText) MarshalText() ([]byte, error) { return []byte(h.text), nil }

// bareMessage is a protobuf message without exported fields.
type bareMessage struct {
	state int
	id    int `protobuf:"varint,1"`
}

func (*bareMessage) ProtoReflect() {}

// D15: arguments that JSON empties or alters are rejected.
type streamed struct{ id int64 }

func (s streamed) MarshalJSONTo(e *jsontext.Encoder) error { return e.WriteToken(jsontext.Int(s.id)) }

type appended struct{ text string }

func (a appended) AppendText(b []byte) ([]byte, error) { return append(b, a.text...), nil }

// delegating is encoded by a nested call of json.Marshal, which replaces invalid UTF-8 before the outer call sees it.
type delegating struct{ Name string }

func (d delegating) MarshalJSON() ([]byte, error) { return json.Marshal(d.Name) }

// bypassed gets AppendText from its embedded field, and encoding/json prefers that to its own method.
type bypassed struct {
	appended

	Port string
}

func (b bypassed) MarshalText() ([]byte, error) { return []byte(b.text + ":" + b.Port), nil }

type wrapper struct{ appended }

func (w wrapper) MarshalText() ([]byte, error) { return []byte(w.text), nil }

// slot has the same fault only as a map's key, for which encoding/json does not call MarshalJSON.
type slot struct {
	time.Time

	Room int
}

func (s slot) MarshalText() ([]byte, error) { return []byte(s.Weekday().String()), nil }

func TestArgumentsThatJSONLoses(t *testing.T) {
	t.Parallel()
	type hidden struct{ id int }
	type named struct {
		Name string `json:"name,omitempty"`
		Skip string `json:"-"`
	}
	type nested struct {
		Shop  string
		Order any
	}
	type Aggregate struct{ events []string }
	type embedder struct {
		Aggregate

		Labels map[string]string
	}
	type labels struct{ Labels map[string]string }
	type Owner struct {
		Labels map[string]string `json:"owner"`
	}
	created := Aggregate{[]string{"created"}}
	// A third party declares Result, and its field CommandTag has only unexported fields.
	sdk := pgconn.Result{CommandTag: pgconn.NewCommandTag("SELECT 1")}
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
		{unique, delegating{"caf\xe9"}, "UTF-8"},
		{unique, appended{"caf\xe9"}, "UTF-8"},
		{unique, []any{struct{}{}, streamed{1}, appended{"a"}}, ""},
		{unique, streamed{1}, ""},
		{plain, bypassed{Port: "443"}, "encodes the whole struct"},
		{plain, struct{ Hosts []*bypassed }{}, "encodes the whole struct"},
		{plain, map[slot]int{}, "encodes the whole struct"},
		{plain, slot{}, ""},
		{plain, wrapper{}, ""},
		{plain, struct {
			json.Number

			Currency string
		}{"1.5", "EUR"}, "encodes the whole struct"},
		{unique, struct {
			Name string
			Item named `json:",embed"`
			Same named `json:",embed"`
		}{}, "has the same name"},
		{unique, struct {
			streamed

			Order int
		}{streamed{1}, 2}, "encodes the whole struct"},
		{plain, "caf\xe9", "UTF-8"},
		{unique, hidden{id: 1}, "unexported"},
		{plain, &hidden{id: 1}, "unexported"},
		{keyed, hidden{id: 1}, ""},
		{unique, nested{"eu", hidden{1}}, "hidden has only unexported"},
		{plain, nested{"eu", hidden{1}}, "hidden has only unexported"},
		{keyed, []hidden{{1}}, "hidden has only unexported"},
		{plain, url.URL{User: url.User("ann")}, "Userinfo has only unexported"},
		{plain, nested{"eu", sdk.CommandTag}, "CommandTag has only unexported"},
		{plain, embedder{created, map[string]string{}}, ""},
		{plain, struct{ Aggregate }{created}, "only unexported"},
		{plain, struct {
			Aggregate `json:"aggregate"`
		}{created}, "Aggregate has only unexported"},
		{plain, struct {
			labels `json:"labels"`
		}{labels{map[string]string{}}}, ""},
		{plain, struct {
			hidden `json:"hidden"`
		}{hidden{1}}, "hidden has only unexported"},
		{plain, struct {
			labels
			Owner
		}{labels{map[string]string{}}, Owner{}}, ""},
		{plain, sdk, ""},
		{plain, nested{"eu", &sdk}, ""},
		{plain, struct{ pgconn.Result }{sdk}, ""},
		{unique, sdk, "CommandTag has only unexported"},
		{plain, mixedFields{1, "a"}, ""},
		{unique, mixedFields{1, "a"}, "mixedFields.tenant"},
		{unique, nested{"eu", &bareMessage{state: 1}}, ""},
		{unique, nested{"eu", &bareMessage{id: 1}}, "bareMessage has only unexported"},
		{unique, []any{struct{}{}, big.NewInt(1), time.Unix(1, 0), hiddenText{"a"}}, ""},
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

// D15: the program's shared modules do not get the exemption of third parties.
func TestOwnPackages(t *testing.T) {
	t.Parallel()
	deps := []*debug.Module{
		{Path: "example.org/workspace", Version: "(devel)"},
		{Path: "example.org/replaced", Version: "v1.0.0", Replace: &debug.Module{Path: "../replaced", Version: "(devel)"}},
		{Path: "example.org/sdk", Version: "v1.0.0", Replace: &debug.Module{Path: "example.org/fork", Version: "v1.0.1"}},
	}
	for _, c := range []struct {
		main, path string
		want       bool
	}{
		{"github.com/acme/worker", "github.com/acme/shared/orders", true},
		{"github.com/acme/worker", "github.com/acme-sdk/client", false},
		{"go.acme.com/worker/v2", "go.acme.com/shared", true},
		{"worker", "worker/orders", true},
		{"worker", "example.org/workspace/orders", true},
		{"worker", "example.org/replaced", true},
		{"worker", "example.org/sdk", false},
		{"", "net/url", false},
	} {
		if got := isOwnPackage(c.path, ownPathsOf(&debug.BuildInfo{Main: debug.Module{Path: c.main}, Deps: deps})); got != c.want {
			t.Errorf("%s in the module %q: %t, want %t", c.path, c.main, got, c.want)
		}
	}
}
