package conform

import (
	"context"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/cmd/otpd/internal/conform/game"
	"github.com/otpd/otpd/internal/rig/relay"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/test/browser"
)

// crowdPage draws each walker twice: on the left as a game does, and on the right with a fixed delay. A dot is a frame,
// and a red one a jump or a freeze.
const crowdPage = `<!doctype html>
<link rel="icon" href="data:,">
<body style="margin: 0"><canvas width="1600" height="800"></canvas>
<script type="module">
import { connect, Smoother } from '/otpd.js'

const walkingSpeed = 3, jumpsFrom = 3, freezesBelow = 0.05
const between = (a, b, f) => ({ X: a.X + (b.X - a.X) * f, Y: a.Y + (b.Y - a.Y) * f })
const pen = document.querySelector('canvas').getContext('2d')
const tracks = new Map()
let wrong = 0

window.join = async (url, version, carrier) => {
  window.world = await connect(url, null, { version, carrier, login: w => w.Gate.Login('ann') })
  world.on('Walker', {
    enter(w) {
      tracks.set(w, [true, false].map(adaptive => ({ smoother: new Smoother(between, 200, { adaptive }) })))
    },
    Body(w, body) {
      const angle = body.At / 2000 + w.Float64
      const x = w.Item.At.X + 6 * Math.cos(angle), y = w.Item.At.Y + 6 * Math.sin(angle)
      if (Math.hypot(body.X - x, body.Y - y) > 0.02) wrong++
      for (const track of tracks.get(w)) track.smoother.add(+body.At, body)
    },
  })
  await world.follow(await world.own('Avatar'))
}

window.watch = async ms => {
  const sides = [0, 1].map(() => ({ Jumps: 0, Freezes: 0, Slowest: 1, Fastest: 1 }))
  const dots = []

  for (const end = world.now() + ms; world.now() < end;) {
    await new Promise(frame => setTimeout(frame, 16))
    const now = world.now()

    for (const pair of tracks.values()) {
      for (const [i, track] of pair.entries()) {
        const from = track.place, to = track.smoother.at(now), side = sides[i]
        const metres = from ? Math.hypot(to.X - from.X, to.Y - from.Y) : 0
        const speed = metres && 1000 * metres / (now - track.now) / walkingSpeed
        Object.assign(track, { place: to, now })

        side.Jumps += speed > jumpsFrom
        side.Freezes += speed < freezesBelow
        side.Slowest = Math.min(side.Slowest, speed)
        side.Fastest = Math.max(side.Fastest, speed)
        if (to) dots.push([400 + 800 * i + 9 * to.X, 400 + 9 * to.Y, speed > jumpsFrom || speed < freezesBelow])
      }
    }
  }

  window.paint = () => dots.forEach(([x, y, bad]) => {
    pen.fillStyle = bad ? 'red' : 'black'
    pen.fillRect(x, y, bad ? 3 : 1, bad ? 3 : 1)
  })
  const Distant = [...tracks.values()].filter(([track]) => track.smoother.lag > 0).length
  return { Walkers: tracks.size, Distant, Wrong: wrong, Following: sides[0], Fixed: sides[1] }
}
</script>`

// crowdSide is the number of walkers along each side of the crowd.
const crowdSide = 12

// smoothStretches is how many stretches of two seconds must follow each other without a jump or a freeze.
const smoothStretches = 3

// crowdView is what the page has seen for some seconds. Speeds are multiples of the true one.
type crowdView struct {
	Walkers, Distant, Wrong int
	Following, Fixed        struct {
		Jumps, Freezes   int
		Slowest, Fastest float32
	}
}

// startCrowd starts a world whose walkers go round in circles of 6 m, at 3 m/s, through cells of all three rates.
func startCrowd(t *testing.T) *world {
	p := &play{driver: &Driver{suite: listen(t), can: make(chan []string, 1)}}
	p.driver.can <- nil
	p.world.timeout = patience

	text := `# A crowd.
game create plaza Plaza world/9 Ground={"Start": 0, "Cols": 9, "Rows": 9, "Cell": 10, "Radius": 4, "Hysteresis": 1}
game set plaza Detail={"Rate": 20, "Half": 2, "Quarter": 3}
game move me plaza/40 Pos={"X": 0, "Y": 0}
`
	for i := range crowdSide * crowdSide {
		const create = `game create w%d Walker plaza/40 Float64=%[1]d Item={"Name":"","Count":0,"At":{"X":%d,"Y":%d}}`
		text += fmt.Sprintf(create+"\n", i, i%crowdSide*6-33, i/crowdSide*6-33)
	}
	sc, err := parseScenario("crowd", text)
	require.NoError(t, err)

	require.NoError(t, p.begin(t.Context(), sc))
	t.Cleanup(func() { assert.NoError(t, p.world.close()) })
	for _, st := range sc.steps {
		require.NoError(t, p.step(t.Context(), st))
	}

	repo := p.world.repo
	step := func(_ context.Context, w *game.Walker, _ time.Duration) error {
		now := repo.Now()
		sin, cos := math.Sincos(float64(now.UnixMilli())/2000 + w.Float64)
		w.Body = game.Body{X: float64(w.Item.At.X) + 6*cos, Y: float64(w.Item.At.Y) + 6*sin, At: now}
		return repo.Walk(&w.Object)
	}
	require.NoError(t, repo.DoWait(t.Context(), func(context.Context) error {
		ai.TickEach(repo, 50*time.Millisecond, step)
		return nil
	}))
	return &p.world
}

// With 5 % loss nobody jumps or freezes, in a time in which smoothers with a fixed delay do. A busy machine stalls the
// server or the page, so there are several attempts. With OTPD_SCREENSHOTS the tracks are saved in that folder.
func TestCrowdInChromium(t *testing.T) {
	tier.Integration(t)

	mux := http.NewServeMux()
	mux.Handle("/", http.FileServer(http.Dir(dist)))
	mux.HandleFunc("/{$}", func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, crowdPage) })
	pages := httptest.NewServer(mux)
	t.Cleanup(pages.Close)

	for _, carrier := range []string{"webtransport", "websocket"} {
		t.Run(carrier, func(t *testing.T) {
			page := browser.Start(t).Open(pages.URL)
			page.Until("window.watch")

			link := startCrowd(t).relays[0]
			link.Change(func(p *relay.Path) { *p = relay.Lossy(p.To, 60*time.Millisecond, 0.05) })
			page.Eval(fmt.Sprintf("join('http://%s', %q, %q)", link.Addr(), gameVersion, carrier), nil)
			page.Eval("watch(2000)", nil) // the smoothers find their rates

			var seen crowdView
			smooth := 0 // stretches in a row
			for attempt := 0; attempt < 100 && smooth < smoothStretches; attempt++ {
				page.Eval("watch(2000)", &seen)
				t.Logf("%+v", seen)

				switch {
				case seen.Following.Jumps+seen.Following.Freezes > 0:
					smooth = 0
				case seen.Fixed.Freezes > 0 || carrier == "websocket": // there no value is lost
					smooth++
				}
			}

			if dir := os.Getenv("OTPD_SCREENSHOTS"); dir != "" {
				page.Emulate(1600, 800, nil)
				page.Eval("paint()", nil)
				require.NoError(t, os.WriteFile(filepath.Join(dir, "crowd-"+carrier+".png"), page.Screenshot(), 0o666))
			}

			require.Equal(t, crowdSide*crowdSide, seen.Walkers)
			require.Greater(t, seen.Distant, seen.Walkers/4)
			require.Zero(t, seen.Wrong, "positions beside their circles")
			require.Equal(t, smoothStretches, smooth)
		})
	}
}
