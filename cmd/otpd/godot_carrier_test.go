package main

import (
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// addLibrary adds the native library as docs/games/native.md says. It comes before the import.
func (g *godotProject) addLibrary() {
	build := start(g.t, nil, "bash", "../../scripts/native.sh", filepath.Join(g.dir, "addons/libotpd"))
	<-build.done // a first build may take longer than patience
	build.succeeds()

	require.NoError(g.t, os.MkdirAll(filepath.Join(g.dir, ".godot"), 0o700))
	g.write(".godot/extension_list.cfg", "res://addons/libotpd/otpd.gdextension\n")
}

func TestGodotConformsOverQUIC(t *testing.T) {
	g, suite := newGodotProject(t), t.TempDir()
	require.NoError(t, (&conformCmd{Write: suite}).Run(io.Discard, io.Discard))
	g.write("game.gd", generateGD(t, schemaGDCmd{Schema: filepath.Join(suite, "game.dc")}))
	g.addLibrary()
	g.check("conform.gd", "play.gd", "form.gd")

	// A pin changes only how connections are made.
	for mode, scenarios := range map[string]string{"unpinned": ".", "pinned": "^(dial|visit|return_other)_"} {
		driver := g.command("-s", "conform.gd", "--", mode)
		out := g.run(append([]string{otpd(t), "conform", "--run", scenarios, "--"}, driver...)...).out.String()
		require.NotContains(t, out, "skip  ")
		t.Log(mode, out[strings.LastIndexByte(strings.TrimSpace(out), '\n')+1:])
	}
}

// forwardOnlyTCP returns an address that stands for a server behind a firewall which drops UDP.
func forwardOnlyTCP(t *testing.T, to string) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = listener.Close() })

	pass := func(from, to net.Conn) {
		_, _ = io.Copy(to, from)
		_ = to.Close()
	}
	go func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			server, err := net.Dial("tcp", to)
			if err != nil {
				_ = client.Close()
				continue
			}
			go pass(client, server)
			go pass(server, client)
		}
	}()
	return listener.Addr().String()
}

func TestGodotChoosesItsCarrier(t *testing.T) {
	g, data := newGodotProject(t), t.TempDir()
	require.NoError(t, os.CopyFS(filepath.Join(g.dir, "street"), os.DirFS(godotSource+"/street")))
	g.check("carriers.gd", "loading.gd")

	demo := start(t, nil, otpd(t), "demo", "--bots=1", "--data="+data)
	demo.says("   1s ")
	address, pin := strings.TrimSpace(demo.file(data, "client.addr")), demo.file(data, "client.pin")
	command := g.command("-s", "carriers.gd", "--", address, pin, forwardOnlyTCP(t, address))
	require.Contains(t, g.run(command...).out.String(), "development: websocket\npin: A pin needs the native library.")

	g.addLibrary()
	withLibrary := g.run(command...)
	require.Equal(t, 1, strings.Count(withLibrary.errs.String(), "Cannot reconnect"))
	require.Regexp(t, `
development: quic
pin: quic
no UDP: websocket
no UDP, pin: websocket
path: websocket
own TLS: websocket
(?s:.*)untrusted: No server answers .* certificate is not trusted.
wrong pin: Cannot connect to .* does not match server_pin.
short pin: Cannot connect to .* 64 hex digits .*
after a refused message: same session, quic
own roots: websocket
bad arguments: \[-2, -2, -2, -2, -2, -2, -1, -1\]
`, withLibrary.out.String())

	afterLongFrame := g.run(g.command("-s", "loading.gd", "--", address)...).out.String()
	require.Contains(t, afterLongFrame, "connected [true, true, true]\n")
}

func TestGodotKeepsWhatDatagramsBring(t *testing.T) {
	g := newTimingProject(t, "overtaking.gd")
	require.Contains(t, g.run(g.command("-s", "overtaking.gd")...).out.String(), `
without datagrams: 0.0
counted: 0
after older frames: [7.0, 7.0, 7.0, 7.0]
after a current one: 0.0
`)
}
