package repl

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/rig/linktest"
)

func (w *world) admin(ctx context.Context, path string, into any) error {
	addr, _ := os.ReadFile(filepath.Join(w.data, daemon.AdminFile))
	key, _ := os.ReadFile(filepath.Join(w.data, daemon.AdminKeyFile))
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+strings.TrimSpace(string(addr))+path, nil)
	if err != nil {
		return err
	}
	r.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(key)))
	answer, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(r)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if text, ok := into.(io.Writer); ok {
		_, err = io.Copy(text, answer.Body)
		return err
	}
	return json.NewDecoder(answer.Body).Decode(into)
}

func TestBotsSayWhatPlayersFeltAndTheServerUsed(t *testing.T) {
	w := newWorld(t)
	var out strings.Builder
	cfg := BotsConfig{Server: w.server(), Admin: w.admin, Count: 3, Rate: 1000, Out: &out}
	cfg.Script = w.file("timeout 1m\n" + login + "follow me\ninput me.Stick {\"X\":1} 100ms\nexpect me.Body.X 5\n")
	cfg.Carrier = "quic"
	require.NoError(t, Bots(t.Context(), cfg), out.String())
	for _, want := range []string{
		`\nsessions +3 on QUIC, 0 on WebSocket, 0 lost\n`, `\ninputs +15 of 15 confirmed, p50 [\d.]+ ms`, `\ntraffic +[\d.]+ kB/s`,
		`\nserver +[\d.]+ cores, \d+ MB, \d+ late ticks\n`, "in dev mode",
	} {
		require.Regexp(t, want, out.String())
	}

	out.Reset()
	cfg.Carrier, cfg.Admin, cfg.Script = "websocket", nil, w.file("timeout 1m\ncall Gate.Enter \"bot$n\"\nown Runner as me\nset me.Gold 1")
	require.EqualError(t, Bots(t.Context(), cfg), "3 of 3 bots failed")
	for _, want := range []string{`0 on QUIC, 3 on WebSocket, 3 lost\n`, `\nlogins .* wait 1 times`, `\nserver +not measured: .* otpd status`} {
		require.Regexp(t, want, out.String())
	}
}

func TestInputsArriveOverALossyPath(t *testing.T) {
	w := newWorld(t)
	path, _ := linktest.NewRelays(t, w.Addr())
	at := Server{Addr: path.Addr(), TLS: w.server().TLS, Carrier: "quic"}
	s := dial(t, at, func(string) {})
	require.NoError(t, s.lines(t.Context(), strings.NewReader("timeout 1m\n"+login)))

	path.Worsen(0, 0.3, 1)
	require.NoError(t, s.lines(t.Context(), strings.NewReader("input me.Stick {\"X\":1} 400ms\nexpect me.Body.X 20")))
}

func TestPlayersShareTheSchema(t *testing.T) {
	d := &dialer{Server: newWorld(t).server()}
	d.schema.Store(schemaOf(t)) // of a game that has changed since

	var schemas []*do.Schema
	for range 2 {
		_, s, err := d.dial(t.Context(), func(string) {})
		require.NoError(t, err)
		s.close()
		schemas = append(schemas, s.schema)
	}
	require.NotNil(t, schemas[0].Class("Gate"))
	require.Same(t, schemas[0], schemas[1])
}

func schemaOf(t testing.TB) *do.Schema {
	r := do.NewRegistry()
	require.NoError(t, r.Class(Runner{}))
	return r.Schema()
}
