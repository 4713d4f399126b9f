package main

import (
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/coder/websocket"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/test/browser"
	"github.com/otpd/otpd/wire"
)

// The test has a network of its own, in which the developer's machine has one address besides loopback.
func TestDevOnAPhone(t *testing.T) {
	tier.Long(t)
	const prepared, lan = "OTPD_TEST_PROJECT", "10.77.1.254"
	if os.Getenv(prepared) == "" { // that network has no way to the registries
		p := newProject(t, "vite")
		p.develop("otpd dev")
		p.dev.says("Vite is running")
		p.interrupt()
		t.Setenv(prepared, p.dir)
	}
	if !inOwnNetwork(t) {
		return
	}
	newMachines(t, 1)
	b := browser.Start(t, lan)
	p := &project{t: t, dir: os.Getenv(prepared)}
	for _, flags := range []string{"--lan", "--lan=" + lan + " --latency 20ms"} {
		p.develop("otpd dev " + flags)
		addr := strings.Replace(p.url, "http://127.0.0.1", lan, 1)
		p.dev.says(addr + " is open to your network")
		p.dev.says("open http://" + addr + ", or connect a build to ws://" + addr)
		p.dev.says("Vite has built")

		page := openWorld(b, "http://"+addr)
		page.Until("!isSecureContext")
		page.Emulate(360, 700, nil)
		page.Until("document.querySelector('canvas').clientWidth < 360")
		var finger struct{ X, Y float64 }
		page.Eval("(r => ({X: r.left + r.width * (.5 + 14 * 7 / 600), Y: r.top + r.height / 2}))(document.querySelector('canvas').getBoundingClientRect())", &finger)
		page.DevTools("Input.dispatchTouchEvent", map[string]any{"type": "touchStart", "touchPoints": []any{map[string]any{"x": finger.X, "y": finger.Y}}})
		page.Until("(b => Math.hypot(b.X - 7, b.Y) < 1.5)(" + ownAvatar + ".Body)")
		page.DevTools("Input.dispatchTouchEvent", map[string]any{"type": "touchEnd", "touchPoints": []any{}})
		p.edit("web/main.ts", "show('Collect", "document.title = '"+flags+"'\nshow('Collect")
		page.Until("document.title === '" + flags + "'")
		page.DevTools("Page.navigate", map[string]any{"url": "about:blank"})

		for _, file := range []string{"otpd-data/admin.key", "main.go"} { // Vite's own server would have them
			answer, err := http.Get("http://" + addr + "/@fs" + filepath.Join(p.dir, file))
			require.NoError(t, err)
			require.NoError(t, answer.Body.Close())
			require.Equal(t, http.StatusNotFound, answer.StatusCode, file)
		}
		foreign, _, err := websocket.Dial(t.Context(), "ws://"+addr, &websocket.DialOptions{HTTPHeader: http.Header{"Origin": {"http://10.77.1.1"}}})
		require.NoError(t, err)
		_, _, err = foreign.Read(t.Context())
		require.EqualValues(t, 4000+int(wire.ReasonOrigin), websocket.CloseStatus(err))
		for _, private := range []string{consoleLink.FindStringSubmatch(p.dev.out.String())[1], strings.TrimSpace(p.read("otpd-data/join.url"))} {
			u, err := url.Parse(private)
			require.NoError(t, err)
			_, err = net.Dial("tcp", lan+":"+u.Port())
			require.ErrorIs(t, err, syscall.ECONNREFUSED)
		}
		p.interrupt()
	}
}
