package conn

import (
	"crypto/tls"
	"encoding/pem"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
)

func refused(t *testing.T, url string, parts ...string) {
	t.Helper()
	_, err := ParseURL(url)
	for _, part := range parts {
		if err == nil || !strings.Contains(err.Error(), part) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: the error is %v, want one with %q and without the password", url, err, part)
		}
	}
}

func TestUnenforcedSettings(t *testing.T) {
	const url = "postgres://me:secret@/db?host=a,/socket&sslmode=prefer"
	for _, c := range []struct{ name, variable, demand, harmless string }{
		{"sslcrl", "PGSSLCRL", "root.crl", ""},
		{"sslcrldir", "PGSSLCRLDIR", "lists", ""},
		{"ssl_min_protocol_version", "PGSSLMINPROTOCOLVERSION", "TLSv1.3", "TLSv1.2"},
		{"ssl_max_protocol_version", "PGSSLMAXPROTOCOLVERSION", "TLSv1.2", "TLSv1.3"},
		{"requiressl", "PGREQUIRESSL", "1", "0"},
		{"requirepeer", "PGREQUIREPEER", "postgres", ""},
		{"gssencmode", "PGGSSENCMODE", "require", "disable"},
	} {
		t.Run(c.name, func(t *testing.T) {
			refused(t, url+"&"+c.name+"="+c.demand, "cannot enforce "+c.name)
			t.Setenv(c.variable, c.demand)
			refused(t, url, "cannot enforce "+c.variable)
			own, err := pgx.ParseConfig(url)
			noError(t, err)
			if ReloadCredentials(t.Context(), own) == nil {
				t.Error("ReloadCredentials ignores the variable")
			}
			if _, sent := parsed(t, url+"&"+c.name+"="+c.harmless).RuntimeParams[c.name]; sent {
				t.Error("the parameter would be sent to the server")
			}
		})
	}
	refused(t, url+"&scram_server_key=secret", "cannot enforce scram_server_key")
	refused(t, url+"&sslmode=verify-full&sslsni=0", "cannot enforce sslsni")
	parsed(t, url+"&sslsni=0")
	t.Setenv("PGSSLCRL", "root.crl")
	parsed(t, "postgres://a/db?sslmode=disable")
}

func TestSettingsThatAreMet(t *testing.T) {
	t.Setenv("PGREQUIRESSL", "1")
	parsed(t, "host=/socket")
	t.Setenv("PGREQUIREPEER", "postgres")
	parsed(t, "postgres://a,b/db?sslmode=verify-full")
	refused(t, "postgres://a/db?sslmode=allow", "cannot enforce PGREQUIRESSL")
}

func TestUnreadableTLSFiles(t *testing.T) {
	const url = "postgres://me:secret@a/db?sslmode=require&sslpassword=secret"
	good, bad := filepath.Join(t.TempDir(), "good.pem"), filepath.Join(t.TempDir(), "bad.pem")
	writeCertificate(t, good)
	refused(t, url+"&sslrootcert="+bad, "sslrootcert "+bad, "no such file")
	for _, text := range [][]byte{[]byte("DER"), pem.EncodeToMemory(&pem.Block{Type: "ENCRYPTED PRIVATE KEY", Bytes: []byte("x")})} {
		noError(t, os.WriteFile(bad, text, 0o600))
		refused(t, url+"&sslrootcert="+bad, "sslrootcert "+bad, "must be PEM")
		refused(t, url+"&sslcert="+good+"&sslkey="+bad, "sslkey "+bad, "openssl pkey -traditional")
		refused(t, "host=a sslmode=require sslcert="+bad+" sslkey="+good, "sslcert "+bad, "must be PEM")
	}
	refused(t, "postgres://a/db?sslmode=sometimes", "invalid database URL")
	t.Setenv("PGSSLROOTCERT", bad)
	refused(t, url, "sslrootcert "+bad)
}

func TestReloadKeepsStricterTLS(t *testing.T) {
	config := parsed(t, "postgres://a/db?sslmode=require")
	config.TLSConfig = &tls.Config{ServerName: "a", MinVersion: tls.VersionTLS13}
	noError(t, ReloadCredentials(t.Context(), config))
	if got := config.TLSConfig; got.InsecureSkipVerify || got.MinVersion != tls.VersionTLS13 {
		t.Errorf("InsecureSkipVerify is %t and MinVersion is %x", got.InsecureSkipVerify, got.MinVersion)
	}
}
