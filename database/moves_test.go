package database

import (
	"context"
	"flag"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/messagedirector/natsserver"
	"github.com/otpd/otpd/wire"
)

var moves = flag.Int("moves", 30, "how often the role moves in TestNoRequestVanishesWhenTheRoleMoves")

// unhurried is a backend whose batches overlap under load, as those of PostgreSQL do.
type unhurried struct{ *Memory }

func (b unhurried) Do(ctx context.Context, s *do.Schema, ops []Op) ([]Result, error) {
	time.Sleep(time.Millisecond) // so that requests are open when the role moves
	return b.Memory.Do(ctx, s, ops)
}

// tally is what became of the requests of a process.
type tally struct {
	answered, refused, lost int
	twice, open             int
}

// keepAsking keeps 16 requests open until stop is closed, and then waits for the last ones.
func keepAsking(p *messagedirector.Participant, stop <-chan struct{}) (n tally) {
	const patience = 30 * time.Second
	open, lost := map[uint32]bool{}, map[uint32]bool{}
	var batch []wire.Message
	var out wire.Outbox
	var late <-chan time.Time
	for last := uint32(0); stop != nil || len(open) > 0; {
		for stop != nil && len(open) < 16 {
			last++
			open[last] = true
			out.SendTo(service, asker, &wire.DBGet{Context: last, DO: do.NewID(1, 1, uint64(last))})
		}
		p.Route(out.Messages)
		out.Reset()
		select {
		case <-stop:
			stop, late = nil, time.After(patience)
		case <-late:
			n.open = len(open)
			return n
		case <-p.Inbox().Wake():
		}
		_, _ = p.Inbox().Take(&batch) // after an error the requests stay open
		for _, m := range batch {
			switch b := m.Body.(type) {
			case *wire.LinkLost:
				if b.Ends(service) {
					n.lost += len(open)
					for c := range open {
						lost[c] = true
					}
					clear(open)
				}
			case *wire.Failed: // there are no rows
				switch {
				case lost[b.Context]:
				case !open[b.Context]:
					n.twice++
				case b.Text == wire.NoDatabaseRole:
					n.refused++
				default:
					n.answered++
				}
				delete(open, b.Context)
			}
		}
	}
	return n
}

// The role moves from node to node, and each node leaves as soon as the next has it, as in a rolling upgrade. Every request gets one
// answer, or its sender hears LinkLost.
func TestNoRequestVanishesWhenTheRoleMoves(t *testing.T) {
	const lease = time.Minute
	director := func() *messagedirector.Director {
		d, err := messagedirector.New(messagedirector.Config{})
		require.NoError(t, err)
		return d
	}
	d := director()
	bus, err := d.Serve(t.Context(), messagedirector.BusConfig{
		StartServer: natsserver.Start, NodeConfig: messagedirector.NodeConfig{Name: "asker", Lease: lease},
	})
	require.NoError(t, err)
	defer func() { require.NoError(t, bus.Close(t.Context())) }()
	p := d.Join("asker")
	p.Route([]wire.Message{{To: []do.Channel{do.Control(do.RoleDirector)}, From: asker, Body: &wire.AddChannels{Channels: []do.Channel{asker}}}})
	backend := unhurried{NewMemory()}
	_, err = backend.SetSchema(t.Context(), 0, schemaOf(t, tavern(t)))
	require.NoError(t, err)

	stop, result := make(chan struct{}), make(chan tally, 1)
	go func() { result <- keepAsking(p, stop) }()
	resign, leave := func() {}, func() {}
	for range *moves {
		next := director()
		node, err := next.Connect(t.Context(), bus.URL(), messagedirector.NodeConfig{Name: "holder", Lease: lease})
		require.NoError(t, err)
		resign()
		server, err := NewServer(next, backend, ServerConfig{State: Config{Partitions: 4, Workers: 4, Batch: 2}})
		require.NoError(t, err)
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error)
		go func() { ended <- server.Run(ctx) }()
		leave()
		resign = func() { cancel(); require.NoError(t, <-ended) }
		leave = func() { require.NoError(t, node.Close(t.Context())) }
		require.Eventually(t, func() bool { return server.Counters().Batches > 0 }, time.Minute, time.Millisecond, "all requests have vanished")
	}
	close(stop)
	n := <-result
	resign()
	leave()
	t.Logf("%+v", n)
	require.Zero(t, n.open, "requests without an answer")
	require.Zero(t, n.twice, "requests with two answers")
}
