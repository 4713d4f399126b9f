package messagedirector

import (
	"context"
	"log/slog"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// serve makes a director that serves a bus for the test.
func serve(t *testing.T, lease time.Duration) (*Director, *Node) {
	t.Helper()
	d := newLoggingDirector(t, "daemon")
	n, err := d.Serve(context.Background(), BusConfig{
		StartServer: StartNATS, NodeConfig: NodeConfig{Name: "daemon", Lease: lease},
	})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, n.Close(context.Background())) })
	return d, n
}

// connect makes a director that joined the bus of n.
func connect(t *testing.T, n *Node, name string) (*Director, *Node) {
	t.Helper()
	d := newLoggingDirector(t, name)
	m, err := d.Connect(context.Background(), n.URL(), NodeConfig{Name: name, Lease: n.config.Lease})
	require.NoError(t, err)
	t.Cleanup(func() {
		if err := m.Close(context.Background()); err != nil {
			require.ErrorIs(t, err, nats.ErrDisconnected) // the test has closed the daemon before
		}
	})
	return d, m
}

func newLoggingDirector(t testing.TB, name string) *Director {
	t.Helper()
	c := Config{}
	if testing.Verbose() {
		c.Log = slog.New(slog.NewTextHandler(os.Stderr, nil)).With("at", name)
	}
	d, err := New(c)
	require.NoError(t, err)
	return d
}

// next takes messages from p until there are n, or the test's patience ends.
func next(t *testing.T, p *Participant, n int) []wire.Message {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	var all, batch []wire.Message
	for len(all) < n {
		ms, err := p.Inbox().Wait(ctx, &batch)
		require.NoError(t, err, "after %d of %d messages", len(all), n)
		all = append(all, ms...)
	}
	require.Len(t, all, n)
	return all
}

// settled subscribes p and waits until all nodes that may host partitions know.
func settled(t *testing.T, p *Participant, channels ...do.Channel) {
	t.Helper()
	p.Route([]wire.Message{control(&wire.AddChannels{Context: 1, Channels: channels})})
	got := next(t, p, 1)
	require.Equal(t, &wire.ChannelsAdded{Context: 1}, got[0].Body)
}

// hosting makes p what openings wait for: the host of a partition.
func hosting(p *Participant) {
	p.Route([]wire.Message{control(&wire.AddRanges{Ranges: []do.Range{do.PartitionRange(do.KindObject, 1)}})})
}

func TestTwoNodesHearEachOther(t *testing.T) {
	d, n := serve(t, time.Second)
	a := d.Join("a")
	hosting(a)
	d2, _ := connect(t, n, "district")
	b := d2.Join("b")
	settled(t, b, zone20, zone21)
	a.Route([]wire.Message{digest(1, zone20, zone21), digest(2, zone20)})
	require.Equal(t, []int{1, 2}, numbers(next(t, b, 2)))
	b.Route([]wire.Message{digest(3, do.ObjectChannel(do.ID{1: 1, 15: 1}))})
	require.Equal(t, []int{3}, numbers(next(t, a, 1)))
}

func TestThreeNodesNothingIsSentOn(t *testing.T) {
	d, n := serve(t, time.Second)
	all := []*Participant{d.Join("a")}
	hosting(all[0])
	for _, name := range []string{"b", "c"} {
		d2, _ := connect(t, n, name)
		p := d2.Join(name)
		hosting(p)
		all = append(all, p)
	}
	for _, p := range all {
		settled(t, p, zone20)
	}
	for i, p := range all {
		p.Route([]wire.Message{digest(i, zone20)})
	}
	for i, p := range all {
		got := numbers(next(t, p, 2))
		require.ElementsMatch(t, []int{(i + 1) % 3, (i + 2) % 3}, got, "rule 9: once, and not over a third")
	}
}

func TestManySubscriptionsAreToldInParts(t *testing.T) {
	d, n := serve(t, time.Second)
	d.part = 100
	a := d.Join("a")
	hosting(a)
	var all []do.Channel
	for i := range 305 {
		all = append(all, view(i))
	}
	a.Route([]wire.Message{subscribe(all...)})
	d2, _ := connect(t, n, "district") // is told the snapshot
	d2.part = 100
	b := d2.Join("b")
	var out []wire.Message
	for i := 0; i < len(all); i += 10 {
		out = append(out, digest(i, view(i)))
	}
	b.Route(out)
	require.Len(t, next(t, a, len(out)), len(out))
	hosting(b)
	settled(t, b, all...) // is told as changes
	a.Route(out)
	require.Len(t, next(t, b, len(out)), len(out))
}

func TestRule11GoodbyeRoutesTheWillOnce(t *testing.T) {
	d, n := serve(t, time.Second)
	a := d.Join("a")
	hosting(a)
	a.Route([]wire.Message{subscribe(zone20)})
	d2 := newLoggingDirector(t, "district")
	m, err := d2.Connect(context.Background(), n.URL(), NodeConfig{Name: "district", Lease: time.Second})
	require.NoError(t, err)
	b := d2.Join("b")
	b.Route([]wire.Message{control(&wire.AddPostRemove{Message: digest(1, zone20)})})
	settled(t, b, zone21)
	require.NoError(t, m.Close(context.Background()))
	got := next(t, a, 2)
	require.Equal(t, 1, number(got[0]))
	require.Equal(t, &wire.LinkLost{Node: m.ID(), Epoch: m.Epoch(), Dead: true}, got[1].Body)
	require.ErrorIs(t, m.Err(), ErrClosed)
	<-m.Done()
	var batch []wire.Message
	_, err = b.Inbox().Wait(context.Background(), &batch)
	require.ErrorIs(t, err, ErrClosed)
}

