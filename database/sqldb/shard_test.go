package sqldb

import (
	"bytes"
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/testpg"
)

func entered(t *testing.T, b *Backend, n uint64, shards int) *Daemons {
	t.Helper()
	ds, _, err := b.Enter(t.Context(), Daemon{ID: do.NewID(0, 1, n), Shards: shards})
	require.NoError(t, err)
	return ds
}

func rowOf(t *testing.T, ds *Daemons, partitions ...do.Partition) ShardRow {
	t.Helper()
	row, err := ds.Row(t.Context(), partitions)
	require.NoError(t, err)
	return row
}

func claimShard(t *testing.T, ds *Daemons, partitions ...do.Partition) (uint32, []Saved) {
	t.Helper()
	epoch, saved, err := ds.ClaimShard(t.Context(), partitions, rowOf(t, ds, partitions...), 0)
	require.NoError(t, err)
	return epoch, saved
}

func TestOneOfManyClaimsWins(t *testing.T) {
	b, shard := opened(t, newPostgres(t)), []do.Partition{0, 1, 2}
	const daemons = 4
	results := make(chan error)
	for n := range uint64(daemons) {
		ds := entered(t, b, n, 1)
		go func() {
			_, _, err := ds.ClaimShard(t.Context(), shard, ShardRow{}, 0)
			results <- err
		}()
	}
	won := 0
	for range daemons {
		if err := <-results; !errors.Is(err, database.ErrEpoch) {
			require.NoError(t, err)
			won++
		}
	}
	require.Equal(t, 1, won)
}

func TestClaimNeedsTheRowAndTheTerm(t *testing.T) {
	b, shard, ctx := opened(t, newPostgres(t)), []do.Partition{0, 1}, t.Context()
	first, heir, late := entered(t, b, 1, 1), entered(t, b, 2, 1), entered(t, b, 3, 1)
	epoch, _ := claimShard(t, first, shard...)
	seen := rowOf(t, late, shard...)
	require.Equal(t, ShardRow{epoch, 0, first.me.ID}, seen)

	require.NoError(t, heir.Own(ctx, shard, ShardRow{Epoch: epoch, Version: 1}, do.ID{}))
	_, _, err := late.ClaimShard(ctx, shard, seen, 0)
	require.ErrorIs(t, err, database.ErrEpoch, "it was handed over since")
	for range 2 {
		_, err = heir.Claim(ctx, 0, false)
		require.NoError(t, err)
	}
	_, _, err = late.ClaimShard(ctx, shard, rowOf(t, late, shard...), 1)
	require.ErrorContains(t, err, "comes too late")
	require.Equal(t, ShardRow{epoch, 1, heir.me.ID}, rowOf(t, late, shard...))

	claimShard(t, late, shard...)
	require.ErrorIs(t, heir.Own(ctx, shard, ShardRow{Epoch: epoch, Version: 1}, do.ID{}), database.ErrEpoch)
	require.ErrorIs(t, heir.SaveShard(ctx, shard, ShardRow{Epoch: epoch}, []byte("old")), database.ErrEpoch)
}

func TestRule139OneOfAPairWins(t *testing.T) {
	b, shard, ctx := opened(t, newPostgres(t)), []do.Partition{0, 1}, t.Context()
	owner, standby := entered(t, b, 1, 1), entered(t, b, 2, 1)
	pair := func() (agreed, next ShardRow) {
		epoch, _ := claimShard(t, owner, shard...)
		agreed, next = ShardRow{Epoch: epoch, Version: 1}, ShardRow{Epoch: epoch, Version: 2}
		require.NoError(t, owner.Own(ctx, shard, agreed, standby.me.ID))
		return agreed, next
	}

	agreed, next := pair()
	require.NoError(t, owner.DropStandby(ctx, shard, next))
	require.ErrorIs(t, owner.Own(ctx, shard, agreed, standby.me.ID), database.ErrEpoch, "a late one does not bring the standby back")
	_, err := standby.TakeOver(ctx, shard, next)
	require.ErrorIs(t, err, database.ErrEpoch)
	require.NoError(t, owner.DropStandby(ctx, shard, next), "it may be repeated")

	_, next = pair()
	epoch, err := standby.TakeOver(ctx, shard, next)
	require.NoError(t, err)
	require.Greater(t, epoch, next.Epoch)
	require.ErrorIs(t, owner.DropStandby(ctx, shard, next), database.ErrEpoch)
	again, err := standby.TakeOver(ctx, shard, next)
	require.NoError(t, err)
	require.Equal(t, epoch, again)

	for range 20 {
		_, next = pair()
		dropped := make(chan error)
		go func() { dropped <- owner.DropStandby(ctx, shard, next) }()
		_, taken := standby.TakeOver(ctx, shard, next)
		drop := <-dropped
		require.NotEqual(t, drop == nil, taken == nil, "%v, %v", drop, taken)
		require.ErrorIs(t, errors.Join(drop, taken), database.ErrEpoch)
	}
}

