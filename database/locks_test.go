package database

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// lockedAvatar is a backend in which the next writes to avatarID meet a lock.
type lockedAvatar struct {
	*Memory
	times, met atomic.Int32
}

func (b *lockedAvatar) Do(ctx context.Context, s *do.Schema, ops []Op) (results []Result, _ error) {
	for _, op := range ops {
		if op.ID == avatarID && op.Kind.writes() && b.times.Add(-1) >= 0 {
			b.met.Add(1)
			results = append(results, Result{Err: ErrLocked})
			continue
		}
		one, err := b.Memory.Do(ctx, s, []Op{op})
		if err != nil {
			return nil, err
		}
		results = append(results, one...)
	}
	return results, nil
}

func TestRequestThatMeetsALock(t *testing.T) {
	other := do.NewID(1, 1, 2)
	run := func(name string, times int32, f func(*testing.T, *cluster, *lockedAvatar)) {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t, ServerConfig{})
				b := &lockedAvatar{Memory: c.mem}
				c.server.backend = b
				c.ask(c.create(), &wire.DBCreate{DO: other, Class: c.create().Class})
				c.run()
				defer func() { require.NoError(t, c.end()) }()
				c.heard()
				b.times.Store(times)
				f(t, c, b)
			})
		})
	}
	set := func(c *cluster, context uint32, gold int64) *wire.DBSet {
		return &wire.DBSet{Context: context, DO: avatarID, Fields: c.gold(gold)}
	}
	get := &wire.DBGet{Context: 9, DO: avatarID}
	write := func(c *cluster, id do.ID) *wire.DBWriteAll {
		return &wire.DBWriteAll{Context: 8, Writes: []wire.DBWrite{{Kind: wire.DBWriteSet, DO: id, Class: c.create().Class, Fields: c.gold(3)}}}
	}

	run("holds up only its object, in order", 1000, func(t *testing.T, c *cluster, b *lockedAvatar) {
		c.ask(set(c, 2, 7), get, &wire.DBGet{Context: 3, DO: other}, write(c, other))
		require.Len(t, c.heard(), 2)
		c.ask(set(c, 4, 8))
		require.Empty(t, c.heard())
		b.times.Store(0)
		later(lockPause)
		require.Equal(t, []string{
			"DBChanged avatar1 row=2 {Gold:7}", "Done DBSet avatar1 row=2 context=2",
			"DBObject avatar1 Avatar row=2 {HP:100 Gold:7} context=9",
			"DBChanged avatar1 row=3 {Gold:8}", "Done DBSet avatar1 row=3 context=4",
		}, c.heard())
		require.Zero(t, c.server.Counters().Errors)
	})
	run("is not passed by a read in its batch", 1, func(t *testing.T, c *cluster, _ *lockedAvatar) {
		c.ask(&wire.DBDelete{Context: 2, DO: avatarID}, get)
		require.Empty(t, c.heard())
		later(lockPause)
		require.Contains(t, c.heard()[2], "Failed DBGet avatar1 NoObject")
	})
	run("gives up after a few attempts", 1000, func(t *testing.T, c *cluster, b *lockedAvatar) {
		c.ask(set(c, 2, 7), get)
		later(lockWait - time.Millisecond)
		require.Empty(t, c.heard())
		later(time.Millisecond)
		heard := c.heard()
		require.Len(t, heard, 2)
		require.Contains(t, heard[0], "Failed DBSet avatar1 DBError")
		require.Less(t, b.met.Load(), int32(10))
		require.NoError(t, c.server.Ready())
	})
	run("is not done after a later write that has passed", 1, func(t *testing.T, c *cluster, _ *lockedAvatar) {
		first, second := &wire.DBDelete{Context: 2, DO: avatarID}, set(c, 3, 8)
		c.ask(first, second)
		later(lockWait)
		require.Contains(t, c.heard()[0], "Failed DBDelete avatar1 DBError")
		c.ask(get)
		require.Equal(t, []string{"DBObject avatar1 Avatar row=2 {HP:100 Gold:8} context=9"}, c.heard())
	})
	run("does not hold up the batch of a State", 1000, func(t *testing.T, c *cluster, _ *lockedAvatar) {
		c.ask(set(c, 2, 7), write(c, avatarID))
		heard := c.heard()
		require.Len(t, heard, 3)
		require.Contains(t, heard[0], "Failed DBSet avatar1 DBError")
		require.Contains(t, heard[2], "DBWritten")
	})
}
