package database

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/wire"
)

// large is a backend on which each rank and each deletion takes a time.
type large struct {
	*Memory
	rank     time.Duration
	endless  do.ID        // the rank of this object never ends
	batches  atomic.Int32 // with a rank
	overtake atomic.Bool  // the next numbered rank finds that a writer was quicker
	silent   atomic.Bool  // the schema record cannot be read
}

func (b *large) Do(ctx context.Context, s *do.Schema, ops []Op) ([]Result, error) {
	if ops[0].Kind == OpRank {
		b.batches.Add(1)
		if last := ops[len(ops)-1]; last.Kind == OpNumber && b.overtake.Swap(false) {
			return nil, &NumberError{Found: last.Expect + 1}
		}
	}
	if ops[0].Kind == OpDelete {
		<-time.After(b.rank)
	}
	results, err := b.Memory.Do(ctx, s, ops) // a rank reads a snapshot from its start
	for i := 0; err == nil && i < len(ops) && ops[i].Kind == OpRank; i++ {
		takes := b.rank
		if ops[i].ID == b.endless {
			takes = time.Hour
		}

		select {
		case <-time.After(takes):
		case <-ctx.Done():
			return nil, fmt.Errorf("%w: %w", ErrUnavailable, ctx.Err())
		}
	}
	return results, err
}

func (b *large) Schema(ctx context.Context) (SchemaRecord, error) {
	if b.silent.Load() {
		<-ctx.Done()
		return SchemaRecord{}, fmt.Errorf("%w: %w", ErrUnavailable, ctx.Err())
	}
	return b.Memory.Schema(ctx)
}

// withRanks runs a test on a server with one avatar, whose rank takes a time.
func withRanks(t *testing.T, cfg Config, rank time.Duration, test func(t *testing.T, c *cluster, b *large)) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, ServerConfig{State: cfg})
		b := &large{Memory: c.mem, rank: rank}
		c.server.backend = b
		c.run()
		defer func() { require.NoError(t, c.end()) }()
		create := c.create()
		create.Fields = fields.MapOf(fields.Pair{Number: c.team(), Value: fields.AppendString(nil, "red")})
		c.ask(create)
		c.heard()
		test(t, c, b)
	})
}

func (c *cluster) team() fields.Number { return c.schema.Class("Avatar").FieldByName("Team").Number }

func (c *cluster) askRanks(n int) {
	rank := &wire.DBSelect{Context: 9, Class: c.schema.Class("Avatar").Number(), Rank: avatarID, Order: []wire.DBOrder{{Field: c.team()}}}
	c.ask(slices.Repeat([]wire.Body{rank}, n)...)
	synctest.Wait()
}

// servesAtOnce checks that what a login needs is answered while no time passes.
func (c *cluster) servesAtOnce() {
	c.t.Helper()
	account := c.schema.Class("Account")
	login, fay := account.FieldByName("Login").Number, fields.AppendString(nil, "fay")
	c.ask(
		&wire.DBGet{Context: 1, DO: avatarID},
		&wire.DBSet{Context: 2, DO: avatarID, Fields: c.gold(7)},
		&wire.DBFind{Context: 3, Class: account.Number(), Field: login, Value: fay},
		&wire.DBSelect{Context: 4, Class: account.Number(), Count: true, Where: []wire.DBCondition{{Field: login, Is: wire.Equal, Value: fay}}},
		&wire.DBFind{Context: 5, Class: c.schema.Class("Avatar").Number(), Field: c.team(), Value: fay},
		&wire.SchemaSet{Context: 6, Text: c.schema.Text()},
	)
	heard := strings.Join(c.heard(), "\n")
	require.NotContains(c.t, heard, "Failed")
	require.Equal(c.t, 6, strings.Count(heard, "context="), heard)
}

func (c *cluster) count(text string) int { return strings.Count(strings.Join(c.heard(), "\n"), text) }

func TestQueriesHoldUpNobodyElse(t *testing.T) {
	for _, workers := range []int{1, 4} {
		width := Config{Workers: workers}.laneWidth()
		withRanks(t, Config{Workers: workers}, 300*time.Millisecond, func(t *testing.T, c *cluster, b *large) {
			b.overtake.Store(true)
			c.askRanks(60)
			c.servesAtOnce()

			c.ask(&wire.DBSelect{Context: 7, Class: c.schema.Class("Avatar").Number(), Count: true})
			later(601 * time.Millisecond)
			require.Equal(t, 1, c.count("DBCounted count=1 context=7"), "another kind of query has its turn")

			later(queryWait)
			heard := strings.Join(c.heard(), "\n")
			done, refused := strings.Count(heard, "DBCounted"), strings.Count(heard, "Overload")
			require.Equal(t, 15*width, done)
			require.Equal(t, 60-2*width, done+refused)
			require.Zero(t, c.server.Counters().Failures)
			require.Zero(t, c.server.Counters().Waiting)
		})
	}
}

