package transport

import (
	"context"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/sys/cputime"
)

// BenchmarkSmallWrites is what an agent does most: a few bytes for one client, and what that costs both ends.
func BenchmarkSmallWrites(b *testing.B) {
	for _, c := range carriers {
		b.Run(c.name, func(b *testing.B) {
			client, server := c.pair(b)
			update := make([]byte, 40)
			go func() { _, _ = io.Copy(io.Discard, client) }()
			b.ReportAllocs()
			for b.Loop() {
				if !server.TryWrite(update) {
					_, err := server.Write(update)
					require.NoError(b, err)
				}
			}
		})
	}
}

// BenchmarkReturn is a client that lost its connection and has tickets: it connects, says hello and is answered. 200 others stay connected. It
// tells the CPU time of both ends.
func BenchmarkReturn(b *testing.B) {
	l, cert := serve(b, func(c *ListenConfig) { c.Unproven = 1 << 20 })
	go func() {
		for {
			c, err := l.Accept(context.Background())
			if err != nil {
				return
			}
			go func() { _, _ = io.Copy(c, c) }()
		}
	}()
	var d Dialer
	var open []Conn
	tickets := NewTickets()
	connect := func() {
		c, err := d.Dial(b.Context(), l.Addr().String(), DialConfig{TLS: Pinned(Pin(cert)), Tickets: tickets})
		require.NoError(b, err)
		_, err = c.Write(hello())
		require.NoError(b, err)
		_, err = c.Read(make([]byte, 100))
		require.NoError(b, err)
		if open = append(open, c); len(open) > 200 {
			require.NoError(b, open[0].Close(0, ""))
			open = open[1:]
		}
	}
	connect()
	before := cputime.Used()
	for b.Loop() {
		connect()
	}
	b.ReportMetric(float64((cputime.Used()-before)/time.Microsecond)/float64(b.N), "cpu-µs/op")
}
