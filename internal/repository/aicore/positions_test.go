package aicore

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// newCrab returns an AI with a crab in the middle cell of a meadow.
func newCrab(t *testing.T, edit ...func(*Config)) (*isleTest, *Meadow, *CrabAI) {
	x := newIsleTest(t, edit...)
	meadow := x.meadow()
	return x, meadow, x.crab("crab", zoneOf(meadow, 21))
}

func TestObjectFollowsThePositionThatAHandlerSets(t *testing.T) {
	x, meadow, crab := newCrab(t)
	to := func(px float32) func() error { return func() error { crab.Pos.X = px; return nil } }
	for _, c := range []struct {
		why  string
		do   func() error
		sent string
	}{
		{"within the hysteresis", to(6), "set crab Pos"},
		{"to the next cell", to(-7), "set crab Pos + move crab 20"},
		{"outside, to the nearest cell", to(100), "set crab Pos + move crab 22"},
		{"further out", to(200), "set crab Pos"},
		{"after a walk", func() error {
			crab.Pos.X = 0
			err := x.a.Walk(&crab.Object)
			crab.Pos.X = 10
			return err
		}, "set crab Pos + move crab 21 + set crab Pos + move crab 22"},
		{"the game's own move counts", func() error {
			crab.Pos.X = -10
			return crab.Move(zoneOf(meadow, 21))
		}, "set crab Pos + move crab 21"},
		{"and holds while the position does", func() error { crab.Mood++; return nil }, "set crab Mood"},
		{"a move takes the position along", func() error { return crab.Move(zoneOf(meadow, openSea)) }, "set crab Pos + move crab 5"},
		{"in a zone that is no cell", to(10), "set crab Pos"},
	} {
		done := x.change(crab, c.do)
		require.Equal(t, []string{c.sent}, x.settle(), c.why)
		require.NoError(t, *done, c.why)
	}
}

func TestPositionOnAGridMustBeFinite(t *testing.T) {
	x, _, crab := newCrab(t)
	lose := func() error { crab.Pos.Y = notANumber; return nil }
	var inAtomic error
	x.once(func(ctx context.Context) error {
		x.a.Find(crab.ID())
		inAtomic = Atomic(ctx, func(context.Context) error { return lose() })
		return nil
	})
	for _, err := range []error{
		inAtomic,
		*x.change(crab, lose),
		*x.change(crab, func() error { return errors.Join(lose(), x.a.Walk(&crab.Object)) }),
		*x.do(func(context.Context) error {
			other := do.New[CrabAI]()
			other.Pos.X = notANumber
			return x.a.Create(other, Place{At: crab.Location()})
		}),
	} {
		require.ErrorIs(t, err, repository.ErrOffGrid)
		require.ErrorContains(t, err, "a position must be finite")
	}
	x.sends()
	require.Zero(t, crab.Pos)
}

func TestObjectWithoutAPositionYetIsCreatedInTheNamedCellAndThenFollowsIt(t *testing.T) {
	x, meadow, _ := newCrab(t, inDevMode)
	create := func(z do.Zone) {
		x.do(func(context.Context) error { return x.a.Create(do.New[CrabAI](), Place{At: zoneOf(meadow, z)}) })
	}
	create(21)
	create(openSea)
	x.settles("create in 21", "create in 5")
	require.Empty(t, x.advice)
	create(22)
	x.settles("create in 22", "move new 21")
}

func TestWalkOutsideOfTheGridOnlyLeadsBack(t *testing.T) {
	x, meadow, _ := newCrab(t)
	crab := placed(x, "crab", zoneOf(meadow, 20), func(c *CrabAI) { c.Pos.X = 50 })
	walk := func(px float32) error { crab.Pos.X = px; return x.a.Walk(&crab.Object) }
	require.ErrorIs(t, walk(50), repository.ErrOffGrid)
	require.ErrorIs(t, walk(51), repository.ErrOffGrid)
	require.NoError(t, walk(40))
	x.settles("set crab Pos")
	require.EqualValues(t, 22, crab.Location().Zone)
	require.NoError(t, walk(10))
	require.NoError(t, walk(10))
	x.settles("set crab Pos")

	done := x.change(crab, func() error { crab.Pos.X = 50; return errors.Join(crab.Save(), walk(40)) })
	require.ErrorIs(t, *done, repository.ErrOffGrid, "the handler began inside")
	x.sends()
}

func TestWalkWithoutAGridIsSave(t *testing.T) {
	x, meadow, other := newCrab(t)
	for _, at := range []do.Location{zoneOf(meadow, openSea), zoneOf(other, 21), zoneOf(placed[Meadow](x, "bare", do.Location{}), 21)} {
		crab := x.crab("crab", at)
		crab.Pos.X = 500
		require.NoError(t, x.a.Walk(&crab.Object))
		x.settles("set crab Pos")
	}
}

