package main

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/otpdtest/steptest"
	"github.com/otpd/otpd/tiles"
	"github.com/otpd/otpd/uberdog/auth"
)

// The rules are tested on a small map, so that you can change the real one. A wall is between the player and a slime.
const testMap = `<map orientation="orthogonal" width="5" height="4" tilewidth="1" tileheight="1">
	<tileset firstgid="1" tilecount="1" tilewidth="1" tileheight="1"><image source="wall.png"/></tileset>
	<layer>
		<properties><property name="collides" value="true"/></properties>
		<data encoding="csv">
			0,0,1,0,0,
			0,0,1,0,0,
			0,0,1,0,0,
			0,0,0,0,0
		</data>
	</layer>
	<objectgroup>
		<object name="start" x="0" y="0"/> <object name="wood" x="1" y="0"/> <object name="slime" x="4" y="0"/>
	</objectgroup>
</map>`

// gap is the only way around the wall.
var gap = tiles.Tile{X: 2, Y: 3}

func newWorld(t *testing.T, mapText string) *otpdtest.World {
	g := &game{maps: fstest.MapFS{mapName: {Data: []byte(mapText)}, "wall.png": {}}}
	classes := do.NewRegistry()
	require.NoError(t, g.classes(classes))

	w := otpdtest.New(t, classes, otpdtest.FailOnAdviceOf("0.8.0"))
	w.Start("server", func(ctx context.Context) error { return g.server().Run(ctx, ai.Config{}) })
	return w
}

func join(t *testing.T, w *otpdtest.World, name string) (*client.Repository, *Avatar) {
	c := w.Client(name)
	door, err := client.UberDOG[auth.Auth](c, auth.ID())
	require.NoError(t, err)
	_, err = otpdtest.Call(c, &door.Guest, auth.Resumption{})
	require.NoError(t, err)

	me := client.FindAll[Avatar](c)[0]
	_, err = c.Follow(&me.Object, 0)
	require.NoError(t, err)
	w.Settle()
	return c, me
}

func walkRight(t *testing.T, w *otpdtest.World, c *client.Repository, me *Avatar, steps int) {
	stick, err := client.Predict(c, &me.Stick, func(b Body, _ Stick) Body { return b })
	require.NoError(t, err)

	for range steps {
		require.NoError(t, stick.Input(Stick{X: 1}))
		w.Advance(time.Second / 30)
	}
}

func TestTheRealMapLoads(t *testing.T) {
	_, err := loadMap(newGame().maps)
	require.NoError(t, err)
}

func TestPlayersStartApartAndNotInWalls(t *testing.T) {
	w := newWorld(t, testMap)
	_, first := join(t, w, "first")
	_, second := join(t, w, "second")

	require.NotEqual(t, first.Body.pos().Tile(), second.Body.pos().Tile())
	require.Less(t, second.Body.X, 2.0)
}

func TestAvatarPicksUpWoodAndStopsAtAWall(t *testing.T) {
	w := newWorld(t, testMap)
	c, me := join(t, w, "walker")

	walkRight(t, w, c, me, 30)
	require.InDelta(t, 2-halfWidth, me.Body.X, 0.02)
	require.EqualValues(t, 6, me.Wood)
}

func TestLogFollowsItsMarkerInAnUpdate(t *testing.T) {
	w := newWorld(t, testMap)
	c, _ := join(t, w, "watcher")

	moved := strings.Replace(testMap, `"wood" x="1" y="0"`, `"wood" x="1" y="2"`, 1)
	next := &game{maps: fstest.MapFS{mapName: {Data: []byte(moved)}, "wall.png": {}}}
	w.Kill("server")
	w.Start("next", func(ctx context.Context) error { return next.server().Run(ctx, ai.Config{}) })
	w.Advance(5 * time.Second)

	logs := client.FindAll[Log](c)
	require.Len(t, logs, 1)
	require.Equal(t, tiles.Tile{X: 1, Y: 2}, logs[0].Pos.Tile())
}

