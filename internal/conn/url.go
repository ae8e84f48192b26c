package conn

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// defaultPoolSize applies if the URL has no pool_max_conns. Connections open on demand, so only bulk operations use this many. They make
// their calls concurrently, because each call mostly waits for the network.
const defaultPoolSize = 16

// ParseURL parses a database URL for any command. A pool with this configuration reads its credentials again for each connection. The
// defaults include a connect timeout, because without one, pgx's pool waits two minutes for a server that does not respond.
func ParseURL(url string) (*pgxpool.Config, error) {
	config, err := ParseConfig(url)
	if err != nil {
		return nil, err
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

// ParseConfig is pgxpool.ParseConfig, except that it refuses the security settings that pgx would not enforce, and explains errors in TLS
// files.
func ParseConfig(url string) (*pgxpool.Config, error) {
	config, err := pgxpool.ParseConfig(url)
	if err != nil { // pgx masks the password in its error
		return nil, cmp.Or(tlsFileError(url, err), fmt.Errorf("invalid database URL, expected postgres://user@host:5432/database: %w", err))
	}
	if err := refuseUnenforced(config.ConnConfig); err != nil {
		return nil, err
	}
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

// ReloadCredentials updates the user, password and CAs in c from the files that its connection string refers to. It uses c's own
// string rather than the pool's, because a pool's hooks also run for a listener with another URL.
func ReloadCredentials(_ context.Context, c *pgx.ConnConfig) error {
	config, err := ParseConfig(c.ConnString())
	if err != nil {
		return fmt.Errorf("reload the credentials: %w", err)
	}
	fresh := config.ConnConfig
	c.User = fresh.User
	c.Password = cmp.Or(fresh.Password, c.Password) // the file may be missing while it is being replaced

	// pgx reads the client's certificate again by itself, but only for a tls.Config that it has made. So the CAs are replaced in its own copy.
	// The program may have made the other settings stricter, and a Router changes the server name.
	latest := anyTLSConfig(fresh)
	if latest == nil || latest.RootCAs == nil {
		return nil
	}
	*c = *c.Copy()
	for _, host := range append([]*pgconn.FallbackConfig{{TLSConfig: c.TLSConfig}}, c.Fallbacks...) {
		if host.TLSConfig != nil {
			host.TLSConfig.RootCAs = latest.RootCAs
			if latest.VerifyPeerCertificate != nil { // pgx's check for verify-ca, which has its own reference to the CAs
				host.TLSConfig.VerifyPeerCertificate = latest.VerifyPeerCertificate
			}
		}
	}
	return nil
}

// anyTLSConfig returns the TLS settings of one of c's hosts, or nil if none uses TLS. They differ only in the server name.
func anyTLSConfig(c *pgx.ConnConfig) *tls.Config {
	found := c.TLSConfig
	for _, host := range c.Fallbacks {
		found = cmp.Or(found, host.TLSConfig)
	}
	return found
}
