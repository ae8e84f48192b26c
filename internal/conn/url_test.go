package conn

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
)

func parsed(t *testing.T, url string) *pgx.ConnConfig {
	t.Helper()
	config, err := ParseURL(url)
	noError(t, err)
	return config.ConnConfig
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestConnectTimeout(t *testing.T) {
	t.Setenv("PGCONNECT_TIMEOUT", "")
	for url, want := range map[string]time.Duration{
		"postgres://a/db": 10 * time.Second, "postgres://a,b/db": 3 * time.Second,
		"postgres://a/db?connect_timeout=60": time.Minute, "postgres://a,b/db?connect_timeout=60": time.Minute,
	} {
		if got := parsed(t, url).ConnectTimeout; got != want {
			t.Errorf("%s: the timeout is %s, want %s", url, got, want)
		}
	}
}

func TestReloadService(t *testing.T) {
	file := filepath.Join(t.TempDir(), "service")
	noError(t, os.WriteFile(file, []byte("[app]\nuser=blue\npassword=first\n"), 0o600))
	config := parsed(t, "postgres://a/db?service=app&servicefile="+file)
	noError(t, os.WriteFile(file, []byte("[app]\nuser=green\npassword=second\n"), 0o600))
	noError(t, ReloadCredentials(t.Context(), config))
	if config.User != "green" || config.Password != "second" {
		t.Errorf("the credentials are %s:%s", config.User, config.Password)
	}
	noError(t, os.Remove(file))
	if ReloadCredentials(t.Context(), config) == nil {
		t.Error("a missing service file is not reported")
	}
}

// writeCertificate writes a new certificate with its key.
func writeCertificate(t *testing.T, file string) (der []byte) {
	t.Helper()
	public, private, err := ed25519.GenerateKey(rand.Reader)
	noError(t, err)
	template := &x509.Certificate{SerialNumber: big.NewInt(1), DNSNames: []string{"a", "b"}, NotAfter: time.Now().Add(time.Hour)}
	der, err = x509.CreateCertificate(rand.Reader, template, template, public, private)
	noError(t, err)
	key, err := x509.MarshalPKCS8PrivateKey(private)
	noError(t, err)
	text := append(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})...)
	noError(t, os.WriteFile(file, text, 0o600))
	return der
}

// presentedCertificates connects with config to a mock server that refuses every host after its TLS handshake. It returns the client's
// certificate for each server name.
func presentedCertificates(t *testing.T, config *pgx.ConnConfig, server tls.Certificate) map[string][]byte {
	t.Helper()
	presented := map[string][]byte{}
	var handshakes sync.WaitGroup
	config.LookupFunc = func(context.Context, string) ([]string, error) { return []string{"127.0.0.1"}, nil }
	config.DialFunc = func(ctx context.Context, _, _ string) (net.Conn, error) {
		handshakes.Wait()
		near, far := net.Pipe()
		handshakes.Go(func() {
			defer far.Close()
			socket := tls.Server(far, &tls.Config{
				Certificates: []tls.Certificate{server}, ClientAuth: tls.RequireAnyClientCert, SessionTicketsDisabled: true,
			})
			if socket.HandshakeContext(ctx) == nil {
				state := socket.ConnectionState()
				presented[state.ServerName] = state.PeerCertificates[0].Raw
			}
		})
		return near, nil
	}
	if _, err := pgx.ConnectConfig(t.Context(), config); err == nil {
		t.Fatal("the mock server has accepted a connection")
	}
	handshakes.Wait()
	return presented
}

func TestReloadCertificates(t *testing.T) {
	client, server := filepath.Join(t.TempDir(), "client.pem"), filepath.Join(t.TempDir(), "server.pem")
	writeCertificate(t, client)
	writeCertificate(t, server)
	config := parsed(t, "postgres://a,b/db?sslmode=verify-full&sslnegotiation=direct&sslrootcert="+server+"&sslcert="+client+"&sslkey="+client)
	want := writeCertificate(t, client)
	writeCertificate(t, server)
	pair, err := tls.LoadX509KeyPair(server, server)
	noError(t, err)

	shared, oldRoots := config.TLSConfig, config.TLSConfig.RootCAs
	noError(t, ReloadCredentials(t.Context(), config))
	if shared.RootCAs != oldRoots {
		t.Error("the hook has changed TLS settings that database/sql shares between connections")
	}
	if presented := presentedCertificates(t, config, pair); !bytes.Equal(presented["a"], want) || !bytes.Equal(presented["b"], want) {
		t.Error("a host does not get the new certificate")
	}
	a, b := config.TLSConfig, config.Fallbacks[0].TLSConfig
	if a.ServerName != "a" || b.ServerName != "b" || a.InsecureSkipVerify || b.InsecureSkipVerify {
		t.Errorf("the hosts are not verified by their own names: %q, %q", a.ServerName, b.ServerName)
	}
}
