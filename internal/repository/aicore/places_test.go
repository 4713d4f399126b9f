package aicore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// Lamb is another Go type of the same class.
type Lamb struct{ Sheep }

// newMeadow returns an AI with a meadow whose zones 20 to 23 are a grid.
func newMeadow(tb testing.TB) *aiTest {
	x := newAITest(tb, func(c *Config) {
		c.Registry = do.NewRegistry()
		require.NoError(tb, errors.Join(c.Registry.Class(Meadow{}), c.Registry.Class(Sheep{}), c.Registry.Behave(func() *Lamb { return new(Lamb) }), c.Registry.Class(coretest.Avatar{})))
	})
	meadow := do.New[Meadow]()
	meadow.Ground = do.Grid{Start: 20, Cols: 2, Rows: 2, Cell: 100}
	require.NoError(tb, x.a.Create(meadow, Place{ID: coretest.Street}))
	return x
}

// In and Near agree with a look at all objects, whatever is made, moved, undone, refused and deleted, and by whom.
func TestInAndNearAgreeWithASearch(t *testing.T) {
	x, r := newMeadow(t), rand.New(rand.NewPCG(1, 2))
	other := do.NewID(1, 1, 5)
	somewhere := func() do.Location {
		return do.Location{Parent: []do.ID{coretest.Street, coretest.Street, other}[r.IntN(3)], Zone: do.Zone(18 + r.IntN(6))}
	}
	spot := func() coretest.Ground {
		return coretest.Ground{X: float32(r.IntN(41) - 20), Y: float32(r.IntN(41) - 20)}
	}
	found := 0
	for step := range 3000 {
		all := FindAll[Sheep](x.a)
		if len(all) < 40 {
			w, s := do.New[Lamb](), do.New[Sheep]()
			w.Pos, s.Pos = spot(), spot()
			require.NoError(t, errors.Join(x.a.Create(w, Place{At: somewhere()}), x.a.Create(s, Place{At: somewhere()})))
			x.accept(x.bodies()...)
			continue
		}
		s := all[r.IntN(len(all))]
		x.do(func(context.Context) (err error) {
			switch s.Pos = spot(); r.IntN(8) {
			case 0:
				return s.Delete()
			case 1, 2:
				return s.Move(somewhere())
			case 3:
				return errors.Join(s.Move(somewhere()), errTooPoor)
			}
			return s.Save()
		})
		for _, b := range x.bodies() {
			if r.IntN(4) == 0 {
				x.refuse(b, wire.CodeDenied)
			} else {
				x.accept(b)
			}
		}
		x.step(&wire.ChangingLocation{DO: all[r.IntN(len(all))].ID(), New: somewhere(), Version: do.Version{Inc: 1, N: uint32(10 * step)}})

		all = FindAll[Sheep](x.a)
		keep := func(ok func(*Sheep) bool) (list []*Sheep) {
			for _, s := range all {
				if ok(s) {
					list = append(list, s)
				}
			}
			return list
		}
		centre, radius := all[r.IntN(len(all))], []float64{0, 5, 8, 13, 30, math.Inf(1)}[r.IntN(6)]
		at := centre.Location()
		require.Equal(t, keep(func(s *Sheep) bool { return s.Location().Parent == at.Parent }),
			In[Sheep](x.a, at.Parent, nil))
		require.Equal(t, keep(func(s *Sheep) bool { return s.Location() == at }),
			In[Sheep](x.a, at.Parent, []do.Zone{at.Zone, 7, at.Zone}))
		lambs := slices.DeleteFunc(FindAll[Lamb](x.a), func(l *Lamb) bool { return l.Location().Parent != at.Parent })
		require.ElementsMatch(t, lambs, In[Lamb](x.a, at.Parent, nil))

		onGrid := func(l do.Location) bool { return l.Parent == coretest.Street && l.Zone >= 20 }
		square := func(s *Sheep) float64 {
			dx, dy := s.Pos.X-centre.Pos.X, s.Pos.Y-centre.Pos.Y
			return float64(dx*dx + dy*dy)
		}
		want := keep(func(s *Sheep) bool {
			return s != centre && square(s) <= radius*radius && (s.Location() == at || onGrid(at) && onGrid(s.Location()))
		})
		slices.SortStableFunc(want, func(a, b *Sheep) int { return cmp.Compare(square(a), square(b)) })
		require.Equal(t, want, Near[Sheep](x.a, &centre.Object, radius), "step %d", step)
		found += len(want)
	}
	require.Greater(t, found, 3000)
}

