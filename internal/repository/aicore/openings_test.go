package aicore

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// simpleOpening is told of every object, and goes through its whole list.
type simpleOpening struct {
	*opening
	here, claimed map[do.ID]bool
}

func (p simpleOpening) isComplete() bool {
	for id := range p.listed {
		if !p.here[id] {
			return false
		}
	}
	return p.last && len(p.claimed) == 0
}

func TestOpeningsCompleteLikeSimpleOnes(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	fast, completed := newOpenings(), 0
	var open []simpleOpening
	remove := func(p *opening) {
		fast.remove(p)
		fast.prune()
		open = slices.DeleteFunc(open, func(x simpleOpening) bool { return x.opening == p })
	}

	for range 50_000 {
		if len(open) == 0 || (len(open) < 5 && random.IntN(10) == 0) {
			open = append(open, simpleOpening{fast.add(do.ID{}, nil), map[do.ID]bool{}, map[do.ID]bool{}})
		}

		p, id := open[random.IntN(len(open))], do.WellKnown(1+random.Uint64N(12))
		switch verb := random.IntN(40); {
		case verb < 15:
			fast.account(id)
			for _, x := range open {
				x.here[id] = x.asked
			}
		case verb < 25:
			fast.claimed(id)
			for _, x := range open {
				delete(x.claimed, id)
			}
		case !p.asked:
			fast.noteAsked(p.opening)
		case verb < 34:
			fast.list(p.opening, id)
		case verb < 36:
			fast.claim(p.opening, id)
			p.claimed[id] = true
		case verb < 39:
			p.last = true
			fast.check(p.opening)
		default:
			remove(p.opening)
		}

		for done := fast.nextComplete(); done != nil; done = fast.nextComplete() {
			i := slices.IndexFunc(open, func(x simpleOpening) bool { return x.opening == done })
			require.True(t, open[i].isComplete())
			remove(done)
			completed++
		}
		for _, x := range open {
			require.False(t, x.isComplete())
			require.Equal(t, x.here[id], fast.isAccounted(x.opening, id))
		}
	}

	require.Greater(t, completed, 100)
	for len(open) > 0 {
		remove(open[0].opening)
	}
	require.Zero(t, len(fast.open)+len(fast.missedBy)+len(fast.claimedBy)+len(fast.accounted))
}

func TestOpeningsThatAlwaysOverlapForgetOldEntries(t *testing.T) {
	all := newOpenings()
	older := all.add(do.ID{}, nil)
	for i := range uint64(1000) {
		newer := all.add(do.ID{}, nil)
		all.noteAsked(newer)
		all.account(do.WellKnown(i + 1))
		all.remove(older)
		all.prune()
		older = newer
	}
	require.Less(t, len(all.accounted), 10)
}

func TestInterestWaitsForEachOpeningOfItsZones(t *testing.T) {
	for _, firstAnswer := range []int{0, 1} {
		x := newAITest(t)
		_, west := x.open(20)
		_, east := x.open(21)
		both, err := x.a.AddInterest(coretest.Street, 20, 21)
		require.NoError(t, err)

		contexts := []uint32{west.Context, east.Context}
		x.step(&wire.ZonesObjects{Context: contexts[firstAnswer], Parent: coretest.Street, Last: true})
		require.False(t, both.Completed)
		x.step(&wire.ZonesObjects{Context: contexts[1-firstAnswer], Parent: coretest.Street, Last: true})
		require.True(t, both.Completed)
	}
}

func TestAlteredInterestEndsWithItsNewParent(t *testing.T) {
	x := newAITest(t)
	w, _ := x.open(20)
	stays, _ := x.open(21)
	cellar := do.WellKnown(77)
	require.NoError(t, w.Alter(cellar, 1))

	x.a.view.closeBelow(coretest.Street)
	require.True(t, stays.Closed())
	require.False(t, w.Closed())

	x.a.view.closeBelow(cellar)
	require.True(t, w.Closed())
	require.Empty(t, x.a.view.watchesBelow)
	require.Zero(t, x.a.view.watches.Len())
}
