package main

import (
	"context"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/relay"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/test/browser"
	"github.com/otpd/otpd/server"
)

var screenshots = flag.String("screenshots", "", "write pictures of the game to this folder")

// The player's fighter stands at -stand on the X axis, and the other one at +stand.
const stand = 10

// probe adds helpers to the page. film records the next arrow: its X in each frame, and a strip that has
// the middle of a frame for about every 80 ms.
const probe = `
	window.canvas = document.querySelector('canvas')
	window.drawn = own => timeline.draw('Fighter', 'Body').find(f => f.object.owned === own)
	window.tap = code => ['keydown', 'keyup'].forEach(type => dispatchEvent(new KeyboardEvent(type, { code })))

	window.point = (type, x) => {
		const { left, top, width } = canvas.getBoundingClientRect()
		const at = { clientX: left + width * (x + 16) / 32, clientY: top + width / 2 }
		canvas.dispatchEvent(new PointerEvent(type, { ...at, bubbles: true }))
	}

	window.film = async () => {
		window.path = null
		window.strip = Object.assign(document.createElement('canvas'), { width: 800, height: 20 * 48 })
		const pen = strip.getContext('2d'), seen = []

		for (let row = 0, start, end = performance.now() + 10000; performance.now() < end;) {
			const now = await new Promise(requestAnimationFrame)
			for (const { position } of timeline.draw('Arrow', 'Pos')) {
				seen.push(position.X)
				start ??= now
				end = now + 500
			}
			if (now - start >= row * 80) {
				pen.drawImage(canvas, 0, 370, 800, 46, 0, row * 48, 800, 46)
				pen.fillText(Math.round(now - start) + ' ms', 24, row++ * 48 + 32)
			}
		}
		window.path = seen
	}, 0`

// match is a player in Chromium, and another who stands idle in a tab behind.
type match struct {
	*browser.Page
	game
	t *testing.T
}

func newMatch(t *testing.T, link func(to string) relay.Path) *match {
	b, m := browser.Start(t), &match{t: t}
	s, err := server.Start(t.Context(), m.program(),
		"--listen=127.0.0.1:0", "--admin=127.0.0.1:0", "--bus=127.0.0.1:0", "--data="+t.TempDir(), "--log-level=warn")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Stop()) })

	port, err := relay.Listen(netip.MustParseAddr("127.0.0.1"), 0)
	require.NoError(t, err)
	t.Cleanup(relay.New(port, link(s.Addr())).Close)

	b.Open("http://" + s.Addr() + "/?player=2").Until(`window.timeline`)
	m.Page = b.Open("http://" + port.Addr())
	m.Emulate(840, 930, nil)
	m.Until(`window.timeline?.draw('Fighter', 'Body').length === 2`)
	m.Eval(probe, nil)
	return m
}

// badLink has a round trip of 100 ms and 5 % loss. Each UDP packet takes from 35 to 65 ms.
func badLink(to string) relay.Path {
	path := relay.Lossy(to, 100*time.Millisecond, 0.05)
	path.Divert = func(_ relay.Fault, _ bool, _ []byte, send func()) bool {
		if !path.Lose() {
			time.AfterFunc(35*time.Millisecond+rand.N(30*time.Millisecond), send)
		}
		return true
	}
	return path
}

// change changes the player's fighter or the other one on the server.
func (m *match) change(own bool, fn func(*FighterAI) error) {
	var id do.ID
	m.Eval(fmt.Sprintf(`drawn(%t).object.id`, own), &id)
	require.NoError(m.t, m.repo.DoWait(m.t.Context(), func(context.Context) error {
		return fn(ai.Find[FighterAI](m.repo, id))
	}))
}

// put teleports a fighter, and waits until it is drawn there.
func (m *match) put(own bool, at Spot) {
	m.change(own, func(f *FighterAI) error {
		f.Body.X, f.Body.Y = at.X, at.Y
		return m.repo.Teleport(&f.Object)
	})
	m.Until(fmt.Sprintf(`(p => p.X === %g && p.Y === %g && !p.Reload)(drawn(%t).position)`, at.X, at.Y, own))
}

// lineUp puts the fighters face to face, and aims.
func (m *match) lineUp() {
	m.put(true, Spot{X: -stand})
	m.put(false, Spot{X: stand})
	m.Eval(fmt.Sprintf(`point('pointermove', %d)`, stand), nil)
}

