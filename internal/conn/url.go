package conn

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// defaultPoolSize applies if the URL has no pool_max_conns. Connections open on demand, so only bulk operations use this many. They make
// their calls concurrently, because each call mostly waits for the network.
const defaultPoolSize = 16

// ParseURL parses a database URL for any command. A pool with this configuration reads its credentials again for each connection. The
// defaults include a connect timeout, because without one, pgx's pool waits two minutes for a server that does not respond.
func ParseURL(url string) (*pgxpool.Config, error) {
	config, err := pgxpool.ParseConfig(url)
	if err != nil { // pgx masks the password in its error
		return nil, fmt.Errorf("invalid database URL, expected postgres://user@host:5432/database: %w", err)
	}
	if !strings.Contains(url, "pool_max_conns") {
		config.MaxConns = defaultPoolSize
	}
	config.BeforeConnect = ReloadCredentials
	c := config.ConnConfig
	delete(c.RuntimeParams, "uselibpqcompat") // It makes Node's driver read sslmode as pgx always does.
	limitHosts(c)
	c.ConnectTimeout = cmp.Or(c.ConnectTimeout, connectTimeout)
	c.RuntimeParams["application_name"] = cmp.Or(c.RuntimeParams["application_name"], "pgqueue")
	c.RuntimeParams["client_encoding"] = "UTF8" // pgx converts no text, so any other encoding would garble it
	return config, nil
}

// Connect opens a single connection, after applying changes to its configuration. It ignores the URL's pool settings.
func Connect(ctx context.Context, url string, changes ...func(*pgx.ConnConfig)) (*pgx.Conn, error) {
	config, err := ParseURL(url)
	if err != nil {
		return nil, err
	}
	for _, change := range changes {
		change(config.ConnConfig)
	}
	return pgx.ConnectConfig(ctx, config.ConnConfig)
}

// ReloadCredentials updates the user, password and certificates in c from the files that its connection string refers to. It uses c's own
// string rather than the pool's, because a pool's hooks also run for a listener with another URL.
func ReloadCredentials(_ context.Context, c *pgx.ConnConfig) error {
	fresh, err := pgx.ParseConfig(c.ConnString())
	if err != nil {
		return fmt.Errorf("reload the credentials: %w", err)
	}
	c.User = fresh.User
	c.Password = cmp.Or(fresh.Password, c.Password) // the file may be missing while it is being replaced

	// The hosts' TLS settings differ only in the server name, which a Router may have changed.
	latest := fresh.TLSConfig
	for _, host := range fresh.Fallbacks {
		latest = cmp.Or(latest, host.TLSConfig)
	}
	reload := func(old *tls.Config) *tls.Config {
		if old == nil || latest == nil {
			return old
		}
		next := latest.Clone()
		next.ServerName = old.ServerName
		return next
	}
	c.TLSConfig = reload(c.TLSConfig)
	for _, host := range c.Fallbacks {
		host.TLSConfig = reload(host.TLSConfig)
	}
	return nil
}
