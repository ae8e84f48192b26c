package conn

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// transport is a kind of connection.
type transport int

const (
	encrypted transport = iota + 1
	plainTCP
	unixSocket
)

// mayUse reports whether a connection to one of c's hosts may be of the given kind.
func mayUse(c *pgx.ConnConfig, kind transport) bool {
	first := &pgconn.FallbackConfig{Host: c.Host, TLSConfig: c.TLSConfig}
	return slices.ContainsFunc(append(slices.Clone(c.Fallbacks), first), func(host *pgconn.FallbackConfig) bool {
		if network, _ := pgconn.NetworkAddress(host.Host, 0); network == "unix" {
			return kind == unixSocket
		}
		if host.TLSConfig == nil {
			return kind == plainTCP
		}
		return kind == encrypted
	})
}

// unenforced lists the security settings of libpq that pgx does not know. pgx ignores their variables. It sends their parameters to the
// server, which objects only after it has been given the password, if at all.
var unenforced = []struct {
	name, variable string
	met            []string  // the values that every connection of pgx satisfies
	only           transport // the kind of connection that may violate the setting; 0 means any
}{
	{name: "sslcrl", variable: "PGSSLCRL", only: encrypted},
	{name: "sslcrldir", variable: "PGSSLCRLDIR", only: encrypted},
	{name: "ssl_min_protocol_version", variable: "PGSSLMINPROTOCOLVERSION", met: []string{"tlsv1", "tlsv1.1", "tlsv1.2"}, only: encrypted},
	{name: "ssl_max_protocol_version", variable: "PGSSLMAXPROTOCOLVERSION", met: []string{"tlsv1.3"}, only: encrypted},
	{name: "requiressl", variable: "PGREQUIRESSL", met: []string{"0"}, only: plainTCP},
	{name: "requirepeer", variable: "PGREQUIREPEER", only: unixSocket},
	{name: "gssencmode", variable: "PGGSSENCMODE", met: []string{"disable", "prefer"}},
	{name: "scram_client_key"},
	{name: "scram_server_key"},
}

// refuseUnenforced returns an error if c or the environment demands something that pgx would not enforce. It removes the settings that
// demand nothing from c, because the server would reject them.
func refuseUnenforced(c *pgx.ConnConfig) error {
	for _, s := range unenforced {
		source := s.name
		value, given := c.RuntimeParams[s.name]
		if !given {
			source, value = s.variable, os.Getenv(s.variable)
		}
		delete(c.RuntimeParams, s.name)
		if value != "" && !slices.Contains(s.met, strings.ToLower(value)) && (s.only == 0 || mayUse(c, s.only)) {
			return fmt.Errorf("the database driver cannot enforce %s: remove that setting, and use sslmode=verify-full to verify the server", source)
		}
	}
	if t := anyTLSConfig(c); t != nil && t.ServerName != "" && net.ParseIP(t.ServerName) == nil && settingText(c.ConnString(), "sslsni") == "0" {
		return errors.New("the database driver cannot enforce sslsni=0 with sslmode=verify-full: remove sslsni or PGSSLSNI")
	}
	return nil
}

// tlsFileError returns an explanation of err, if that is pgx's error for a TLS file that it cannot read, and otherwise nil.
func tlsFileError(url string, err error) error {
	cause := errors.Unwrap(err)
	switch {
	case cause == nil || !strings.Contains(err.Error(), "failed to configure TLS"):
		return nil
	case strings.Contains(cause.Error(), " CA "):
		return fmt.Errorf("cannot read %s: %w; the file must be PEM without a byte order mark", tlsFile(url, "sslrootcert", "root.crt"), cause)
	case strings.HasPrefix(cause.Error(), "unable to") || strings.HasPrefix(cause.Error(), "failed to"):
		return fmt.Errorf("cannot read %s with %s: %w; both must be PEM without a byte order mark. "+
			"An encrypted key needs sslpassword, and cannot be PKCS#8: convert it with `openssl pkey -traditional -aes256 -in OLD -out NEW`",
			tlsFile(url, "sslkey", "postgresql.key"), tlsFile(url, "sslcert", "postgresql.crt"), cause)
	}
	return nil
}

// tlsFile names the file of a parameter for a message, because pgx's errors do not.
func tlsFile(url, parameter, defaultName string) string {
	return parameter + " " + cmp.Or(settingText(url, parameter), "of the service file or ~/.postgresql/"+defaultName)
}

// settingText returns a TLS parameter as it is written in url or else in its variable. pgx's configuration does not keep it.
func settingText(url, parameter string) string {
	text := os.Getenv("PG" + strings.ToUpper(parameter))
	for _, match := range regexp.MustCompile(`(?:^|[?&\s])`+parameter+`\s*=\s*('[^']*'|[^&\s]*)`).FindAllStringSubmatch(url, -1) {
		text = strings.Trim(match[1], "'")
	}
	return text
}