// A session has moved to another node: its end is up to that one.
func TestRule11SessionHasOneWill(t *testing.T) {
	d, n := serve(t, time.Second)
	a := d.Join("a")
	hosting(a)
	a.Route([]wire.Message{subscribe(zone20)})
	d2, m2 := connect(t, n, "old")
	old := d2.Join("old")
	hosting(old)
	settled(t, old, zone20)
	d3, _ := connect(t, n, "next")
	heir := d3.Join("next")
	session := do.Session(do.NewID(0, 1, 1))
	old.Route([]wire.Message{control(&wire.AddPostRemove{Key: session, Message: digest(1, zone20)}), digest(2, zone20)})
	require.Equal(t, []int{2}, numbers(next(t, a, 1)))
	heir.Route([]wire.Message{control(&wire.AddPostRemove{Key: session, Message: digest(3, zone20)}), digest(4, zone20)})
	require.Equal(t, []int{4}, numbers(next(t, a, 1)))
	require.Equal(t, []int{4}, numbers(next(t, old, 1)))

	d.mu.Lock()
	var left []wire.Message
	for _, will := range n.named(m2.ID()).wills {
		left = append(left, will.all()...)
	}
	d.mu.Unlock()
	require.Empty(t, left, "what would be sent if the old node died")
	old.Leave()
	d2.Join("last").Route([]wire.Message{digest(5, zone20)})
	require.Equal(t, []int{5}, numbers(next(t, a, 1)))
}

// A session moves to the node that would run the will of its former one, and ends there. The former node's death does not bring it back.
func TestRule11SessionThatHasMovedHereHasOneWill(t *testing.T) {
	d, n := serve(t, time.Second)
	here := d.Join("here")
	hosting(here)
	here.Route([]wire.Message{subscribe(zone20)})
	d2, m2 := connect(t, n, "old")
	old := d2.Join("old")
	will := func(session uint64, epoch uint64) wire.Message {
		id := do.NewID(0, 1, session)
		b := &wire.AdoptSession{Session: wire.SessionImage{Session: id, Stream: wire.StreamImage{Epoch: epoch}}}
		return control(&wire.AddPostRemove{Key: do.Session(id), Message: wire.Message{To: []do.Channel{zone21}, From: do.Session(id), Body: b}})
	}
	old.Route([]wire.Message{will(1, 0), will(2, 2), digest(1, zone20)}) // it has taken the second session back
	require.Equal(t, []int{1}, numbers(next(t, here, 1)))
	here.Route([]wire.Message{will(1, 1), will(2, 1), control(&wire.ClearPostRemoves{Key: do.Session(do.NewID(0, 1, 1))})})

	d.mu.Lock()
	defer d.mu.Unlock()
	var left []do.Channel
	for _, will := range n.named(m2.ID()).wills {
		left = append(left, will.sorted()...)
	}
	require.Equal(t, []do.Channel{do.Session(do.NewID(0, 1, 2))}, left, "the wills that would be run if the old node died")
	require.Len(t, here.member.posts.keys, 1, "a will does not replace itself")
}

func TestJoinErrors(t *testing.T) {
	_, n := serve(t, time.Second)
	d := newDirector(t)
	_, err := d.Connect(context.Background(), "nats://wrong@"+n.to.hosts, NodeConfig{})
	require.ErrorIs(t, err, ErrCredential)
	require.ErrorContains(t, err, "join "+n.to.hosts+": the credential in the URL is refused")
	require.NotContains(t, err.Error(), "wrong@")
	_, err = d.Connect(context.Background(), "nats://"+n.to.hosts, NodeConfig{})
	require.ErrorIs(t, err, ErrCredential)
	_, err = d.Connect(context.Background(), "nats://secret@127.0.0.1:1", NodeConfig{})
	require.ErrorContains(t, err, "join 127.0.0.1:1")
	require.NotContains(t, err.Error(), "secret")
	_, err = d.Connect(context.Background(), "http://secret@x", NodeConfig{})
	require.ErrorContains(t, err, "nats://TOKEN@127.0.0.1:4222")
	require.NotContains(t, err.Error(), "secret")
	_, err = d.Serve(context.Background(), BusConfig{StartServer: StartNATS, Port: portOf(t, n)})
	require.ErrorContains(t, err, "address already in use")
	_, err = d.Serve(context.Background(), BusConfig{
		StartServer: StartNATS, Token: "secret", RoutePort: portOf(t, n), Arbiter: struct{ Arbiter }{},
	})
	require.ErrorContains(t, err, strconv.Itoa(portOf(t, n))+": bind: address already in use")
	_, err = d.Connect(context.Background(), n.URL(), NodeConfig{Lease: time.Millisecond})
	require.ErrorContains(t, err, "lease of 1ms")
	_, err = d.Connect(context.Background(), n.URL(), NodeConfig{Cluster: "a.b"})
	require.ErrorContains(t, err, `cluster name "a.b"`)
	_, err = n.director.Connect(context.Background(), n.URL(), NodeConfig{})
	require.ErrorIs(t, err, ErrNode)
}
