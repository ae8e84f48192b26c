package conn

import (
	"fmt"
	"slices"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/pgqueue/pgqueue/gen"
)

func TestRedirectKeepsTLSSettings(t *testing.T) {
	targets := func(c *pgx.ConnConfig) (list []string) {
		for _, h := range append([]*pgconn.FallbackConfig{{Host: c.Host, Port: c.Port, TLSConfig: c.TLSConfig}}, c.Fallbacks...) {
			target := fmt.Sprint(h.Host, " ", h.Port)
			if h.TLSConfig != nil {
				target += fmt.Sprint(" tls ", h.TLSConfig.ServerName, " verify ", !h.TLSConfig.InsecureSkipVerify)
			}
			list = append(list, target)
		}
		return list
	}
	for mode, want := range map[string][]string{
		"disable":     {"node 6000"},
		"prefer":      {"node 6000 tls node verify false", "node 6000"},
		"verify-full": {"node 6000 tls node verify true"},
	} {
		config, err := pgx.ParseConfig("postgres://first,second/db?sslmode=" + mode)
		if err != nil {
			t.Fatal(err)
		}
		before := targets(config)
		if got := targets(redirect(config, gen.NodeAddress{Host: "node", Port: 6000})); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", mode, got, want)
		}
		if after := targets(config); !slices.Equal(after, before) {
			t.Errorf("%s: the original changed to %q", mode, after)
		}
	}
}
