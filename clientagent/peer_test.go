package clientagent

import (
	"io"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/wire"
)

// Small output is written directly. But it never overtakes output that the writer has, and the writer, whose Write
// waits for the client, soon has its turn.
func TestLittleOutputIsWrittenAtOnce(t *testing.T) {
	_, server := transport.Pipe(transport.PipeConfig{Window: 3 * directMost})
	var w writer
	little := func() *Out { return &Out{Stream: make([]byte, directMost/8)} }
	for range 8 {
		require.True(t, w.direct(server, little()))
	}
	require.False(t, w.direct(server, little()), "the writer's turn")
	require.True(t, w.direct(server, little()), "then it begins anew")

	w.unwritten.Store(1)
	require.False(t, w.direct(server, little()), "it would overtake")
	w.unwritten.Store(0)
	require.True(t, w.direct(server, little()))

	for name, o := range map[string]*Out{
		"much":      {Stream: make([]byte, directOnce+1)},
		"datagrams": {Stream: make([]byte, 1), Datagrams: make([]byte, 1), Ends: []int{1}},
		"the end":   {Stream: make([]byte, 1), Close: true},
		"nothing":   {},
	} {
		require.False(t, w.direct(server, o), name)
	}

	taken := 0
	for range 100 { // the client does not read, so the pipe is soon full
		if w.direct(server, little()) {
			taken += directMost / 8
		}
	}
	require.Less(t, taken, 3*directMost)
	require.False(t, w.direct(server, little()))
}

// rule 99: While the cluster is overloaded, the agent does not read from clients. So they are not ejected for their
// silence.
func TestRule99WhoWaitsForCreditIsAlive(t *testing.T) {
	d, err := messagedirector.New(messagedirector.Config{HighWater: 2})
	require.NoError(t, err)
	busy, other := d.Join("busy"), d.Join("other")
	busy.Route([]wire.Message{{To: []do.Channel{do.Control(do.RoleDirector)}, Body: &wire.AddChannels{Channels: []do.Channel{do.AllClients()}}}})
	id := do.NewID(0, 1, 1)
	other.Route([]wire.Message{{To: []do.Channel{do.AllClients()}, From: do.Session(id), Body: &wire.Tick{}}})
	require.True(t, d.Held(do.Session(id)))

	a := &Agent{cfg: AgentConfig{Config: Config{Heartbeat: 40 * time.Millisecond}, Director: d}, input: make(chan timed)}
	_, server := transport.Pipe(transport.PipeConfig{})
	p := newPeer(a, server, id)
	posted := make(chan bool, 1)
	go func() { posted <- p.post(&wire.SessionFrames{Session: p.id, Bytes: []byte{1}}) }()
	for range 3 {
		require.Equal(t, &wire.SessionFrames{Session: p.id}, (<-a.input).m.Body)
	}
	var batch []wire.Message
	_, err = busy.Inbox().Take(&batch)
	require.NoError(t, err)
	busy.Inbox().Worked()
	for len((<-a.input).m.Body.(*wire.SessionFrames).Bytes) == 0 {
	}
	require.True(t, <-posted)
}

// Sessions whose output was written directly have no backlog.
func TestWrittenOutputIsNoBacklog(t *testing.T) {
	s, _ := fanned(t, 2)
	s.Backlogged()
	for _, u := range s.sessions.order {
		u.conn.pending = 0
	}
	require.Empty(t, s.Backlogged())
	next := movement(s, false)
	var out wire.Outbox
	unwritten := map[do.ID]int{}
	for _, written := range []bool{true, false, true} {
		require.NoError(t, s.Step(next(), &out))
		s.Flush(func(o *Out) {
			if o.Written = written; !written {
				unwritten[o.Session] += len(o.Stream)
			}
		})
	}
	require.Len(t, unwritten, 2)
	left := s.Backlogged()
	require.Len(t, left, 2)
	for _, b := range left {
		require.EqualValues(t, unwritten[b.Session], b.Pending)
	}
}

// When the output of an opening is written, directly or not, it no longer raises the limit of the backlog.
func TestWhatOpeningsBroughtIsBookedOnce(t *testing.T) {
	for _, written := range []bool{true, false} {
		s, err := New(Config{Instance: do.NewID(0, 1, 1), Interests: InterestAny, Backlog: 1 << 30})
		require.NoError(t, err)
		ids := fan(t, s, 2, 10)
		for _, u := range s.sessions.order {
			require.Positive(t, u.conn.allowed)
			u.conn.loading.again()
		}
		s.Flush(func(o *Out) { o.Written = written })
		if !written {
			for _, id := range ids {
				require.Positive(t, s.sessions.byID[id].conn.allowed)
				s.sessionDrained(&wire.SessionDrained{Session: id})
			}
		}
		for _, u := range s.sessions.order {
			require.Zero(t, u.conn.allowed)
			require.Zero(t, u.conn.loading)
		}
	}
}

// A large opening is written in pieces, so that the State sees the progress before all of it is written.
func TestRule100WhoReadsSlowlyMakesProgress(t *testing.T) {
	const much = 16 * writeOnce
	client, server := transport.Pipe(transport.PipeConfig{Window: 4 << 10})
	p := newPeer(nil, server, do.NewID(0, 1, 1))
	ended := make(chan struct{})
	go func() { defer close(ended); p.write() }()
	close(p.reads)
	sent := make([]byte, much)
	for i := range sent {
		sent[i] = byte(i / writeOnce)
	}
	p.w.put(&Out{Stream: append([]byte(nil), sent...)})
	var got []byte
	read := func(n int) {
		at := len(got)
		got = append(got, make([]byte, n)...)
		_, err := io.ReadFull(client, got[at:])
		require.NoError(t, err)
	}
	for left := int64(much - writeOnce); left > 0; left -= writeOnce {
		read(writeOnce)
		require.Eventually(t, func() bool { return p.w.unwritten.Load() <= left }, time.Minute, time.Millisecond, "%d bytes were read", len(got))
	}
	require.Positive(t, p.w.unwritten.Load())
	read(writeOnce)
	require.Equal(t, sent, got)
	require.Eventually(t, func() bool { return p.w.unwritten.Load() == 0 }, time.Minute, time.Millisecond)
	p.w.put(&Out{Close: true})
	<-ended
}

// After a session has loaded a large zone or has read slowly, it uses as little memory as others, although its buffers
// are reused.
func TestWrittenOutputLeavesNoMemory(t *testing.T) {
	const much = 32 << 20
	client, server := transport.Pipe(transport.PipeConfig{})
	p := newPeer(nil, server, do.NewID(0, 1, 1))
	ended := make(chan struct{})
	go func() { defer close(ended); p.write() }()
	close(p.reads)
	var o Out // reused like the State's
	heap := func() int {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int(m.HeapAlloc)
	}
	before := heap()
	for _, n := range []int{much, much / 2, 10, much, 10, 10, 10} {
		for range 2 { // the second output waits behind the first one
			o.Stream = append(o.Stream[:0], make([]byte, n/2)...)
			p.w.put(&o)
		}
		_, err := io.CopyN(io.Discard, client, int64(n))
		require.NoError(t, err)
	}
	require.Eventually(t, func() bool { return heap() < before+much/8 }, time.Minute, 10*time.Millisecond)
	p.w.put(&Out{Close: true})
	<-ended
	runtime.KeepAlive(&o)
}
