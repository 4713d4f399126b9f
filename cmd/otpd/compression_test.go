package main

import (
	"compress/flate"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"regexp"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/examples/tavern"
	"github.com/otpd/otpd/internal/sys/cputime"
	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/uberdog/auth"
)

// arrivals are the pieces in which a stream came. On loopback each is about one write of the agent.
type arrivals struct {
	mu     sync.Mutex
	pieces [][]byte // Guarded by mu.
}

func (a *arrivals) Write(p []byte) (int, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.pieces = append(a.pieces, slices.Clone(p))
	return len(p), nil
}

func (a *arrivals) take() (pieces [][]byte) {
	a.mu.Lock()
	defer a.mu.Unlock()
	pieces, a.pieces = a.pieces, nil
	return pieces
}

type overheard struct {
	transport.Conn
	in io.Reader
}

func (o overheard) Read(p []byte) (int, error) { return o.in.Read(p) }

// BenchmarkCompression shows what compressing each player's stream would save and cost: see "Compression" in docs/games/writing-a-client.md. It records
// what a player gets who sees the demo's street, and deflates that as WebSocket's permessage-deflate does. One operation is one write.
func BenchmarkCompression(b *testing.B) {
	data := b.TempDir()
	demo := start(b, nil, otpd(b), "demo", "--split", "--data="+data)
	demo.says("walk there yourself")
	at := regexp.MustCompile(`(?s)clients \[(\S+)\].*JSON lines: (\S+)`).FindStringSubmatch(demo.out.String())
	var zones []do.Zone
	for i := range do.Zone(64) {
		zones = append(zones, tavern.Ground().Start+i)
	}
	var frames, text arrivals

	ws, err := transport.DialWebSocket(b.Context(), "ws://"+at[1], nil)
	require.NoError(b, err)
	registry := do.NewRegistry()
	require.NoError(b, tavern.Classes(registry))
	c, err := client.Open(b.Context(), overheard{ws, io.TeeReader(ws, &frames)}, client.Config{Registry: registry})
	require.NoError(b, err)
	permitAll(b, data, c.Session().Channel(), tavern.StreetID())
	go func() { _ = c.Run(b.Context()) }() // it ends with the demo
	require.NoError(b, c.DoWait(b.Context(), func(ctx context.Context) error {
		a, err := client.UberDOG[auth.Auth](c, auth.ID())
		if err == nil {
			_, err = a.SignUp.Call(ctx, auth.Login{Name: "frames", Password: "password of frames"})
		}
		if err == nil {
			_, err = c.AddInterest(tavern.StreetID(), zones...)
		}
		return err
	}))

	lines, err := net.Dial("tcp", at[2])
	require.NoError(b, err)
	defer lines.Close()
	fmt.Fprintln(lines, `{"method":"Auth.SignUp","message":{"Name":"text","Password":"password of text"}}`)
	for in, answer := json.NewDecoder(lines), (struct{ Method string }{}); answer.Method != "Auth.SignUp"; {
		require.NoError(b, in.Decode(&answer))
	}
	permitAll(b, data, do.AllClients(), tavern.StreetID())
	list, _ := json.Marshal(zones)
	fmt.Fprintf(lines, `{"method":"AddInterest","message":{"parent":"%s","zones":%s}}`+"\n", tavern.StreetID(), list)
	go func() { _, _ = io.Copy(&text, lines) }()

	time.Sleep(10 * time.Second) // the bots log in
	frames.take()
	text.take()
	time.Sleep(5 * time.Second) // this is what is recorded
	recorded := map[string][][]byte{"binary": frames.take(), "json": text.take()}
	demo.kill()
	for _, form := range []string{"binary", "json"} {
		for _, level := range []int{flate.BestSpeed, flate.DefaultCompression} {
			b.Run(fmt.Sprintf("%s/level=%d", form, level), func(b *testing.B) { deflate(b, recorded[form], level) })
		}
	}
}

// byteCount counts what is written to it.
type byteCount int

func (n *byteCount) Write(p []byte) (int, error) {
	*n += byteCount(len(p))
	return len(p), nil
}

func deflate(b *testing.B, pieces [][]byte, level int) {
	require.NotEmpty(b, pieces)
	var plain, packed byteCount
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	w, _ := flate.NewWriter(&packed, level) // the level is valid
	runtime.ReadMemStats(&after)
	began := cputime.Used()
	for i := 0; b.Loop(); i++ {
		if i%len(pieces) == 0 { // or it would find the whole recording again
			w.Reset(&packed)
		}
		n, _ := w.Write(pieces[i%len(pieces)])
		_ = w.Flush()
		plain, packed = plain+byteCount(n), packed-4 // permessage-deflate leaves out the last four bytes
	}
	b.ReportMetric(float64((cputime.Used()-began).Microseconds())/float64(b.N), "cpu-µs/write")
	b.ReportMetric(float64(plain)/float64(b.N), "bytes/write")
	b.ReportMetric(100*float64(packed)/float64(plain), "%left")
	b.ReportMetric(float64(after.TotalAlloc-before.TotalAlloc)/1024, "KiB/player")
}
