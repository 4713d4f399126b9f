package server_test

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/dns/dnsmessage"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/internal/rig/linktest"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/transport"
)

// loopbackDNS is a name server for which every name is 127.0.0.1.
func loopbackDNS(t *testing.T) string {
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	go func() {
		for buf := make([]byte, 1500); ; {
			n, from, err := conn.ReadFrom(buf)
			var m dnsmessage.Message
			if err != nil || m.Unpack(buf[:n]) != nil {
				return
			}
			m.Response, m.Authoritative, m.Additionals = true, true, nil
			if q := m.Questions[0]; q.Type == dnsmessage.TypeA {
				m.Answers = []dnsmessage.Resource{{Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class}, Body: &dnsmessage.AResource{A: [4]byte{127, 0, 0, 1}}}}
			}
			answer, _ := m.Pack() // it was unpacked
			_, _ = conn.WriteTo(answer, from)
		}
	}()
	return conn.LocalAddr().String()
}

// pebble starts Let's Encrypt's test server, which checks challenges at port. It returns its directory URL, a file with the certificate
// of that URL, and the root of what it issues.
func pebble(t *testing.T, port string) (p *program, url, trust string, roots *x509.CertPool) {
	dir, api, management := t.TempDir(), linktest.FreeAddr(t), linktest.FreeAddr(t)
	cert, err := transport.DevCertificate(time.Now(), "127.0.0.1")
	require.NoError(t, err)
	key, err := x509.MarshalPKCS8PrivateKey(cert.PrivateKey)
	require.NoError(t, err)
	write := func(name string, text []byte) string {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), text, 0o600))
		return filepath.Join(dir, name)
	}
	trust = write("cert.pem", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Certificate[0]}))
	config := write("config.json", fmt.Appendf(nil,
		`{"pebble": {"listenAddress": %q, "managementListenAddress": %q, "certificate": %q, "privateKey": %q, "tlsPort": %s, "httpPort": %[5]s}}`,
		api, management, trust, write("key.pem", pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})), port))
	p = run(t, []string{"PEBBLE_VA_NOSLEEP=1", "PEBBLE_WFE_NONCEREJECT=0"}, "pebble", "-config", config, "-dnsserver", loopbackDNS(t))
	for _, addr := range []string{api, management} {
		require.Eventually(t, func() bool {
			c, err := net.Dial("tcp", addr)
			return err == nil && c.Close() == nil
		}, patience, 10*time.Millisecond)
	}
	roots = x509.NewCertPool()
	pinned := &http.Client{Transport: &http.Transport{TLSClientConfig: transport.Pinned(transport.Pin(cert))}}
	require.True(t, roots.AppendCertsFromPEM([]byte(get(t, pinned, "https://"+management+"/roots/0"))))
	return p, "https://" + api + "/dir", trust, roots
}

// agedCertificate returns a key and a certificate as the daemon stores them, with 20 of 90 days left.
func agedCertificate(t *testing.T, domain string) []byte {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	leaf := &x509.Certificate{DNSNames: []string{domain}, NotBefore: time.Now().AddDate(0, 0, -70), NotAfter: time.Now().AddDate(0, 0, 20)}
	cert, err := x509.CreateCertificate(rand.Reader, leaf, leaf, key.Public(), key)
	require.NoError(t, err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	require.NoError(t, err)
	return append(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert})...)
}

func TestCertificateByACME(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	const domain, issued = "play.example.test", "serving the renewed certificate"
	addr, data := linktest.FreeAddr(t), t.TempDir()
	ca, url, trust, roots := pebble(t, strings.TrimPrefix(addr, "127.0.0.1:"))
	admin := linktest.FreeAddr(t)
	start := func(listen string) *program {
		flags := freePorts(data, "--listen", listen, "--admin", admin, "--domain", domain, "--acme-url", url, "--migrate=auto")
		return runGame(t, []string{"SSL_CERT_FILE=" + trust}, flags...)
	}
	const refused = "Failed to connect to " // as Pebble words it
	start("127.0.0.1:0").says("no certificate: check that the domain's DNS points here").says(refused).ends()

	cached := filepath.Join(data, "acme", "127.0.0.1", domain)
	require.NoError(t, os.WriteFile(cached, agedCertificate(t, domain), 0o600))
	stuck := start("127.0.0.1:0").says("the certificate is not being renewed")
	require.Regexp(t, `"not_renewed": ?"it is valid until .*`+refused, get(t, http.DefaultClient, "http://"+admin+"/status"))
	require.Contains(t, get(t, http.DefaultClient, "http://"+admin+"/metrics"), "otpd_certificate_renewal_overdue 1")
	stuck.ends()
	require.NoError(t, os.Remove(cached))

	verified := &tls.Config{RootCAs: roots, ServerName: domain}
	p := start(addr).says(issued)
	enter(t, addr, verified, client.QUIC)
	enter(t, addr, verified, client.WebSocket)
	browser := &http.Client{Transport: &http.Transport{
		TLSClientConfig: verified,
		DialContext:     func(context.Context, string, string) (net.Conn, error) { return net.Dial("tcp", addr) },
	}}
	require.Equal(t, "the hall", get(t, browser, "https://"+domain))
	require.NotContains(t, get(t, browser, "https://"+domain+"/client.json"), "pin")
	require.Contains(t, get(t, http.DefaultClient, "http://"+admin+"/metrics"), "otpd_certificate_renewal_overdue 0")
	require.NotContains(t, p.output(), "reports a problem")
	p.ends()

	require.NoError(t, ca.cmd.Process.Kill())
	start(addr).says(issued)
	enter(t, addr, verified, client.QUIC)
}
