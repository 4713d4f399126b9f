package repl

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/sys/cputime"
	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/wire"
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

// lossy loses all datagrams that are sent, and notes the frames of both kinds.
type lossy struct {
	transport.Conn
	mu                sync.Mutex
	stream, datagrams map[wire.FrameType]wire.Frame // the newest
}

func (l *lossy) note(in map[wire.FrameType]wire.Frame, b []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f, _, _ := wire.NextFrame(b)
	in[f.FrameType()] = f
}

func (l *lossy) SendDatagram(b []byte) error {
	l.note(l.datagrams, b)
	return nil
}

func (l *lossy) Write(b []byte) (int, error) {
	l.note(l.stream, b)
	return l.Conn.Write(b)
}

func TestLostInputsAreRepeatedOnTheStream(t *testing.T) {
	at := newWorld(t).server()
	at.Carrier = "quic"
	p, classes, err := (&dialer{Server: at}).dial(t.Context())
	require.NoError(t, err)
	l := &lossy{Conn: p.conn, stream: map[wire.FrameType]wire.Frame{}, datagrams: map[wire.FrameType]wire.Frame{}}
	p.conn, p.beat = l, 50*time.Millisecond
	s := newSession(p, classes, func(string) {})
	defer s.close()
	require.NoError(t, s.lines(t.Context(), strings.NewReader("timeout 1m\n"+login+"input me.Stick {\"X\":1} 60ms\nexpect me.Body.X 3")))
	require.Eventually(t, func() bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		beat, _ := l.stream[wire.FrameClientHeartbeat].(*wire.ClientHeartbeat)
		return l.stream[wire.FrameClientSet] != nil && l.datagrams[wire.FrameClientSetLatest] != nil && beat != nil && beat.Frames == p.received.Load()
	}, time.Minute, 10*time.Millisecond, "the first input asked for an answer, the others went as datagrams first, and heartbeats acknowledge all frames")
}

func schemaOf(t testing.TB) *do.Schema {
	r := do.NewRegistry()
	require.NoError(t, r.Class(Runner{}))
	return r.Schema()
}

// silent is a carrier on which nothing arrives.
type silent struct{}

func (silent) send([]byte) error { return nil }
func (silent) close()            {}
func (silent) listen(ctx context.Context, _ func(wire.Frame)) error {
	<-ctx.Done()
	return ctx.Err()
}

func TestLateValuesDoNotReplaceNewerOnes(t *testing.T) {
	classes := schemaOf(t)
	runner := classes.Class("Runner")
	body := runner.FieldByName("Body")
	s := newSession(silent{}, classes, func(string) {})
	defer s.close()
	s.datagrams = true
	at := func(x int64) []byte {
		return fields.AppendUint(fields.AppendInt(fields.AppendArrayHeader(nil, 2), x), 0)
	}
	for _, step := range []struct {
		frame wire.Frame
		want  string
	}{
		{&wire.ClientEnter{Alias: 1, DO: do.WellKnown(5), Class: runner.Number(), Serial: 65535, Fields: fields.MapOf(fields.Pair{Number: body.Number, Value: at(1)})}, "1"},
		{&wire.ClientLatest{Alias: 1, Serial: 65534, Field: body.Number, Value: at(2)}, "1"},
		{&wire.ClientLatest{Alias: 1, Serial: 1, Field: body.Number, Value: at(3)}, "3"},
		{&wire.ClientUpdate{Alias: 1, Field: body.Number, Value: at(4)}, "3"},
		{&wire.ClientLatest{Alias: 1, Serial: 0, Field: body.Number, Value: at(4)}, "3"},
	} {
		s.change(func() { s.hear(step.frame) })
		x, err := s.read("#5.Body.X")
		require.NoError(t, err)
		require.Equal(t, step.want, string(x), "%v", step.frame)
	}
}

// BenchmarkHear is what one position costs a session that sees 100 objects, without the network: as a frame, and as the JSON that
// a server writes and a client reads.
func BenchmarkHear(b *testing.B) {
	classes := schemaOf(b)
	runner := classes.Class("Runner")
	s := newSession(silent{}, classes, func(string) {})
	defer s.close()
	for alias := range uint32(100) {
		s.hear(&wire.ClientEnter{Alias: alias + 1, DO: do.WellKnown(uint64(alias) + 1), Class: runner.Number()})
	}
	f := &wire.ClientLatest{Field: runner.FieldByName("Body").Number, Value: fields.AppendUint(fields.AppendInt(fields.AppendArrayHeader(nil, 2), 1234), 5678)}
	for name, hear := range map[string]func(){
		"frame": func() { s.change(func() { s.hear(f) }) },
		"json":  func() { s.hearJSON(s.json.Append(nil, f)) },
	} {
		b.Run(name, func(b *testing.B) {
			program, kernel := cputime.Parts()
			for i := 0; b.Loop(); i++ {
				f.Alias, f.Serial = uint32(i%100+1), uint16(i/100+1)
				hear()
			}
			programAfter, kernelAfter := cputime.Parts()
			b.ReportMetric(float64(programAfter+kernelAfter-program-kernel)/float64(b.N), "cpu-ns/op")
		})
	}
}
