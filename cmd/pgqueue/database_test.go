package main

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
)

func TestConnectTimeout(t *testing.T) {
	t.Setenv("PGCONNECT_TIMEOUT", "")
	for url, want := range map[string]time.Duration{
		"postgres://a/db": connectTimeout, "postgres://a,b/db": 3 * time.Second,
		"postgres://a/db?connect_timeout=60": time.Minute, "postgres://a,b/db?connect_timeout=60": time.Minute,
	} {
		config, err := pgx.ParseConfig(url)
		if err != nil {
			t.Fatal(err)
		}
		if applyConnDefaults(config); config.ConnectTimeout != want {
			t.Errorf("%s: the timeout is %s, want %s", url, config.ConnectTimeout, want)
		}
	}
}
