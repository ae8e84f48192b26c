package integration_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"os"
	"strings"
	"testing"
	"time"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
)

// newCertificates returns a new CA's certificate, and a certificate from that CA for the host "localhost", followed by its key.
func newCertificates(t *testing.T) (caFile, server string) {
	t.Helper()
	encode := func(kind string, der []byte, err error) string {
		noError(t, err)
		return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
	}
	caKey, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	noError(t, err)
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	noError(t, err)
	name := pkix.Name{CommonName: rand.Text()}
	ca := &x509.Certificate{Subject: name, IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign}
	sign := func(c *x509.Certificate, subject *ecdsa.PrivateKey) string {
		c.NotBefore, c.NotAfter = time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
		der, err := x509.CreateCertificate(rand.Reader, c, ca, subject.Public(), caKey)
		return encode("CERTIFICATE", der, err)
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	leaf := &x509.Certificate{Subject: pkix.Name{CommonName: "server"}, DNSNames: []string{"localhost"}}
	return writeText(t, t.TempDir(), "ca.pem", sign(ca, caKey)), sign(leaf, key) + encode("PRIVATE KEY", der, err)
}

// requireTLS makes the server refuse the worker's role without TLS, and returns the path of its CA's certificate.
func (c *conformanceEnv) requireTLS(t *testing.T) string {
	t.Helper()
	ca, server := newCertificates(t)
	file := Value[string](t, c.pool, "show data_directory") + "/server.crt"
	Exec(t, c.pool, "select lo_from_bytea(1, $1)", []byte(server))
	Exec(t, c.pool, "select lo_export(1, $1)", file) // so that the server's user owns it
	noError(t, os.Chmod(file, 0o600))
	const rules = "local all postgres trust\nhost all postgres 127.0.0.1/32 trust\nhostssl all all 127.0.0.1/32 scram-sha-256\n"
	noError(t, os.WriteFile(Value[string](t, c.pool, "show hba_file"), []byte(rules), 0o600))
	Exec(t, c.pool, "alter system set ssl_key_file = 'server.crt'")
	Exec(t, c.pool, "alter system set ssl = on")
	c.restartServer(t, false)
	return ca
}

// privateCA checks the URLs under "TLS" in docs/operate/connections.md. The CLI is tested together with the Go worker.
func (c *conformanceEnv) privateCA(t *testing.T) {
	ca := c.requireTLS(t)
	otherCA, _ := newCertificates(t)
	const full, caOnly = "sslmode=verify-full&sslrootcert=", "sslmode=verify-ca&uselibpqcompat=true&sslrootcert="
	otherName := func(url string) string { return strings.Replace(url, "@localhost:", "@127.0.0.1:", 1) }
	tasks := 0
	for url, accepted := range map[string]bool{
		c.url(full + ca): true, c.url(full + otherCA): false, otherName(c.url(full + ca)): false,
		otherName(c.url(caOnly + ca)): true, c.url(caOnly + otherCA): false,
	} {
		if c.language == "go" {
			p := CLIWithURL(CLIBinary(t), url).Start(t, "", "work", "--drain", "--exec", "true")
			if code := p.Wait(t); (code == 0) != accepted || !accepted && !strings.Contains(p.Stderr.String(), "certificate") {
				t.Errorf("the CLI exits with %d for %s:\n%s", code, url, &p.Stderr)
			}
		}
		if c.language == "go" || c.language == "django" { // The application's driver reads the URL, and does not know pg's parameter.
			url = strings.Replace(url, "&uselibpqcompat=true", "", 1)
		}
		c.set("DATABASE_URL=" + url)
		if !accepted {
			c.spawn(t)
			c.p.Stderr.Await(t, "certificate", 1)
			continue
		}
		tasks++
		c.launch(t)
		c.addRecords(t, 1, 1)
		c.wantRecords(t, tasks)
		c.terminate(t)
	}
}