func TestNearStaysInItsZoneBelowAParentThatIsNotHere(t *testing.T) {
	x := newIsleTest(t)
	crab := x.crab("crab", coretest.StreetAt)
	x.crab("beside", coretest.StreetAt)
	x.crab("beyond", do.Location{Parent: coretest.Street, Zone: 21})
	require.Equal(t, []string{"beside"}, namesOf(x, Near[CrabAI](x.a, &crab.Object, 100)))
}

func TestObjectFollowsItsPositionOnAGridOfAnotherProcess(t *testing.T) {
	x := newIsleTest(t)
	crab, doomed, near := x.crab("crab", coretest.StreetAt), x.crab("doomed", coretest.StreetAt), x.crab("near", coretest.StreetAt)
	x.change(crab, func() error { crab.Pos.X = 10; return nil })
	x.settles("set crab Pos", "GetAll street")
	asked := x.newest().(*wire.GetAll)
	x.change(doomed, func() error { doomed.Pos.X = 10; return nil })
	x.change(near, func() error { near.Pos.X = -9; return nil })
	x.settles("set doomed Pos", "set near Pos")
	require.NoError(t, doomed.Delete())
	x.sends("delete doomed")

	street := do.New[Meadow]()
	street.Ground = threeCells
	x.step(&wire.GetAllResp{Context: asked.Context, Entry: x.entryLike("street", street, do.Location{})})
	x.settles("move crab 22")

	x.change(crab, func() error { crab.Pos.X = 0; return nil })
	x.settles("set crab Pos + move crab 21")
	require.Empty(t, x.Errs)
}

// newerCluster returns an AI that knows gulls without their position, and no rocks at all, and the entries of one of each on a meadow.
func newerCluster(t *testing.T, game *do.Registry) (x *isleTest, gull, rock wire.Entry) {
	type Gull struct {
		do.Object
		Name string          `do:"required,broadcast"`
		Pos  coretest.Ground `do:"required,broadcast,position"`
	}
	type Rock struct {
		do.Object
		Pos coretest.Ground `do:"required,broadcast,position"`
	}
	cluster := do.NewRegistry()
	require.NoError(t, errors.Join(cluster.Class(Meadow{}), cluster.Class(Sheep{}), cluster.Class(Gull{}), cluster.Class(Rock{}), cluster.UberDOG(harborID, Harbor{}, true)))
	x = new(isleTest)
	x.join(t, game, cluster.Schema().Text())
	meadow := do.New[Meadow]()
	meadow.Ground = threeCells
	parent := x.entryLike("meadow", meadow, do.Location{})
	at := do.Location{Parent: parent.DO, Zone: 22}
	gull, rock = x.entryLike("gull", do.New[Gull](), at), x.entryLike("rock", do.New[Rock](), at)
	x.step(&wire.EnterAI{Entry: parent}, &wire.EnterAI{Entry: gull}, &wire.EnterAI{Entry: rock})
	return x, gull, rock
}

func TestOlderGameLeavesAloneWhatItDoesNotKnow(t *testing.T) {
	type Gull struct {
		do.Object
		Name string `do:"required,broadcast"`
	}
	game := do.NewRegistry()
	require.NoError(t, errors.Join(game.Class(Meadow{}), game.Class(Sheep{}), game.Class(Gull{})))
	x, e, rock := newerCluster(t, game)
	gull := x.a.Find(e.DO).(*Gull)
	sheep := placed(x, "sheep", e.Location, func(s *Sheep) { s.Pos.X = 10 })

	gull.Name = "Jo"
	require.NoError(t, x.a.Walk(&gull.Object))
	x.settles("set gull Name")
	require.Empty(t, Near[Sheep](x.a, &gull.Object, 100))
	require.Equal(t, []*Gull{gull}, Near[Gull](x.a, &sheep.Object, 100), "others know where it is")

	require.Nil(t, x.a.Find(rock.DO))
	require.Len(t, x.a.FindAll(func(any) bool { return true }), 3)
	require.Equal(t, []*Gull{gull}, In[Gull](x.a, e.Location.Parent, nil))
	_, err := x.a.UberDOG(harborID)
	require.ErrorIs(t, err, repository.ErrSchema)
	require.ErrorContains(t, err, "no Go type for class Harbor")
	require.Empty(t, x.Errs)
}

func TestProcessWithoutAGameKeepsValues(t *testing.T) {
	x, gull, _ := newerCluster(t, nil)
	require.Nil(t, x.a.Find(gull.DO))
	x.update(sailor, gull.DO, "Name", coretest.Encode(t, "Jo"))
	v, ok := x.a.ViewOf(gull.DO)
	require.True(t, ok)
	require.Equal(t, coretest.Encode(t, "Jo"), v.Fields[0].Value)
	_, ok = x.a.ViewOf(coretest.Street)
	require.False(t, ok)
	x.deleted(gull.DO)
	require.Equal(t, 2, x.a.Len())
	require.Empty(t, x.Errs)
}
