package watch

import (
	"context"
	"fmt"
	"iter"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

type Thing struct {
	do.Object
	Name string `do:"ram,broadcast"`
	Note string `do:"ram,broadcast"`
	At   string `do:"ram,broadcast,latest"`
	Pin  string `do:"ram,broadcast,secret"`
}

var (
	root   = do.NewID(1, 1, 0)
	writer = do.AI(do.WellKnown(9))
)

// bench is a running state server with some Things, and a Watch with a clock of its own.
type bench struct {
	*Watch
	t      testing.TB
	server *stateserver.Server
	class  *do.Class
	ids    []do.ID
	now    atomic.Int64
}

func newBench(t testing.TB, things int, cfg Config) *bench {
	r := do.NewRegistry()
	require.NoError(t, r.Class(Thing{}))
	schema := r.Schema()
	director, err := messagedirector.New(messagedirector.Config{})
	require.NoError(t, err)
	b := &bench{t: t, class: schema.Class("Thing")}
	b.now.Store(time.Now().UnixNano())
	cfg.Now = func() time.Time { return time.Unix(0, b.now.Load()) }
	cfg.States = func() []*stateserver.Server { return []*stateserver.Server{b.server} }
	b.server, err = stateserver.NewServer(stateserver.Config{Instance: do.WellKnown(1), Partitions: []do.Partition{1}, Epoch: 1, Schema: schema, NoDatabase: true},
		director.Join("state"), stateserver.Options{Now: cfg.Now})
	require.NoError(t, err)
	ctx, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { _ = b.server.Run(ctx) })
	t.Cleanup(func() { stop(); running.Wait() })
	b.step(&wire.Create{DO: root, Fields: fields.EmptyMap()})
	for i := range things {
		b.ids = append(b.ids, do.NewID(1, 2, uint64(i)))
		b.step(&wire.Create{DO: b.ids[i], Location: do.Location{Parent: root, Zone: do.Zone(i / 10)}, Fields: b.value("Name", "thing")})
	}
	b.Watch = New(cfg)
	b.Attach(t.Context())
	return b
}

func (b *bench) value(field, text string) fields.Map {
	return fields.MapOf(fields.Pair{Number: b.class.FieldByName(field).Number, Value: fields.AppendString(nil, text)})
}

func (b *bench) step(bodies ...wire.Body) {
	require.NoError(b.t, b.server.Inspect(b.t.Context(), func(s *stateserver.State) {
		var out wire.Outbox
		for _, body := range append([]wire.Body{&wire.Tick{Unix: b.now.Load()}}, bodies...) {
			_ = s.Step(wire.Message{From: writer, Body: body}, &out) // some are meant to be refused
		}
	}))
}

func (b *bench) set(field, text string) {
	b.step(&wire.SetFields{DO: b.ids[0], Fields: b.value(field, text)})
}

func (b *bench) pass(d time.Duration) bool {
	b.now.Add(int64(d))
	return b.Attach(b.t.Context())
}

func (b *bench) changes() []*Change {
	all, _ := b.Changes()
	return slices.Collect(all)
}

func TestObserversGoWhenNobodyPolls(t *testing.T) {
	t.Parallel()
	b := newBench(t, 1, Config{})
	require.Empty(t, b.observers)
	b.Traffic(t.Context())
	b.set("At", "abc")
	require.True(t, b.pass(window))
	flows, length := b.Traffic(t.Context())
	require.Equal(t, []Flow{{do.Location{Parent: root}, b.class, b.class.FieldByName("At"), 1, 4}}, flows)
	require.Equal(t, window, length)

	require.True(t, b.pass(Patience/2))
	_, _, err := b.Trace(t.Context(), "a", Filter{}, 0)
	require.NoError(t, err)
	require.True(t, b.pass(Patience/2))
	require.Nil(t, b.observers[b.server].meter, "only the trace is left")
	o := b.observers[b.server]
	require.False(t, b.pass(Patience/2))
	o.request = request{}
	b.set("At", "abc")
	require.Zero(t, o.request, "the State has no observer")
	_, started, err := b.Trace(t.Context(), "a", Filter{}, 1)
	require.True(t, started, "%v", err)
}

func TestHistoryIsBoundedByTime(t *testing.T) {
	t.Parallel()
	b := newBench(t, 1, Config{History: time.Minute, HistoryBytes: 1 << 20})
	b.set("Note", "old")
	b.pass(40 * time.Second)
	b.set("Note", "new")
	b.set("Note", "new")
	require.Len(t, b.changes(), 2, "a set of the same value is no change")
	b.pass(40 * time.Second)
	require.Len(t, b.changes(), 1)
	require.Equal(t, fields.AppendString(nil, "old"), b.changes()[0].Old)
	b.pass(40 * time.Second)
	require.Zero(t, b.history.bytes)
}

func TestHistoryIsBoundedByBytes(t *testing.T) {
	heap := func() int {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int(m.HeapAlloc)
	}
	const limit = 4 << 20
	for _, size := range []int{1, 250} {
		b := newBench(t, 1, Config{History: time.Hour, HistoryBytes: limit})
		before, began := heap(), b.now.Load()
		for range 200 {
			var sets []wire.Body
			for i := range 200 {
				sets = append(sets, &wire.SetFields{DO: b.ids[0], Fields: b.value("Note", strings.Repeat("ab"[i%2:][:1], size))})
			}
			b.now.Add(1)
			b.step(sets...)
		}
		require.InDelta(t, limit, heap()-before, limit/5, "values of %d bytes", size)
		_, oldest := b.Changes()
		require.Greater(t, oldest.UnixNano(), began+1)
		require.Equal(t, uint64(40000), b.changes()[len(b.changes())-1].Stamp.Serial)
	}
}

