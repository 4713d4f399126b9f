package player

import (
	"bytes"
	"context"
	"testing"
	"time"

	"github.com/otpd/otpd/ai"
)

// BenchmarkDraw is one frame of the timeline with 1,000 objects.
func BenchmarkDraw(b *testing.B) {
	w := newWorld(b)
	for i := range 1000 {
		hero := &Hero{Spot: Spot{X: float64(i) / 7, Y: float64(i) / 3, At: time.Now()}}
		w.do(func(ctx context.Context) error { return w.ai.CreateWait(ctx, hero, ai.Place{At: square}) })
	}
	g := w.enter()
	g.ok(`"do":"open","parent":"#2","zones":[1]`)

	frame := func() []byte {
		g.Send([]byte(`{"n":1,"do":"draw"}`))
		return g.Receive()
	}
	for bytes.Count(frame(), []byte("Hero")) < 1000 {
		continue
	}
	b.ReportAllocs()
	for b.Loop() {
		frame()
	}
}
