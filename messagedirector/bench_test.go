package messagedirector

import (
	"context"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// BenchmarkRoute routes batches of 64 messages, each to as many receivers, which take what has accumulated after
// each batch: all of the path within a process, on one goroutine. An operation is one delivery.
func BenchmarkRoute(b *testing.B) {
	for _, receivers := range []int{1, 10, 100} {
		b.Run(fmt.Sprintf("to=%d", receivers), func(b *testing.B) {
			d, err := New(Config{})
			require.NoError(b, err)
			sender := d.Join("sender")
			const zones = 64
			ps := make([]*Participant, receivers)
			for i := range ps {
				ps[i] = d.Join("receiver")
				for z := range zones {
					ps[i].Route([]wire.Message{subscribe(view(z))})
				}
			}
			out := make([]wire.Message, zones)
			for z := range out {
				out[z] = wire.Message{To: []do.Channel{view(z)}, Body: &wire.Update{Fields: make([]byte, 20)}}
			}
			var batch []wire.Message
			b.ReportAllocs()
			b.ResetTimer()
			for n := 0; n < b.N; n += zones * receivers {
				sender.Route(out)
				for _, p := range ps {
					_, _ = p.Inbox().Take(&batch)
				}
			}
			b.ReportMetric(float64(b.N)/b.Elapsed().Seconds()/1e6, "Mdeliveries/s")
		})
	}
}

// BenchmarkRouteParallel has a receiver that takes on a goroutine of its own.
func BenchmarkRouteParallel(b *testing.B) {
	d, err := New(Config{Limit: 4 << 30})
	require.NoError(b, err)
	sender, receiver := d.Join("sender"), d.Join("receiver")
	receiver.Route([]wire.Message{subscribe(zone20)})
	out := make([]wire.Message, 64)
	for i := range out {
		out[i] = digest(i, zone20)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		var batch []wire.Message
		for got := 0; got < b.N; {
			ms, err := receiver.Inbox().Wait(b.Context(), &batch)
			if err != nil {
				return
			}
			got += len(ms)
		}
	}()
	b.ResetTimer()
	for n := 0; n < b.N; n += len(out) {
		<-sender.Credit()
		sender.Route(out)
	}
	<-done
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds()/1e6, "Mdeliveries/s")
}

// BenchmarkBus sends small messages from an AI process to a daemon, and small and larger ones from one daemon of a cluster to another, with
// encryption.
func BenchmarkBus(b *testing.B) {
	b.Run("process", func(b *testing.B) {
		far, err := New(Config{})
		require.NoError(b, err)
		n, err := far.Serve(b.Context(), BusConfig{StartServer: StartNATS})
		require.NoError(b, err)
		near, err := New(Config{})
		require.NoError(b, err)
		m, err := near.Connect(b.Context(), n.URL(), NodeConfig{})
		require.NoError(b, err)
		throughput(b, near, far, 0)
		require.NoError(b, m.Close(context.Background()))
		require.NoError(b, n.Close(context.Background()))
	})
	for _, size := range []int{0, 1000} {
		b.Run(fmt.Sprint("daemon/", size, "B"), func(b *testing.B) {
			both := daemons(b, 2)
			throughput(b, both[0].director, both[1].director, size)
		})
	}
}

// throughput measures how many messages with a text of so many bytes get from one director to another.
func throughput(b *testing.B, near, far *Director, size int) {
	receiver := far.Join("receiver")
	receiver.Route([]wire.Message{subscribe(zone20)})
	sender := near.Join("sender")
	require.Eventually(b, func() bool {
		near.mu.Lock()
		defer near.mu.Unlock()
		return len(near.table.Lookup([]do.Channel{zone20}, nil)) > 0
	}, time.Minute, time.Millisecond)
	value := fields.MapOf(fields.Pair{Number: 1, Value: fields.AppendString(nil, strings.Repeat("x", size))})
	b.SetBytes(int64(size))
	out := make([]wire.Message, 64)
	for i := range out {
		out[i] = wire.Message{To: []do.Channel{zone20}, From: zone21, Body: &wire.Update{DO: street, Fields: value}}
	}
	b.ReportAllocs()
	b.ResetTimer()
	go func() {
		for i := 0; i < b.N; i += len(out) {
			<-sender.Credit()
			sender.Route(out)
		}
	}()
	var batch []wire.Message
	for got := 0; got < b.N; {
		ms, err := receiver.Inbox().Wait(b.Context(), &batch)
		require.NoError(b, err)
		got += len(ms)
	}
	b.StopTimer()
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds()/1e6, "Mmessages/s")
}

// BenchmarkSubscribe adds and removes one channel while a hundred thousand others are there.
func BenchmarkSubscribe(b *testing.B) {
	t := NewTable(1)
	for p := range 100 {
		m := t.Join("m")
		for z := range 1000 {
			_, err := t.Apply(m, &wire.AddChannels{Channels: []do.Channel{view(p*1000 + z)}})
			require.NoError(b, err)
		}
	}
	m := t.Join("changing")
	add, remove := &wire.AddChannels{Channels: []do.Channel{view(500)}}, &wire.RemoveChannels{Channels: []do.Channel{view(500)}}
	runtime.GC() // or a short run measures the collection of what was made above
	b.ReportAllocs()
	for b.Loop() {
		_, _ = t.Apply(m, add)
		_, _ = t.Apply(m, remove)
	}
}