func TestSavedShardIsLoadedOnce(t *testing.T) {
	address := newPostgres(t)
	b, ctx := opened(t, address), t.Context()
	ds := entered(t, b, 1, 2)
	even, odd := append(bytes.Repeat([]byte("e"), 2*savedPart), "nd"...), []byte("odd")
	save := func(data []byte, partitions ...do.Partition) {
		epoch, _ := claimShard(t, ds, partitions...)
		for _, d := range [][]byte{[]byte("a first attempt"), data} {
			require.NoError(t, ds.SaveShard(ctx, partitions, ShardRow{Epoch: epoch}, d))
		}
		require.NoError(t, ds.Own(ctx, partitions, ShardRow{Epoch: epoch}, do.ID{}), "a late one changes nothing")
	}
	loaded := func(partitions ...do.Partition) []Saved {
		_, saved := claimShard(t, ds, partitions...)
		return saved
	}
	save(even, 0, 2, 4)
	save(odd, 1, 3)

	// With three shards.
	require.ElementsMatch(t, []Saved{{[]do.Partition{0}, even}, {[]do.Partition{3}, odd}}, loaded(0, 3))
	require.Empty(t, loaded(0, 3))
	require.ElementsMatch(t, []Saved{{[]do.Partition{4}, even}, {[]do.Partition{1}, odd}}, loaded(1, 4))
	require.Equal(t, []Saved{{[]do.Partition{2}, even}}, loaded(2))
	raw(t, address, "DO $$ BEGIN ASSERT NOT EXISTS (SELECT FROM otpd_saved); END $$")

	save(odd, 2)
	_, err := b.RaiseEpoch(ctx, []do.Partition{2})
	require.NoError(t, err)
	require.Empty(t, loaded(2), "a single daemon has run since")

	save(odd, 2)
	seen, connected := rowOf(t, ds, 2), b.engine
	b.engine = unacknowledged{connected}
	_, _, err = ds.ClaimShard(ctx, []do.Partition{2}, seen, 0)
	require.ErrorIs(t, err, database.ErrUnavailable)
	b.engine = connected
	require.Equal(t, []Saved{{[]do.Partition{2}, odd}}, loaded(2), "the answer to the first claim was lost")
	require.Empty(t, loaded(2))
}

// unacknowledged is an engine whose connection breaks after each commit.
type unacknowledged struct{ engine }

func (u unacknowledged) transact(ctx context.Context, mode mode, f func(transaction) error) error {
	return errors.Join(u.engine.transact(ctx, mode, f), database.ErrUnavailable)
}

func TestShardsChangeOnlyWhileAllDaemonsAreDown(t *testing.T) {
	address := newPostgres(t)
	b := opened(t, address)
	first, second := entered(t, b, 1, 4), entered(t, b, 2, 4)
	raw(t, address, "UPDATE otpd_cluster SET shards = 1") // as on a replica that is behind
	_, err := first.Beat(t.Context())
	require.NoError(t, err)
	for _, ds := range []*Daemons{first, second} {
		_, _, err := b.Enter(t.Context(), Daemon{ID: do.NewID(0, 1, 3)})
		require.ErrorIs(t, err, ErrShards)
		require.ErrorContains(t, err, "this one has 1")
		require.NoError(t, ds.Leave(t.Context()))
	}
	entered(t, b, 3, 1)
	_, _, err = b.Enter(t.Context(), Daemon{ID: do.NewID(0, 1, 4), Shards: 4})
	require.ErrorIs(t, err, ErrShards)
}

// An asynchronous replica lacks a daemon, its term and two claims when it is promoted.
func TestArbiterGoesBack(t *testing.T) {
	primary, ctx := testpg.Own(t), t.Context()
	b := opened(t, primary.URL())
	kept, orphan := []do.Partition{0}, []do.Partition{1}
	old := entered(t, b, 1, 2)
	oldTerm, err := old.Claim(ctx, 0, true)
	require.NoError(t, err)
	oldEpoch, _ := claimShard(t, old, kept...)
	replica := primary.Replica(t)
	require.NoError(t, replica.Detach(ctx))

	owner := entered(t, b, 2, 2)
	term, err := owner.Claim(ctx, 0, false)
	require.NoError(t, err)
	epoch, _ := claimShard(t, owner, kept...)
	lost, _ := claimShard(t, old, orphan...)
	require.NoError(t, replica.Promote(ctx))
	b = opened(t, replica.URL())
	old.b, owner.b = b, b
	require.Equal(t, ShardRow{oldEpoch, 0, old.me.ID}, rowOf(t, old, kept...))

	_, _, err = old.ClaimShard(ctx, kept, rowOf(t, old, kept...), 0)
	require.ErrorIs(t, err, ErrFailover)
	raw(t, replica.URL(), "UPDATE otpd_cluster SET since = since + interval '1 hour'") // however slow this machine is
	_, err = old.Claim(ctx, 0, false)
	require.ErrorIs(t, err, ErrFailover)
	_, _, err = b.Enter(ctx, Daemon{ID: do.NewID(0, 1, 3), Shards: 2})
	require.ErrorIs(t, err, ErrFailover)

	require.NoError(t, owner.Leads(ctx, term))
	held, err := owner.Hold(ctx, term)
	require.NoError(t, err)
	require.True(t, held)
	require.NoError(t, owner.Own(ctx, kept, ShardRow{Epoch: epoch}, do.ID{}))
	require.Equal(t, ShardRow{epoch, 0, owner.me.ID}, rowOf(t, old, kept...))
	require.ErrorIs(t, old.Own(ctx, kept, ShardRow{Epoch: oldEpoch}, do.ID{}), database.ErrEpoch)
	held, err = old.Hold(ctx, oldTerm)
	require.NoError(t, err)
	require.False(t, held)

	raw(t, replica.URL(), "UPDATE otpd_cluster SET since = since - interval '2 hours'")
	next, _ := claimShard(t, owner, orphan...)
	require.Greater(t, next, lost, "nobody has restored this one")
	nextTerm, err := old.Claim(ctx, 0, false)
	require.NoError(t, err)
	require.Greater(t, nextTerm, term+1, "later terms may have been lost, too")
}
