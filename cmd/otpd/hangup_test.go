package main

import (
	"crypto/x509"
	"encoding/hex"
	"encoding/pem"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/wire"
)

// writeCertificate replaces the certificate in a directory, like a tool that renews it, and returns its pin.
func writeCertificate(t *testing.T, dir string) (pin string) {
	t.Helper()
	cert, err := transport.DevCertificate(time.Now(), "localhost")
	require.NoError(t, err)
	key, err := x509.MarshalPKCS8PrivateKey(cert.PrivateKey)
	require.NoError(t, err)
	for name, block := range map[string]*pem.Block{"cert.pem": {Type: "CERTIFICATE", Bytes: cert.Certificate[0]}, "key.pem": {Type: "PRIVATE KEY", Bytes: key}} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), pem.EncodeToMemory(block), 0o600))
	}
	sum := transport.Pin(cert)
	return hex.EncodeToString(sum[:])
}

// connect connects a client that accepts only the certificate with this pin. It writes a byte, since the server only notices the
// connection then.
func (s *server) connect(pin string) (transport.Conn, error) {
	s.pin = pin
	c, err := transport.Dial(s.t.Context(), s.addr, s.tls())
	if err == nil {
		_, err = c.Write(wire.AppendFrame(nil, &wire.ClientHello{})[:1])
	}
	return c, err
}

func TestHangupReadsTheConfigurationAgain(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	config := filepath.Join(dir, "otpd.yaml")
	write := func(text string) {
		t.Helper()
		require.NoError(t, os.WriteFile(config, fmt.Appendf(nil, "cert: %s/cert.pem\nkey: %[1]s/key.pem\ndata: %[1]s\nlisten: 127.0.0.1:0\nbus: 127.0.0.1:0\nadmin: 127.0.0.1:0\n%s", dir, text), 0o600))
	}
	write("")
	old := writeCertificate(t, dir)
	s := &server{data: dir, process: start(t, nil, otpd(t), "run", "-c", config)}
	s.addr, s.admin = s.file(dir, daemon.ReadyFile), s.file(dir, daemon.AdminFile)
	_, err := s.connect(old)
	require.NoError(t, err)

	renewed := writeCertificate(t, dir)
	write("per_address: 1\nshards: 2\nversion: '2'\n")
	s.signal(syscall.SIGHUP)
	s.says("configuration reloaded")
	require.Contains(t, s.errs.String(), `"msg":"this setting has changed, and needs a restart","key":"version"`)
	require.Contains(t, s.errs.String(), `"msg":"this setting has changed, and needs a restart","key":"shards"`)
	require.Equal(t, 2, strings.Count(s.errs.String(), "needs a restart"))
	require.Equal(t, renewed, s.file(dir, daemon.PinFile))
	_, err = s.connect(old)
	require.ErrorIs(t, err, transport.ErrPin)

	// The first connection remains open. It is the only one allowed from this address, so the next one is refused.
	second, err := s.connect(renewed)
	require.NoError(t, err)
	_, err = second.Read(make([]byte, 1))
	var closed *transport.ClosedError
	require.ErrorAs(t, err, &closed)
	require.Equal(t, wire.ReasonFull, closed.Reason)

	// config check accepts the file, though the daemon already uses the addresses.
	check := exec.CommandContext(t.Context(), otpd(t), "config", "check", "-c", config, "--listen="+s.addr, "--admin="+s.admin)
	out, err := check.CombinedOutput()
	require.NoError(t, err, "%s", out)

	// A wrong setting changes nothing.
	write("per_address: none\n")
	s.signal(syscall.SIGHUP)
	s.says("configuration not reloaded: fix it")
	require.Contains(t, s.errs.String(), "[7:14]")
	write("log_level: debug\n")
	require.NoError(t, os.WriteFile(filepath.Join(dir, "cert.pem"), []byte("half of it"), 0o600))
	s.signal(syscall.SIGHUP)
	s.says("cert.pem, key")
	require.NotContains(t, s.errs.String(), "DEBUG")

	renewed = writeCertificate(t, dir)
	s.signal(syscall.SIGHUP)
	s.until(func() bool { return strings.Count(s.errs.String(), "configuration reloaded") == 2 }, "it is right again")
	_, err = s.connect(renewed)
	require.NoError(t, err)
	s.says(`"level":"DEBUG"`)

	s.signal(syscall.SIGTERM).succeeds()
	require.Empty(t, leftBehind(t, dir))
}