func TestSlowQueryFailsAlone(t *testing.T) {
	withRanks(t, Config{}, time.Hour, func(t *testing.T, c *cluster, _ *large) {
		c.askRanks(1)
		later(4 * time.Second)
		require.Equal(t, []string{`Failed DBSelect DBError text="a query about Avatar took more than 4s" context=9`}, c.heard())
		require.Zero(t, c.server.Counters().Failures)
		c.servesAtOnce()
	})
}

func TestSlowQueryFailsWithoutThoseThatShareItsTransaction(t *testing.T) {
	withRanks(t, Config{}, time.Millisecond, func(t *testing.T, c *cluster, b *large) {
		b.endless = do.NewID(1, 1, 99)
		c.askRanks(50)
		c.ask(&wire.DBSelect{
			Context: 8, Class: c.schema.Class("Avatar").Number(), Rank: b.endless,
			Order: []wire.DBOrder{{Field: c.team()}},
		})
		c.askRanks(50)

		later(queryWait)
		heard := strings.Join(c.heard(), "\n")
		require.Equal(t, 100, strings.Count(heard, "DBCounted"), heard)
		require.Contains(t, heard, `DBError text="a query about Avatar took more than 4s" context=8`)
		require.Zero(t, c.server.Counters().Failures)
	})
}

func TestQueryFindsThatTheDatabaseIsSilent(t *testing.T) {
	withRanks(t, Config{}, time.Hour, func(t *testing.T, c *cluster, b *large) {
		b.silent.Store(true)
		c.askRanks(1)
		later(7 * time.Second)
		c.askRanks(2)
		later(time.Second)
		require.Equal(t, 3, c.count("Failed DBSelect Away"))
		require.ErrorIs(t, c.server.Ready(), ErrUnavailable)
	})
}

func TestFullLaneRefusesOnlyQueries(t *testing.T) {
	withRanks(t, Config{Waiting: 8}, 100*time.Millisecond, func(t *testing.T, c *cluster, _ *large) {
		c.askRanks(8)
		c.askRanks(4)
		require.Equal(t, 3, c.count("Failed DBSelect Overload"))
		c.servesAtOnce()
	})
}

func TestQuickQueriesShareTransactions(t *testing.T) {
	withRanks(t, Config{}, time.Millisecond, func(t *testing.T, c *cluster, b *large) {
		c.askRanks(1000)
		later(time.Second)
		require.Equal(t, 1000, c.count("DBCounted"))
		require.Less(t, b.batches.Load(), int32(100))
	})
}

// The courier asks like this when many messages are due.
func TestBurstsOfQuickQueriesShareTransactions(t *testing.T) {
	withRanks(t, Config{}, time.Microsecond, func(t *testing.T, c *cluster, b *large) {
		burst := func(pause time.Duration) (batches int32) {
			later(pause)
			before := b.batches.Load()
			c.askRanks(mostQueries)
			later(time.Millisecond)
			require.Equal(t, mostQueries, c.count("DBCounted"))
			return b.batches.Load() - before
		}

		first := burst(0)
		for range mostQueries {
			burst(0)
		}
		require.EqualValues(t, 1, burst(0))
		require.Equal(t, first, burst(quickQueries), "after a pause, the next queries may be slow ones")
	})
}

func TestQueryDoesNotOvertakeAWrite(t *testing.T) {
	withRanks(t, Config{}, time.Second, func(t *testing.T, c *cluster, _ *large) {
		c.ask(&wire.DBDelete{Context: 1, DO: avatarID}, &wire.DBSelect{Context: 2, Class: c.schema.Class("Avatar").Number(), Count: true})
		later(time.Second)
		require.Equal(t, 1, c.count("DBCounted context=2"))
	})
}

func TestPageHasAHundredRowsUnlessTheAskerSaysOtherwise(t *testing.T) {
	withRanks(t, Config{}, 0, func(t *testing.T, c *cluster, _ *large) {
		account := c.schema.Class("Account").Number()
		for n := range uint64(120) {
			c.ask(&wire.DBCreate{DO: do.NewID(2, 1, n), Class: account})
		}
		c.heard()
		for limit, rows := range map[uint32]int{0: 100, 110: 110} {
			c.ask(&wire.DBList{Context: 1, Class: account, Limit: limit})
			c.heard()
			require.Len(t, c.batch[0].Body.(*wire.DBFound).Objects, rows)
		}
	})
}

// Players wait while a State reads the objects of a zone.
func TestQueryForAPlaceDoesNotWaitForOtherQueries(t *testing.T) {
	withRanks(t, Config{}, time.Second, func(t *testing.T, c *cluster, _ *large) {
		c.ask(&wire.SchemaSet{Context: 1, Text: []byte("dclass Wall /*3 persistent */ {};")})
		c.heard()
		c.askRanks(1)
		below := wire.DBCondition{Field: decl.PlaceField, Is: wire.Prefix, Value: fields.AppendString(nil, "#1/")}
		c.ask(&wire.DBSelect{Context: 2, Class: uint32(len(c.schema.Classes())), Where: []wire.DBCondition{below}})
		require.Equal(t, []string{"DBFound context=2"}, c.heard())
	})
}
