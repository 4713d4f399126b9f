package clientagent

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// The simple version sorts all waiting watches, and offers the budget to each of them.
func TestTurnsAreThoseOfSortingAllWatches(t *testing.T) {
	const now, credit = int64(1e9), 3
	priority := func(w *placeWatch) int64 { return (now - w.toldAt) / int64(1+w.distance*w.distance) }
	due := func(w *placeWatch) bool { return w.every == 0 }
	fits := func(balance int, near bool) bool { return balance > 0 || (near && balance > -credit) }

	r := rand.New(rand.NewPCG(1, 1))
	var list waitlist
	var simple []*placeWatch
	for range 500 {
		for range r.IntN(20) {
			w := &placeWatch{toldAt: r.Int64N(now), remoteness: remoteness{distance: uint8(r.IntN(8))}}
			list.add(w)
			simple = append(simple, w)
		}
		if len(simple) > 2 {
			list.remove(simple[0])
			simple[2].distance = uint8(r.IntN(10))
			list.review(func(w *placeWatch) bool { return w != simple[1] })
			simple = simple[2:]
		}

		budget := r.IntN(20) - credit
		var want, got []*placeWatch
		slices.SortFunc(simple, func(a, b *placeWatch) int { return cmp.Compare(priority(b), priority(a)) })
		for _, w := range simple {
			w.every = uint8(r.IntN(4) / 3)
			if due(w) && fits(budget-len(want), w.distance <= nearCells || now-w.toldAt >= farOverdue) {
				want = append(want, w)
			}
		}
		simple = slices.DeleteFunc(simple, func(w *placeWatch) bool { return slices.Contains(want, w) })

		var ts turns
		ts.begin(&list, now)
		for x, w := ts.first(); x != nil; x, w = ts.first() {
			switch {
			case !fits(budget-len(got), x.near):
				ts.closeLine()
			case due(w):
				got = append(got, w)
				ts.advance()
			default:
				ts.keep()
			}
		}

		require.Equal(t, want, got)
		require.Len(t, simple, list.n)
		require.Len(t, slices.Collect(list.all()), list.n)
	}
}

func TestWaitlistsFollowWalkingViewers(t *testing.T) {
	g := newThrong(t, Config{Budget: 3000}, 1, 2)
	g.crosses = true
	g.populate(150, 0, 3)
	for i := range 10 {
		g.join(readsSmall, i%2 == 0)
	}

	for range 200 {
		g.step(do.Session(g.clients[0].id), &wire.SetBudget{Bytes: g.rand.Uint32N(2) * 100_000})
		g.run(throngTick)

		for _, c := range g.clients {
			s, waiting := g.s.sessions.byID[c.id], map[*placeWatch]bool{}
			for distance, line := range s.ration.waiting.lines {
				for _, x := range line {
					require.False(t, x.watch.closed || waiting[x.watch])
					require.Equal(t, distance, int(x.watch.distance))
					require.Equal(t, x.toldAt, x.watch.toldAt)
					waiting[x.watch] = true
				}
			}
			for _, w := range s.watches {
				require.True(t, w.place.feed.readers[w.at] == reader{&s.conn, waiting[w]})
				require.True(t, waiting[w] || !w.behind())
			}
		}
	}
	g.rest(3 * time.Second)
}
