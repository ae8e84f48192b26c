package conn

import "testing"

func TestChangesSession(t *testing.T) {
	for sql, want := range map[string]bool{
		"SET ROLE tenant": true,
		"-- name: UseTenant :exec\nset app.tenant = 'a'": true,
		"set local a.b = 1; /* and */ set a.c = 2":       true,
		"select set_config('app.tenant', $1, false)":     true,
		"select pg_try_advisory_lock(1)":                 true,
		"create temporary table t ()":                    true,
		"declare c cursor with hold for select 1":        true,
		"prepare one as select 1":                        true,
		"listen news":                                    true,
		"update account\nset paid = false":               false,
		"SET LOCAL ROLE tenant":                          false,
		"set transaction isolation level serializable":   false,
		"select set_config('app.tenant', $1, true)":      false,
		"select pg_advisory_xact_lock(1)":                false,
		"create temp table t () on commit drop":          false,
	} {
		if got := changesSession(sql); got != want {
			t.Errorf("changesSession(%q) = %v", sql, got)
		}
	}
}
