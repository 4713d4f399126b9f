package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/transport"
)

// proxyPage returns the block of docs/operations/proxy.md in that language.
func proxyPage(t *testing.T, language string) string {
	doc, err := os.ReadFile("../../docs/operations/proxy.md")
	require.NoError(t, err)
	block := regexp.MustCompile("(?s)```" + language + "\n(.*?)```").FindSubmatch(doc)
	require.NotNil(t, block)
	return string(block[1])
}

// nginx runs the configuration of docs/operations/proxy.md. Only addresses and paths are replaced.
type nginx struct {
	t    *testing.T
	port *net.TCPListener // nginx inherits it, so the URL is known before the daemons start
	url  string
	cert tls.Certificate
}

func newNginx(t *testing.T) *nginx {
	port, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	require.NoError(t, err)
	t.Cleanup(func() { _ = port.Close() })
	cert, err := transport.DevCertificate(time.Now(), "127.0.0.1")
	require.NoError(t, err)
	return &nginx{t: t, port: port, url: "https://" + port.Addr().String(), cert: cert}
}

// serve starts nginx, with a location for each path that leads to its upstream URL.
func (n *nginx) serve(upstreams map[string]string) {
	t, dir := n.t, n.t.TempDir()
	key, err := x509.MarshalPKCS8PrivateKey(n.cert.PrivateKey)
	require.NoError(t, err)
	site := proxyPage(t, "nginx")
	location, locations := regexp.MustCompile(`(?s)location .*?\}`).FindString(site), ""
	for path, to := range upstreams {
		locations += strings.NewReplacer("/game/", path, "http://127.0.0.1:7198", to).Replace(location) + "\n"
	}
	site = strings.NewReplacer(location, locations, "listen 443", "listen "+n.port.Addr().String(), "/etc/ssl/example.com", dir).Replace(site)
	for _, temporary := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
		site += fmt.Sprintf("%s_temp_path %s;\n", temporary, dir)
	}
	for name, text := range map[string][]byte{
		"fullchain.pem": pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: n.cert.Certificate[0]}),
		"privkey.pem":   pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}),
		"nginx.conf":    []byte("daemon off; pid " + dir + "/pid; error_log stderr; events {} http { access_log off;\n" + site + "}\n"),
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), text, 0o600))
	}
	program, err := exec.LookPath("nginx")
	if err != nil {
		program = "/usr/sbin/nginx"
	}
	port, err := n.port.File()
	require.NoError(t, err)
	defer port.Close()
	var errs output
	cmd := exec.CommandContext(t.Context(), program, "-c", filepath.Join(dir, "nginx.conf"))
	cmd.Env, cmd.ExtraFiles, cmd.Stderr = []string{"NGINX=3;"}, []*os.File{port}, &errs
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) } // which also stops its worker
	require.NoError(t, cmd.Start(), "scripts/need.sh installs nginx")
	require.NoError(t, n.port.Close()) // if nginx ends, clients are refused instead of waiting
	t.Cleanup(func() {
		_ = cmd.Wait() // it returns the error of the context
		if t.Failed() {
			t.Logf("nginx:\n%s", &errs)
		}
	})
}

// from returns the HTTP client of a player at an address of loopback.
func (n *nginx) from(ip string) *http.Client {
	dialer := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(ip)}}
	return &http.Client{Transport: &http.Transport{
		DialContext: dialer.DialContext, TLSClientConfig: transport.Pinned(transport.Pin(n.cert)),
		DisableKeepAlives: true,
	}}
}

// agent returns the URL to which /agent below a path leads.
func (n *nginx) agent(path string) string {
	answer, err := n.from("127.0.0.2").Get(n.url + path + "agent")
	require.NoError(n.t, err)
	require.NoError(n.t, answer.Body.Close())
	require.Equal(n.t, http.StatusOK, answer.StatusCode)
	return answer.Request.URL.String()
}

