package daemon

import (
	"context"
	"log/slog"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/wire"
)

// A daemon that ends while it is sent a partition says so to whoever waits for it to take that in, and can end.
func TestWhoEndsTakesNothing(t *testing.T) {
	log := slog.New(slog.DiscardHandler)
	director, err := messagedirector.New(messagedirector.Config{Log: log})
	require.NoError(t, err)
	d := &Daemon{cfg: Config{Bus: "127.0.0.1:0"}, log: log, director: director}
	require.NoError(t, d.startBus(t.Context(), messagedirector.BusConfig{}))
	defer func() { require.NoError(t, d.stop(nil)) }()
	c := &cluster{d: d, host: director.Join("cluster"), ended: make(chan struct{})}
	c.offer(&wire.AddChannels{Channels: c.offers()})
	other := director.Join("other")
	defer other.Leave()
	other.Route([]wire.Message{{To: []do.Channel{messagedirector.HostChannel(d.node.ID())}, Body: &wire.Replica{More: true}}})
	require.NotZero(t, c.host.Inbox().Stats().Bytes)

	ctx, end := context.WithCancel(t.Context())
	end()
	require.NoError(t, c.take(ctx))
	require.JSONEq(t, `{"error": "the daemon ends"}`, string(c.answer([]byte(`{"taken": true}`))))
}

// A partition that reaches a daemon which has begun to end stays with the one that gives it. Otherwise it would end with this one.
func TestWhoEndsRefusesPartitions(t *testing.T) {
	log := slog.New(slog.DiscardHandler)
	director, err := messagedirector.New(messagedirector.Config{Log: log})
	require.NoError(t, err)
	d := &Daemon{cfg: Config{Bus: "127.0.0.1:0"}, log: log, director: director}
	d.hosting.prepare(d)
	c := &cluster{d: d, host: director.Join("cluster"), ended: make(chan struct{})}
	require.NoError(t, d.startBus(t.Context(), messagedirector.BusConfig{Answer: c.answer}))
	defer func() { require.NoError(t, d.stop(nil)) }()
	d.cluster = c
	defer func() { d.cluster = nil }() // which has no database

	c.leaves.Store(true)
	c.offer(&wire.AddChannels{Channels: c.offers()})
	giver := director.Join("giver")
	defer giver.Leave()
	self := messagedirector.HostChannel(d.node.ID())
	giver.Route([]wire.Message{{To: []do.Channel{self}, From: self, Body: &wire.Replica{Partitions: []do.Partition{1}, Epoch: 1, Schema: []byte("dclass Avatar {};")}}})
	ctx, end := context.WithCancel(t.Context())
	taken := make(chan error)
	go func() { taken <- c.take(ctx) }()
	require.NoError(t, c.caughtUp())
	_, refused := c.refused.Load(do.Partition(1))
	require.True(t, refused)
	require.Nil(t, d.hosting.hostOf(1))

	c.offer(&wire.RemoveChannels{Channels: c.offers()})
	c.offer(&wire.AddRanges{Ranges: []do.Range{do.PartitionRange(do.KindObject, 2)}}) // the giver has it until another one does
	require.ErrorIs(t, c.arrived(2, d.node.ID()), errEnds, "what is sent now goes nowhere")
	end()
	require.NoError(t, <-taken)
}

// A daemon is paused while it gives a partition away, and wakes up after the cluster has replaced it. It must not take the partition back:
// that would depose the healthy daemon that hosts it now.
func TestPausedGiverLeavesTheNewHostAlone(t *testing.T) {
	backend, err := sqldb.OpenSQLite(t.Context(), filepath.Join(t.TempDir(), "db"))
	require.NoError(t, err)
	defer backend.Close()
	log := slog.New(slog.DiscardHandler)
	director, err := messagedirector.New(messagedirector.Config{Log: log})
	require.NoError(t, err)
	d := &Daemon{cfg: Config{Shards: 1}, log: log, director: director, backend: backend, failed: make(chan error, 1)}
	d.hosting.stateCtx = t.Context()
	partitions := []do.Partition{4}
	own, err := backend.RaiseEpoch(t.Context(), partitions)
	require.NoError(t, err)
	successor, err := backend.RaiseEpoch(t.Context(), partitions)
	require.NoError(t, err)

	require.ErrorIs(t, (&cluster{d: d, partitions: partitions}).beginAgain(4, own, nil), database.ErrEpoch)
	require.ErrorIs(t, <-d.failed, database.ErrEpoch)
	last, err := backend.LastEpoch(t.Context())
	require.NoError(t, err)
	require.Equal(t, successor, last)

	_, err = backend.RaiseEpochFrom(t.Context(), []do.Partition{5}, own)
	require.NoError(t, err, "the epochs of other partitions do not count")
}
