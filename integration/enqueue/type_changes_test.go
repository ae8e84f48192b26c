package enqueue_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// likeRegister makes a call of declare_task declare the whole type, as a client package does.
const likeRegister = `known_settings => '{queue,priority,max_attempts,timeout,on_duplicate,active_key,window_key,resource_keys,
	sequence_key,fairness_key}'`

// tryDeclare declares the type t, and returns the error's code, or "" if there is none.
func tryDeclare(t *testing.T, e *Env, arguments string) string {
	t.Helper()
	_, err := e.Pool.Exec(t.Context(), "select pgqueue.declare_task('t', namespace => $1"+strings.TrimSuffix(", "+arguments, ", ")+")", e.NS)
	return CodeOf(err)
}

func mustDeclare(t *testing.T, e *Env, calls ...string) {
	t.Helper()
	for _, arguments := range calls {
		if code := tryDeclare(t, e, arguments); code != "" {
			t.Fatalf("%s: %s", arguments, code)
		}
	}
}

// storedType returns the settings of the type t as JSON.
func storedType(t *testing.T, e *Env) string {
	t.Helper()
	return Value[string](t, e.Pool, `select (to_jsonb(y) - '{namespace,declared_at,former_keys}'::text[])::text
		from pgqueue.task_type y where namespace = $1 and name = 't'`, e.NS)
}

func TestD10_DeclarationChangesOnlyWhatItPasses(t *testing.T) {
	t.Parallel()
	const (
		window  = "window_key_template => 'w:{$.id}', window_length => '1 day'"
		failure = "on_failure => 'undo', on_failure_discarded => true"
		all     = window + ", " + failure + `, queue => 'q', max_attempts => 1, on_duplicate => 'LATEST', active_key_selector => '$.id',
			resource_keys => '{a}', resource_costs => '{"a": 2}', sequence_key => 's', expires_after => '1 hour'`
	)
	for _, c := range []struct{ first, then, want string }{
		{all, "", all},
		{all, "timeout => '1 minute'", all + ", timeout => '1 minute'"},
		{all + ", priority => 1, lease => '1 hour'", "known_settings => '{priority,lease}'", all},
		{window + ", active_key_selector => '$', priority => 1", "known_settings => '{active_key,window_key}'", "priority => 1"},
		{window, "window_length => '2 days'", "window_key_template => 'w:{$.id}', window_length => '2 days'"},
		{window, "window_key_selector => '$.n'", "window_key_selector => '$.n', window_length => '1 day'"},
		{window, "window_key_only => true", window + ", window_key_only => true"},
		{window + ", window_key_only => true", "window_key_required => false", ""},
		{"active_key_selector => '$.id'", "active_key_required => true", "active_key_selector => '$.id'"},
		{"active_key_selector => '$.id'", "active_key_template => '{$.n}'", "active_key_template => '{$.n}'"},
		{"active_key_selector => '$.id'", "active_key_required => true, known_settings => '{active_key}'", "active_key_required => true"},
		{"on_failure => 'undo'", "on_failure_discarded => true", failure},
		{failure, "on_failure => 'undo'", failure},
		{failure, "on_failure => 'undo', " + likeRegister, "on_failure => 'undo'"},
		{failure, "on_failure => ''", ""},
		{"resource_keys => array['a:{$.id}']", `resource_costs => '{"a:{$.id}": 2}'`,
			`resource_keys => array['a:{$.id}'], resource_costs => '{"a:{$.id}": 2}'`},
		{all + ", release => 1", "priority => 1, release => 2", failure + ", priority => 1"},
	} {
		changed, direct := NewEnv(t), NewEnv(t)
		for _, e := range []*Env{changed, direct} {
			Exec(t, e.Pool, "select pgqueue.declare_task('undo', namespace => $1)", e.NS)
		}
		mustDeclare(t, changed, c.first, c.then)
		mustDeclare(t, direct, c.want)
		if got, want := storedType(t, changed), storedType(t, direct); got != want {
			t.Errorf("%s, and then %s:\n got %s\nwant %s", c.first, c.then, got, want)
		}
	}
}

func TestD19_WholeDeclarationRemovesNoKeyOfAnother(t *testing.T) {
	t.Parallel()
	for _, key := range []struct{ setting, arguments string }{
		{"active_key", "active_key_selector => '$.id'"},
		{"active_key", "active_key_template => 'a:{$.id}'"},
		{"window_key", "window_key_selector => '$.id', window_length => '1 day'"},
		{"window_key", "window_key_template => 'a:{$.id}', window_length => '1 day'"},
		{"resource_keys", "resource_keys => '{a}'"},
		{"sequence_key", "sequence_key => 's'"},
		{"fairness_key", "fairness_key => 'f'"},
	} {
		e := NewEnv(t)
		mustDeclare(t, e, "")
		plain := storedType(t, e)
		mustDeclare(t, e, key.arguments)
		keyed := storedType(t, e)
		want := func(after, stored string) {
			t.Helper()
			if got := storedType(t, e); got != stored {
				t.Errorf("%s, after %s:\n got %s\nwant %s", key.arguments, after, got, stored)
			}
		}
		for _, whole := range []string{likeRegister, "release => 1", likeRegister + ", release => 1"} {
			if code := tryDeclare(t, e, whole); code != "PQ009" {
				t.Errorf("%s, and then %s: %q, want PQ009", key.arguments, whole, code)
			}
		}
		want("refusals", keyed)
		mustDeclare(t, e, "known_settings => '{"+key.setting+"}'", likeRegister)
		want("its removal", plain)
		mustDeclare(t, e, key.arguments+", release => 1", "release => 2")
		want("its removal by the next release", plain)
		Exec(t, e.Pool, "select pgqueue.withdraw_release(2, namespace => $1)", e.NS)
		want("a rollback", keyed)
	}
}

