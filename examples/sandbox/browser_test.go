package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/internal/test/browser"
	"github.com/otpd/otpd/server"
)

var screenshots = flag.String("screenshots", "", "write pictures of the game to this folder")

func TestAPlayerInABrowser(t *testing.T) {
	b, g := browser.Start(t), &game{land: surface}
	s, err := server.Start(t.Context(), program(g, &game{land: cave}), "--listen=127.0.0.1:0", "--admin=127.0.0.1:0", "--bus=127.0.0.1:0", "--data="+t.TempDir(), "--log-level=warn")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Stop()) })
	p := b.Open("http://" + s.Addr())
	p.Emulate(1190, 700, nil)
	p.Until(`window.game?.me && game.here('Thing').length > 50`)

	hold := func(key, until string) {
		t.Helper()
		p.Key(key, true)
		p.Until(until)
		p.Key(key, false)
		p.Until(`!game.walking && game.shown.X === game.me.Body.X && game.shown.Y === game.me.Body.Y`) // the server has made the last step
	}
	// once waits until the page takes another action, does one, and waits for its result.
	once := func(action func(), result string) {
		t.Helper()
		p.Until(`game.ready()`)
		action()
		p.Until(result)
	}
	use := func(result string) {
		t.Helper()
		once(func() { p.Key("KeyE", true); p.Key("KeyE", false) }, result)
	}
	build := func(kind string, dx, dy float64) {
		t.Helper()
		p.Eval(fmt.Sprintf(`document.querySelector('nav [name=%s]').click()`, kind), nil)
		var n int
		count := fmt.Sprintf(`game.here('Thing').filter(t => t.Kind === %q).length`, kind)
		p.Eval(count, &n)
		once(func() { p.ClickAt(595+35*dx, 350+35*dy) }, fmt.Sprint(count, " > ", n))
	}
	put := func(at Spot, goods Goods) {
		t.Helper()
		require.NoError(t, g.repo.DoWait(t.Context(), func(context.Context) error {
			me := ai.FindAll[PlayerAI](g.repo)[0]
			me.Body.X, me.Body.Y = at.X, at.Y
			return add(me.Bag, goods, 1)
		}))
		p.Until(fmt.Sprintf(`game.shown.X === %g && game.shown.Y === %g`, at.X, at.Y))
	}
	picture := func(name string) {
		if *screenshots != "" {
			require.NoError(t, os.WriteFile(filepath.Join(*screenshots, name+".png"), p.Screenshot(), 0o644))
		}
	}

	var tree Spot
	p.Eval(`game.here('Thing').filter(t => t.Kind === 'tree').map(t => t.Pos).sort((a, b) => Math.hypot(a.X, a.Y) - Math.hypot(b.X, b.Y))[0]`, &tree)
	put(Spot{tree.X + 1, tree.Y}, nil)
	hold("Space", `game.me.Bag.wood`)
	p.Shows("#goals .done", "Fell a tree")

	put(Spot{}, Goods{"wood": 30, "seeds": 2, "stone": 2, "gems": 1})
	for x := range 3 {
		build("wall", float64(x-1), -1)
	}
	build("crop", -1, 1)
	build("lamp", 1, 1)
	once(func() { p.ClickAt(595, 350+35*2) }, `document.querySelector('#notice').textContent.startsWith('You need more')`)
	p.Eval(`game.corrections = 0`, nil)
	hold("KeyW", `game.me.Body.Y < 0`)
	hold("KeyA", `game.me.Body.X < -0.5`)
	p.Until(`game.corrections === 0 && game.me.Body.Y > -1`)
	picture("home")

	put(shore, nil)
	build("chest", -1, 0)
	use(`!game.me.Bag.wood`)
	p.Until(`game.here('Thing').some(t => t.Stock.wood)`)
	put(Spot{}, nil)
	p.Until(`game.here('Thing').some(t => t.Kind === 'chest' && !t.Stock.wood)`)
	put(shore, nil)
	use(`game.me.Bag.wood`)
	build("boat", 1, 0)
	put(Spot{shore.X + 0.25, 0}, nil)
	use(`world.all('Boat').some(b => game.cargo(b).length)`)
	p.Key("Digit1", true)
	hold("KeyD", fmt.Sprintf(`game.me.Body.Sailing && game.me.Body.X > %g`, shore.X+3))
	picture("surface")

	put(Spot{-3, -3}, nil)
	use(`game.here('Thing').some(t => t.Kind === 'crystal')`)
	p.Eval(`(window.game = null, location.reload())`, nil)
	p.Shows("#where", "In the cave")
	picture("cave")
	use(`game.here('Thing').some(t => t.Kind === 'wall')`)

	var den Spot
	p.Until(`game.here('Wolf').length`)
	p.Eval(`game.here('Wolf')[0].Pos`, &den)
	put(Spot{den.X + 0.75, den.Y}, nil)
	p.Until(`game.me.HP < 100`)
	picture("wolf")
	require.Empty(t, p.Said())
}
