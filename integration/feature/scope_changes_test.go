package feature_test

import (
	"testing"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
)

// tryLimits calls declare_scope, and returns the error's code, or "" if there is none.
func tryLimits(t *testing.T, e *Env, arguments string) string {
	t.Helper()
	_, err := e.Pool.Exec(t.Context(), "select pgqueue.declare_scope("+arguments+", namespace => $1)", e.NS)
	return CodeOf(err)
}

func ownLimits(t *testing.T, e *Env, key string) string {
	t.Helper()
	return Value[string](t, e.Pool, "select format('%s/%s', capacity, rate) from pgqueue.get_scope($2, $1)", e.NS, key)
}

const fivePerHour = "rate => 5, per => '1 hour'"

func TestD10_ScopeKeepsWhatItOmits(t *testing.T) {
	t.Parallel()
	e := NewEnv(t)
	for _, step := range []struct{ arguments, code, want string }{
		{"'k', 2", "", "2/"},
		{"'k', " + fivePerHour, "", "2/5"},
		{"'k', 3", "", "3/5"},
		{"'k', known_settings => '{}'", "", "3/5"},
		{"'k', known_settings => '{rate,per}'", "22023", "3/5"},
		{"'k', known_settings => '{rate}'", "", "3/"},
		{"'k', " + fivePerHour + ", known_settings => '{capacity,rate}'", "", "/5"},
		{"'k'", "", "/"},
		{"'k', 2, " + fivePerHour + ", release => 1", "", "2/5"},
		{"'k', 3, release => 2", "", "3/"},
	} {
		if code := tryLimits(t, e, step.arguments); code != step.code || ownLimits(t, e, "k") != step.want {
			t.Fatalf("%+v: %q, and the limits are %s", step, code, ownLimits(t, e, "k"))
		}
	}
}

// An operator's call with the arguments of a release does not end an earlier change that the call keeps.
func TestD10_OperatorsPartialChangesLast(t *testing.T) {
	t.Parallel()
	e := NewEnv(t)
	for _, c := range []struct{ function, declared, added, kept string }{
		{"declare_scope", "'k', 2", "'k', " + fivePerHour, "rate from pgqueue.scope"},
		{"declare_task", "'t', priority => 1", "'t', max_attempts => 1", "max_attempts from pgqueue.task_type"},
		{"set_retention", "'1 day'", "null, '100 years'", "failed_retention from pgqueue.retention"},
	} {
		for _, arguments := range []string{c.declared + ", release => 1", c.added, c.declared, c.declared + ", release => 1"} {
			Exec(t, e.Pool, "select pgqueue."+c.function+"("+arguments+", namespace => $1) from set_config('pgqueue.actor', 'ann', true)", e.NS)
		}
		if !Value[bool](t, e.Pool, "select (select "+c.kept+" where namespace = $1) is not null", e.NS) {
			t.Errorf("%s: a restart has undone the operator's change", c.function)
		}
	}
}

func TestD23_FirstRateKeepsMutualExclusion(t *testing.T) {
	t.Parallel()
	e := NewEnv(t)
	for _, key := range []string{"account:7", "account:7", "tenant:1", "api", "old"} {
		e.Keyed(t, "other", key)
	}
	for _, step := range []struct{ arguments, code string }{
		{"'account:7', " + fivePerHour, "PQ009"},
		{"'account:*', " + fivePerHour, "PQ009"},
		{"'account:*', " + fivePerHour + ", release => 1", "PQ009"},
		{"'account:8', " + fivePerHour, ""},
		{"'count:*', " + fivePerHour, ""},
		{"'account:*', 1, " + fivePerHour, ""},
		{"'tenant:*', 3", ""},
		{"'tenant:1', " + fivePerHour, ""},
		{"'api', 1", ""},
		{"'api', " + fivePerHour + ", known_settings => '{capacity,rate}'", "PQ009"},
		{"'api', " + fivePerHour, ""},
	} {
		if code := tryLimits(t, e, step.arguments); code != step.code {
			t.Errorf("%+v: %q", step, code)
		}
	}
	if got := ownLimits(t, e, "account:7"); got != "/" {
		t.Errorf("a refused call has stored %s", got)
	}
}

func TestD23_RestartAndRollbackKeepARate(t *testing.T) {
	t.Parallel()
	e := NewEnv(t)
	for _, arguments := range []string{fivePerHour + ", release => 1", fivePerHour + ", release => 1", "2, release => 2"} {
		if code := tryLimits(t, e, "'k', "+arguments); code != "" {
			t.Fatalf("%s: %s", arguments, code)
		}
		e.Keyed(t, "k")
	}
	Exec(t, e.Pool, "select pgqueue.withdraw_release(2, namespace => $1)", e.NS)
	if got := ownLimits(t, e, "k"); got != "/5" {
		t.Errorf("after the rollback, the limits are %s", got)
	}
}