func TestD9_RollbackRemovesAKeyOfAnother(t *testing.T) {
	t.Parallel()
	e := NewEnv(t)
	mustDeclare(t, e, "priority => 1, release => 1")
	want := storedType(t, e)
	mustDeclare(t, e, "priority => 2, release => 2", "active_key_selector => '$.id'")
	Exec(t, e.Pool, "select pgqueue.withdraw_release(2, namespace => $1)", e.NS)
	if got := storedType(t, e); got != want {
		t.Errorf("got %s\nwant %s", got, want)
	}
}

func TestD19_RegisterKeepsATemplate(t *testing.T) {
	t.Parallel()
	e, ctx := NewEnv(t), t.Context()
	c, err := pgqueue.NewClient(ctx, e.Pool, pgqueue.Config{Namespace: e.NS})
	NoError(t, err)
	type order map[string]int
	plain := pgqueue.Define("t", pgqueue.TaskOptions[order]{})
	keyed := pgqueue.Define("t", pgqueue.TaskOptions[order]{UniqueWhileActive: func(o order) string { return fmt.Sprint("order:", o["id"]) }})
	mustDeclare(t, e, "active_key_template => 'order:{$.id}'")

	NoError(t, c.Register(ctx, keyed))
	refusal := c.Register(ctx, plain)
	if !errors.Is(refusal, pgqueue.ErrInvalidState) {
		t.Fatalf("a type without a key: %v", refusal)
	}
	first, err := keyed.Enqueue(ctx, c, order{"id": 42})
	NoError(t, err)
	second, err := c.Enqueue(ctx, pgqueue.Request{TaskName: "t", Payload: json.RawMessage(`{"id": 42}`)})
	if NoError(t, err); second.TaskID != first.TaskID {
		t.Errorf("a producer that relies on the template got %s", Show(second))
	}

	_, remedy, _ := strings.Cut(strings.TrimSuffix(refusal.Error(), " (PQ009)"), "with: ")
	Exec(t, e.Pool, remedy)
	NoError(t, c.Register(ctx, plain, pgqueue.Define("t", pgqueue.TaskOptions[order]{UniquePayload: true})))
	if err := c.Register(ctx, keyed); !errors.Is(err, pgqueue.ErrInvalidState) {
		t.Errorf("a key function in place of the payload's hash: %v", err)
	}
}

func TestD22_UnsatisfiableDeclarationIsRefused(t *testing.T) {
	t.Parallel()
	e := NewEnv(t)
	mustDeclare(t, e, "resource_keys => array(select 'k' || n from generate_series(1, 16) n) || text 'k1'",
		"resource_keys => array[repeat('x', 512)]", `resource_keys => array['a:{$.id}'], resource_costs => '{"a:{$.id}": 2}'`)
	working := storedType(t, e)
	for arguments, want := range map[string]string{
		"resource_keys => array(select 'k' || n from generate_series(1, 17) n)":                    "22023",
		"resource_keys => array(select 'k' || n from generate_series(1, 16) n) || text 'a:{$.id}'": "22023",
		"resource_keys => array[repeat('x', 513)]":                                                 "PQ006",
		"resource_keys => array[repeat('x', 513) || '{$.id}']":                                     "PQ006",
		"resource_keys => array['a' || chr(10)]":                                                   "PQ006",
		"resource_keys => array['a:{$.id}', 'b:{$id}']":                                            "22023",
		"resource_keys => '{b}'":                                                                   "22023", // the stored cost names the former template
		`resource_costs => '{"a": "{$tokens}"}'`:                                                   "22023",
		`resource_costs => '{"a": null}'`:                                                          "22023",
		"active_key_selector => '$id'":                                                             "22023",
		"active_key_selector => 'null'":                                                            "22023",
		"sequence_key => 's:{$id}'":                                                                "22023",
		"fairness_key => 'f:{$id}'":                                                                "22023",
		"window_length => '1 day'":                                                                 "PQ007",
		"window_key_only => true":                                                                  "PQ007",
		"on_failure_discarded => true":                                                             "22023",
	} {
		if got := tryDeclare(t, e, arguments); got != want || storedType(t, e) != working {
			t.Fatalf("%s: %q, want %s and no change", arguments, got, want)
		}
	}
}

func TestD19_RefusalNamesARemedyThatWorks(t *testing.T) {
	t.Parallel()
	e := NewEnv(t)
	declare := func(arguments string) error {
		return ErrorOf(e.Pool.Exec(t.Context(), "select pgqueue.declare_task('c', namespace => $1, "+arguments+")", e.NS))
	}
	NoError(t, declare(`resource_keys => '{"llm:{$.m}"}', resource_costs => '{"llm:{$.m}": 5}', active_key_template => '{$.id}'`))
	NoError(t, declare("known_settings => '{resource_keys}'"))
	withCodec := "known_settings => '{queue,active_key}', active_key_required => true, encoded => true"
	WantError(t, declare(withCodec), "PQ009")
	NoError(t, declare("known_settings => '{active_key}'"))
	NoError(t, declare(withCodec))
}