// hero returns a Go client that plays at a path.
func (n *nginx) hero(path string) *hero {
	pin := transport.Pin(n.cert)
	return newHero(n.t, n.url+path, &inn{t: n.t, server: &server{process: &process{t: n.t}, pin: hex.EncodeToString(pin[:])}}, "remy")
}

// The configuration of docs/operations/proxy.md works, with a daemon that has neither dev nor a certificate.
func TestBehindNginx(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	data, config := t.TempDir(), filepath.Join(t.TempDir(), "otpd.yaml")
	require.NoError(t, os.WriteFile(config, []byte(strings.Replace(proxyPage(t, "yaml"), ":7198", ":0", 1)), 0o600))
	s := (&server{data: data, process: start(t, nil, otpd(t), "run", "--config="+config, "--data="+data,
		"--bus=127.0.0.1:0", "--admin=127.0.0.1:0", "--migrate=auto", "--per-address=2", "--log-level=debug")}).ready()
	(&inn{t: t, server: s}).host()
	n := newNginx(t)
	n.serve(map[string]string{"/game/": "http://" + s.addr, "/tls/": "https://" + s.addr})

	player := n.hero("/game")
	s.until(func() bool { trip, ok := player.r.RoundTrip(); return ok && trip > 0 }, "the round trip")
	require.Equal(t, n.url+"/game/client.json", n.agent("/game/"))
	require.Equal(t, n.url+"/tls/client.json", n.agent("/tls/"))

	// per_address counts each player at the address that nginx has seen, whatever the player claims.
	welcomes := func(ip, claim string) bool {
		header := http.Header{"X-Forwarded-For": {claim}, "Origin": {n.url}}
		conn, _, err := websocket.Dial(t.Context(), n.url+"/game/json", &websocket.DialOptions{HTTPClient: n.from(ip), HTTPHeader: header})
		require.NoError(t, err)
		t.Cleanup(func() { _ = conn.CloseNow() })
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		_, text, _ := conn.Read(ctx)
		return strings.Contains(string(text), "Welcome")
	}
	require.True(t, welcomes("127.0.0.2", "192.0.2.1"))
	require.True(t, welcomes("127.0.0.2", "192.0.2.2"))
	require.False(t, welcomes("127.0.0.2", "192.0.2.3"))
	require.True(t, welcomes("127.0.0.3", "127.0.0.2"))
	s.says("127.0.0.3")
	require.NotContains(t, s.errs.String(), "192.0.2.")
	require.NotContains(t, s.errs.String(), "proxy refused")
}

// Each daemon of a cluster has a path. When one stops, clients in Go and in JSON follow their sessions to the other path.
func TestClusterBehindNginx(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	db, n := testpg.URL(t), newNginx(t)
	behind := func(path string) *server {
		return serve(t, t.TempDir(), clustered(db, "--proxies=127.0.0.1", "--public="+n.url+path)...)
	}
	one := behind("/game/one")
	(&inn{t: t, server: one}).host()
	two := behind("/game/two/")
	n.serve(map[string]string{"/game/one/": "http://" + one.addr, "/game/two/": "http://" + two.addr})

	player := n.hero("/game/two/")
	p := &jsonPlayer{t: t, web: n.from("127.0.0.2")}
	p.hello(n.url + "/game/two/")
	p.ask("Auth.Register", map[string]any{"Name": "jason", "Password": "correct horse"})
	p.hears("EnterOwner")
	require.EqualValues(t, 5, p.ask("Hero.Earn", 5))
	require.Regexp(t, "/game/(one|two)/client.json$", n.agent("/game/two/"))

	two.signal(syscall.SIGTERM)
	require.Equal(t, n.url+"/game/one/", p.hears("Moving")["to"])
	p.returns(n.url + "/game/one/")
	p.hears("EnterOwner")
	require.EqualValues(t, 10, p.ask("Hero.Earn", 5))
	two.succeeds()
	player.plays()
	require.Equal(t, 1, player.logins)
}