func TestNearWithoutAPositionOrRadius(t *testing.T) {
	x := newMeadow(t)
	a, b, far, lost, avatar := do.New[Sheep](), do.New[Sheep](), do.New[Sheep](), do.New[Sheep](), do.New[coretest.Avatar]()
	far.Pos.X = math.MaxFloat32
	for _, o := range []any{a, b, far, avatar} {
		require.NoError(t, x.a.Create(o, Place{At: coretest.StreetAt}))
	}
	require.Equal(t, []*Sheep{b}, Near[Sheep](x.a, &a.Object, 1e-300))
	require.Equal(t, []*Sheep{b, far}, Near[Sheep](x.a, &a.Object, math.MaxFloat64))
	require.Empty(t, Near[Sheep](x.a, &far.Object, 1))
	require.Empty(t, Near[Sheep](x.a, &a.Object, -1))
	require.Empty(t, Near[Sheep](x.a, &a.Object, math.NaN()))
	require.Empty(t, Near[Sheep](x.a, &lost.Object, 1))
	require.Empty(t, Near[Sheep](x.a, &avatar.Object, 1))
	require.Empty(t, Near[coretest.Avatar](x.a, &a.Object, 1))
}

func TestWhatIsBelowADeletedObjectIsGoneAtOnce(t *testing.T) {
	for _, own := range []bool{true, false} {
		x := newAITest(t)
		dungeon := x.made("Dungeon", Place{})
		inside := do.Location{Parent: dungeon.ID(), Zone: 1}
		rat, hero, stray := x.made("Rat", Place{At: inside}), x.made("Hero", Place{At: inside}), x.made("Stray", Place{At: inside})
		flea := x.made("Flea", Place{At: do.Location{Parent: rat.ID(), Zone: 1}})
		if own {
			require.NoError(t, dungeon.Delete())
			x.accept(x.one())
		} else {
			x.deleted(dungeon.ID())
		}
		require.Empty(t, FindAll[coretest.AvatarAI](x.a))
		require.ErrorIs(t, flea.Say.Send("hop"), repository.ErrNoObject)

		x.deleted(rat.ID())
		x.deleted(flea.ID())
		x.step(&wire.ChangingLocation{DO: hero.ID(), New: coretest.StreetAt, Version: do.Version{Inc: 1, N: 2}})
		require.Equal(t, []*coretest.AvatarAI{hero}, FindAll[coretest.AvatarAI](x.a), "it had left in time")
		x.pass(1)
		require.NotNil(t, x.a.Find(stray.ID()), "its State has not deleted it")
	}
}

// The cost of both must not depend on the size of the herd.
func BenchmarkInAndNear(b *testing.B) {
	for _, side := range []int{30, 300} {
		x := newMeadow(b)
		var centre *Sheep
		for i := range side * side {
			s := do.New[Sheep]()
			s.Pos = coretest.Ground{X: float32(i % side), Y: float32(i / side)}
			at := coretest.StreetAt
			if i < 12 {
				at.Zone = 1
			}
			require.NoError(b, x.a.Create(s, Place{At: at}))
			if i == 15*side+15 {
				centre = s
			}
		}
		require.Len(b, Near[Sheep](x.a, &centre.Object, 2), 12)
		b.Run(fmt.Sprint("Near/12 of ", side*side), func(b *testing.B) {
			for b.Loop() {
				Near[Sheep](x.a, &centre.Object, 2)
			}
		})
		b.Run(fmt.Sprint("In/12 of ", side*side), func(b *testing.B) {
			for b.Loop() {
				In[Sheep](x.a, coretest.Street, []do.Zone{1})
			}
		})
	}
}