// act does something once the fighter has reloaded, and waits for its result.
func (m *match) act(action, result string) {
	m.t.Helper()

	// The result of the last action can arrive before the page has drawn the step that began the reload.
	for end, ready := time.Now().Add(time.Minute), false; !ready; time.Sleep(10 * time.Millisecond) {
		require.True(m.t, time.Now().Before(end), "the fighter does not reload")
		m.change(true, func(f *FighterAI) error {
			ready = f.Body.Reload == 0
			return nil
		})
	}

	m.Until(`!drawn(true).position.Reload`)
	m.Eval(action, nil)
	m.Until(result)
}

func (m *match) save(name string, png []byte) {
	if *screenshots != "" {
		require.NoError(m.t, os.WriteFile(filepath.Join(*screenshots, name+".png"), png, 0o644))
	}
}

// moor stops the ferry at x, so that it waits however slow the browser is. It returns once the page has drawn a later
// moment than that of the ferry's leap. A page counts whole milliseconds, so the first frame that shows the ferry there
// can be a fraction of one before the leap has ended for the server.
func (m *match) moor(x float64) {
	require.NoError(m.t, m.repo.DoWait(m.t.Context(), func(context.Context) error {
		ferry := ai.Find[Ferry](m.repo, deck.Parent)
		ferry.Pos.X, ferry.Speed = x, 0
		return nil
	}))

	moored := time.Now().Add(time.Millisecond).UnixMilli()
	m.Until(fmt.Sprintf(`timeline.now > %d && timeline.draw('Ferry', 'Pos')[0].position.X === %g`, moored, x))
}

// useEverything tries each control.
func (m *match) useEverything() {
	m.lineUp()
	m.act(`point('pointerdown', 10), point('pointerup', 10)`, `drawn(false).object.Wounds === 1`)
	m.act(`tap('Space')`, `drawn(false).object.Wounds === 2 && drawn(false).position.X > 11.9`)
	m.act(`tap('KeyQ')`, `drawn(true).position.X > -4.1`)
	m.act(`tap('KeyS')`, `drawn(true).object.Body.Y > 0.1`)

	m.put(true, Spot{Y: ferryLane})
	m.moor(1)
	m.act(`tap('KeyE')`, `drawn(true).parent === world.all('Ferry')[0].id && drawn(true).position.X === -1`)
	m.save("arena", m.Screenshot())
	m.act(`tap('KeyE')`, `drawn(true).parent === drawn(false).parent && drawn(true).position.X === 0`)
}

// film shoots until the page has drawn a whole flight. That can take several arrows: a busy machine drops frames, and
// an arrow whose entry has to be resent appears some way from the bow.
func (m *match) film(name string, bow float64, shoot func()) {
	for range 20 {
		m.lineUp()
		m.Eval(`void film()`, nil)
		shoot()
		m.Until(`path`)

		var path []float64
		m.Eval(`path`, &path)
		m.t.Logf("%s: %.1f", name, path)
		if isFlight(path, bow, -bow) {
			var strip []byte
			m.Eval(`strip.toDataURL().split(',')[1]`, &strip)
			m.save(name, strip)
			return
		}
	}
	m.t.Fatalf("%s: none was drawn from the bow to the target", name)
}

// isFlight reports whether a path leads from the bow to the target, without a leap or a step back.
func isFlight(path []float64, bow, target float64) bool {
	if len(path) == 0 || math.Abs(path[0]-bow) > 1 || math.Abs(path[len(path)-1]-target) > bodyRadius+1 {
		return false
	}

	for i, x := range path[1:] {
		if share := (x - path[i]) / (target - bow); share < 0 || share > 0.25 {
			return false
		}
	}
	return true
}

func TestAPlayerInABrowser(t *testing.T) {
	m := newMatch(t, func(to string) relay.Path { return relay.Path{To: to} })
	m.useEverything()
	require.Empty(t, m.Said())
}

func TestArrowsFlyFromTheBowToTheTargetOnABadLink(t *testing.T) {
	tier.Long(t)
	m := newMatch(t, badLink)
	m.useEverything()

	m.film("own-arrow", -stand, func() { m.Eval(`tap('Space')`, nil) })
	m.film("incoming-arrow", stand, func() {
		m.change(false, func(f *FighterAI) error { return f.loose(Stick{Aim: math.Pi, Seen: m.repo.Now()}) })
	})

	var link struct {
		Carrier          string
		RoundTrip, Delay float64
	}
	m.Eval(`({ carrier: world.carrier, roundTrip: world.roundTrip, delay: timeline.delay })`, &link)
	t.Logf("%+v", link)
	require.Greater(t, link.RoundTrip, 60.0, "the page has bypassed the relay")
}
