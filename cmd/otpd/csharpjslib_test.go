package main

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/examples/tavern"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/test/browser"
	"github.com/otpd/otpd/wire"
)

// The values of the C# client's ConnectionState.
const jslibConnecting, jslibOpen, jslibClosed = 0, 1, 2

// jslibPage runs clients/csharp/webgl/jslib.c, linked with the C# client's .jslib as Unity links a WebGL build.
type jslibPage struct {
	*browser.Page
	t *testing.T
}

func newJslibPage(t *testing.T) *jslibPage {
	dir := t.TempDir()
	out, err := exec.CommandContext(t.Context(), "emcc", "../../clients/csharp/webgl/jslib.c", "-Wall", "-Werror", "-o", filepath.Join(dir, "game.js"),
		"--js-library", "../../clients/csharp/package/Runtime/Otpd.jslib", "-sALLOW_MEMORY_GROWTH", "-sEXPORTED_RUNTIME_METHODS=ccall").CombinedOutput()
	require.NoError(t, err, "scripts/need.sh --long installs Emscripten\n%s", out)
	index := `<link rel="icon" href="data:,"><script>var Module = { onRuntimeInitialized() { window.ready = true } }</script><script src="game.js"></script>`
	require.NoError(t, os.WriteFile(filepath.Join(dir, "index.html"), []byte(index), 0o600))
	site := httptest.NewServer(http.FileServer(http.Dir(dir)))
	t.Cleanup(site.Close)
	p := &jslibPage{browser.Start(t).Open(site.URL), t}
	p.Until("window.ready === true")
	return p
}

// ccall returns JavaScript that calls a function of the program. An argument is an int, a string, or bytes as a []int.
func ccall(result, name string, args ...any) string {
	types := []string{}
	for _, a := range args {
		types = append(types, map[string]string{"int": "number", "string": "string", "[]int": "array"}[fmt.Sprintf("%T", a)])
	}
	text, _ := json.Marshal([]any{name, result, types, args})
	return fmt.Sprintf("(Module.ccall(...%s) ?? 0)", text)
}

func (p *jslibPage) number(name string, args ...any) (n int) {
	p.Eval(ccall("number", name, args...), &n)
	return n
}

func (p *jslibPage) text(name string, args ...any) (s string) {
	p.Eval(ccall("string", name, args...), &s)
	return s
}

func (p *jslibPage) await(id, state int) {
	p.t.Helper()
	p.Until(fmt.Sprint(ccall("number", "state", id), " === ", state))
}

func (p *jslibPage) open(url string, mostUnread int) int {
	id := p.number("dial", url, mostUnread)
	p.await(id, jslibOpen)
	return id
}

func (p *jslibPage) say(id int, f wire.Frame) {
	var bytes []int
	for _, b := range wire.AppendFrame(nil, f) {
		bytes = append(bytes, int(b))
	}
	p.number("say", id, bytes, len(bytes))
}

// hear reads in pieces of so many bytes, up to the first frame of a kind.
func (p *jslibPage) hear(id, piece int, kind wire.FrameType) (f wire.Frame) {
	p.t.Helper()
	for deadline := time.Now().Add(patience); time.Now().Before(deadline); {
		b, err := hex.DecodeString(p.text("hear", id, piece))
		require.NoError(p.t, err)
		for n := 0; len(b) > 0; b = b[n:] {
			f, n, err = wire.NextFrame(b)
			if require.NoError(p.t, err); f.FrameType() == kind {
				return f
			}
		}
	}
	require.FailNow(p.t, "no frame "+kind.String())
	return nil
}

func TestCSharpJslib(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	p, s := newJslibPage(t), newStreet(t, "--bots=0")
	url := "ws://" + s.info.Addr + "/"
	registry := do.NewRegistry()
	require.NoError(t, tavern.Classes(registry))
	sum := registry.Schema().Fingerprint()
	hello := &wire.ClientHello{Schema: sum[:]}

	// Two sessions keep their bytes apart, however they are read, and wherever the heap is.
	first, second := p.open(url, 1<<20), p.open(url, 1<<20)
	p.say(first, hello)
	p.say(second, hello)
	require.NotEqual(t, p.hear(first, 1, wire.FrameClientWelcome).(*wire.ClientWelcome).Session, p.hear(second, 7, wire.FrameClientWelcome).(*wire.ClientWelcome).Session)
	require.NotZero(t, p.number("grow"))
	p.say(first, &wire.ClientPing{T1: 77})
	require.EqualValues(t, 77, p.hear(first, 1<<16, wire.FrameClientPong).(*wire.ClientPong).T1)
	p.number("hangUp", second)

	// An eject can be read after the connection has closed, and its reason is the close code.
	p.say(first, hello)
	p.await(first, jslibClosed)
	eject := p.hear(first, 5, wire.FrameClientEject).(*wire.ClientEject)
	require.Equal(t, 4000+int(eject.Reason), p.number("code", first))
	require.Equal(t, []string{eject.Text, eject.Text[:3]}, []string{p.text("text", first, 512), p.text("text", first, 3)})
	p.say(first, hello) // is ignored
	p.number("hangUp", first)

	// A game that does not read loses its connection, and keeps what came before.
	deaf := p.open(url, 0)
	p.say(deaf, hello)
	p.Until(fmt.Sprintf("%s + %s === %d", ccall("number", "say", deaf, []int{0x92, int(wire.FrameClientPing), 1}, 3), ccall("number", "state", deaf), jslibClosed))
	require.Contains(t, p.text("text", deaf, 512), "has not read")
	p.hear(deaf, 100, wire.FrameClientWelcome)
	require.Empty(t, p.Said())

	invalid := p.number("dial", "ftp://127.0.0.1/", 0)
	require.Equal(t, jslibClosed, p.number("state", invalid))
	require.Contains(t, p.text("text", invalid, 512), "scheme")
	p.say(invalid, hello)
	p.number("hangUp", invalid)

	// An attempt that is given up closes its socket, and one that the server cuts ends.
	silent, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	require.NoError(t, err)
	defer silent.Close()
	attempt := func() (int, net.Conn) {
		id := p.number("dial", "ws://"+silent.Addr().String(), 0)
		require.NoError(t, silent.SetDeadline(time.Now().Add(patience)))
		conn, err := silent.Accept()
		require.NoError(t, err)
		t.Cleanup(func() { _ = conn.Close() })
		require.NoError(t, conn.SetDeadline(time.Now().Add(patience)))
		require.Equal(t, jslibConnecting, p.number("state", id))
		return id, conn
	}
	id, conn := attempt()
	p.number("hangUp", id)
	_, err = io.Copy(io.Discard, conn)
	require.NotErrorIs(t, err, os.ErrDeadlineExceeded)
	id, conn = attempt()
	require.NoError(t, conn.Close())
	p.await(id, jslibClosed)
}