func TestSecretsAndLatestValuesAreNotKept(t *testing.T) {
	t.Parallel()
	b := newBench(t, 1, Config{History: time.Minute, HistoryBytes: 1 << 20})
	_, _, err := b.Trace(t.Context(), "a", Filter{Field: "Pin"}, 0)
	require.NoError(t, err)
	b.set("Pin", "4711")
	b.set("At", "here")
	b.step(&wire.DeleteRAM{DO: b.ids[0]})
	require.Len(t, b.changes(), 1)
	require.Equal(t, []byte(b.value("Name", "thing")), b.changes()[0].Old)
	batch, _, _ := b.Trace(t.Context(), "a", Filter{}, 1)
	require.Len(t, batch.Messages, 2)
	for _, m := range batch.Messages {
		require.Nil(t, m.Parts[0].Values[0].Value)
	}
}

func TestATraceThatIsNotReadCountsWhatItDrops(t *testing.T) {
	t.Parallel()
	b := newBench(t, 2, Config{})
	_, _, err := b.Trace(t.Context(), "a", Filter{Object: b.ids[0]}, 0)
	require.NoError(t, err)
	tick := &wire.SetEach{Sets: []wire.Set{{Context: 1, DO: b.ids[0], Fields: b.value("At", "a")}, {Context: 2, DO: b.ids[1], Fields: b.value("At", "b")}}}
	b.step(slices.Repeat([]wire.Body{tick}, 1500)...)
	batch, _, _ := b.Trace(t.Context(), "a", Filter{}, 1)
	require.Len(t, batch.Messages, maxMessages)
	require.EqualValues(t, 2000, batch.Dropped, "each tick has one set and one update of the object")
	for _, m := range batch.Messages {
		require.Len(t, m.Parts, 1)
		require.Equal(t, b.ids[0], m.Parts[0].ID)
	}

	b.step(&wire.SetFields{Context: 3, DO: b.ids[0], Fields: fields.Map{0x85, 0xc1}})
	batch, _, _ = b.Trace(t.Context(), "a", Filter{}, 2)
	require.Zero(t, batch.Dropped)
	require.Equal(t, wire.CodeMalformed, batch.Messages[1].Code)

	for i := 1; i < MaxTraces; i++ {
		_, _, err = b.Trace(t.Context(), fmt.Sprint(i), Filter{}, 0)
		require.NoError(t, err)
	}
	_, _, err = b.Trace(t.Context(), "one more", Filter{}, 0)
	require.ErrorIs(t, err, ErrTraces)
	b.pass(hastyPatience)
	_, _, err = b.Trace(t.Context(), "one more", Filter{}, 0)
	require.NoError(t, err)
}

// Between the slices of a scan, objects are created, moved and deleted.
func TestAScanHasEachObjectThatStaysOnce(t *testing.T) {
	t.Parallel()
	for name, objects := range map[string]func(*stateserver.State) iter.Seq[stateserver.Object]{
		"all": (*stateserver.State).Objects, "children": func(s *stateserver.State) iter.Seq[stateserver.Object] { return s.Children(root) },
	} {
		b := newBench(t, 4*sliceSize, Config{})
		seen, n := map[do.ID]int{}, 0
		_, err := Scan(t.Context(), b.cfg.States(), objects, func(s *stateserver.State, o stateserver.Object) {
			now, there := s.Object(o.ID())
			require.True(t, there && now == o)
			if seen[o.ID()]++; n == sliceSize {
				return
			}
			for _, body := range []wire.Body{
				&wire.DeleteRAM{DO: b.ids[n]},
				&wire.SetLocation{DO: b.ids[sliceSize+n], Location: do.Location{Parent: root, Zone: 999}},
				&wire.Create{DO: do.NewID(1, 3, uint64(n)), Location: do.Location{Parent: root}, Fields: fields.EmptyMap()},
			} {
				require.NoError(t, s.Step(wire.Message{Body: body}, new(wire.Outbox)))
			}
			n++
		})
		require.NoError(t, err)
		for _, id := range b.ids[sliceSize:] {
			require.Equal(t, 1, seen[id], name)
		}
	}
}

// BenchmarkSet is the Step of a State for one set, of a latest field and of one that the history keeps. While nobody looks there is no observer:
// compare stateserver's BenchmarkSetField with that of a release without observers.
func BenchmarkSet(b *testing.B) {
	for _, field := range []string{"At", "Note"} {
		for _, who := range []string{"nobody", "history", "map", "trace"} {
			b.Run(field+"/"+who, func(b *testing.B) {
				var cfg Config
				if who == "history" {
					cfg = Config{History: time.Hour, HistoryBytes: 64 << 20}
				}
				w := newBench(b, 1000, cfg)
				switch who {
				case "map":
					w.Traffic(b.Context())
				case "trace":
					_, _, _ = w.Trace(b.Context(), "a", Filter{Object: w.ids[0]}, 0) // the first cannot be one too many
				}
				var sets []wire.Message
				for i := range 2 * len(w.ids) {
					sets = append(sets, wire.Message{From: writer, Body: &wire.SetFields{Context: 1, DO: w.ids[i/2], Fields: w.value(field, fmt.Sprint(i%2))}})
				}
				b.ReportAllocs()
				b.ResetTimer()
				require.NoError(b, w.server.Inspect(b.Context(), func(s *stateserver.State) {
					var out wire.Outbox
					for i := range b.N {
						_ = s.Step(sets[i%len(sets)], &out)
						out.Reset()
					}
				}))
			})
		}
	}
}

func TestTheDetailsOfAnErrorAreNotShownAsAResult(t *testing.T) {
	reply := &wire.CallReply{Code: wire.CodeHandler}
	reply.SetDetails("open /srv/prices.json")

	var p part
	p.reply(reply)
	require.Empty(t, p.value)
}