// TestPagePredictsTheSameStep fails if you change step on one side only. It is skipped until you have run npm install.
func TestPagePredictsTheSameStep(t *testing.T) {
	classes := do.NewRegistry()
	require.NoError(t, newGame().classes(classes))

	free := []tiles.Tile{{X: 0, Y: 0}, {X: 1, Y: 0}, {X: 2, Y: 0}, {X: 0, Y: 1}, {X: 2, Y: 1}, {X: 2, Y: 2}}
	walls := func(t tiles.Tile) bool { return !slices.Contains(free, t) }

	steptest.Compare(t, steptest.Rule[Body, Stick]{
		Classes: classes,
		Class:   "Avatar",
		Step:    func(b Body, in Stick) Body { return step(b, in, walls) },
		Input:   func(r *rand.Rand) Stick { return Stick{X: int8(r.IntN(3) - 1), Y: int8(r.IntN(3) - 1)} },
		Starts:  []Body{{X: 0.5, Y: 0.5}, {X: 1.5, Y: 1.5}}, // the second is in a wall, as under a new fence
		Data:    free,
	}, "web/rules.test.ts")
}

func TestSlimeFindsItsWayAroundAWall(t *testing.T) {
	w := newWorld(t, testMap)
	c, me := join(t, w, "prey")
	slime := client.FindAll[Slime](c)[0]

	var path []tiles.Tile
	for range 10 {
		w.Advance(hopTime)
		path = append(path, slime.Pos.Tile())
	}
	require.Contains(t, path, gap)
	require.Less(t, me.Health, int32(fullHealth))

	w.Advance(fullHealth * hopTime)
	require.Positive(t, me.Health, "the player starts again")
}

func TestSlimeFindsItsWayAroundAFence(t *testing.T) {
	w := newWorld(t, testMap)
	c, me := join(t, w, "prey")
	slime := client.FindAll[Slime](c)[0]

	fence := tiles.Tile{X: 1, Y: 2}
	_, err := otpdtest.Call(c, &me.Build, fence)
	require.NoError(t, err)

	var path []tiles.Tile
	for range 10 {
		w.Advance(hopTime)
		path = append(path, slime.Pos.Tile())
	}
	require.Subset(t, path, []tiles.Tile{{X: 0, Y: 3}, {X: 0, Y: 2}}, "it cuts no corner of the fence")
	require.Less(t, me.Health, int32(fullHealth))
}

func TestSlimeGoesHomeIfItCannotReachAnybody(t *testing.T) {
	w := newWorld(t, testMap)
	c, me := join(t, w, "builder")
	slime := client.FindAll[Slime](c)[0]
	home := slime.Pos

	w.Advance(2 * hopTime)
	require.NotEqual(t, home, slime.Pos)
	_, err := otpdtest.Call(c, &me.Build, gap)
	require.NoError(t, err)

	w.Advance(3 * hopTime)
	require.Equal(t, home, slime.Pos)
}

func TestFenceKeepsSlimesOutAndSurvivesACrash(t *testing.T) {
	w := newWorld(t, testMap)
	c, me := join(t, w, "builder")
	_, err := otpdtest.Call(c, &me.Build, tiles.Tile{X: 2})
	require.ErrorContains(t, err, "cannot build there")
	_, err = otpdtest.Call(c, &me.Build, tiles.Tile{X: 4})
	require.ErrorContains(t, err, "too far")
	_, err = otpdtest.Call(c, &me.Build, gap)
	require.NoError(t, err)
	require.EqualValues(t, 4, me.Wood)

	w.Kill("builder")
	w.Advance(time.Second)
	w.RestartDaemon()
	w.Advance(10 * time.Second)

	c, me = join(t, w, "visitor")
	w.Advance(11 * hopTime)
	require.Len(t, client.FindAll[Slime](c), 1)
	require.EqualValues(t, fullHealth, me.Health)

	fenced, err := otpdtest.Call(c, &me.Build, gap)
	require.NoError(t, err)
	require.False(t, fenced)
	require.EqualValues(t, 6, me.Wood)
}

// TestDeployment says what it takes to ship this code (go test -v), and fails if the server would have to stop for a
// migration.
func TestDeployment(t *testing.T) {
	classes := do.NewRegistry()
	require.NoError(t, newGame().classes(classes))
	otpdtest.CheckDeployment(t, "deployed.dc", classes, otpdtest.NeedsMigration)
}
