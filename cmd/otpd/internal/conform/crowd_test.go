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
//
// Its clock is the newest At that has arrived, and the game adds 50 ms to that in each tick. So time stands still while
// the game or the page is held up. If that makes the agent skip ticks, the frames of the next second do not count.
const crowdPage = `<!doctype html>
<link rel="icon" href="data:,">
<body style="margin: 0"><canvas width="1600" height="800"></canvas>
<script type="module">
import { connect, Smoother } from '/otpd.js'

const walkingSpeed = 3, jumpsFrom = 3, freezesBelow = 0.05
const frameTime = 50 / 3, latency = 30, skippedFrom = 150, settling = 1000
const between = (a, b, f) => ({ X: a.X + (b.X - a.X) * f, Y: a.Y + (b.Y - a.Y) * f })
const pen = document.querySelector('canvas').getContext('2d')
const tracks = new Map(), dots = []
const seen = { Frames: 0, Wrong: 0, Uneven: [0, 0] }
let clock = 0, countsFrom = Infinity

function frame(now) {
  const counts = now > countsFrom
  seen.Frames += counts

  for (const pair of tracks.values()) {
    for (const [i, track] of pair.entries()) {
      const from = track.place, to = track.place = track.smoother.at(now + latency)
      if (!counts || !from) continue

      const speed = 1000 * Math.hypot(to.X - from.X, to.Y - from.Y) / frameTime / walkingSpeed
      const uneven = speed > jumpsFrom || speed < freezesBelow
      seen.Uneven[i] += uneven
      dots.push([400 + 800 * i + 9 * to.X, 400 + 9 * to.Y, uneven])
    }
  }
}

function advance(to) {
  if (!clock) [clock, countsFrom] = [to, to + 3000] // the smoothers find their rates
  if (to - clock > skippedFrom) countsFrom = Math.max(countsFrom, to + settling)
  for (; clock < to - 1; clock += frameTime) frame(clock)
}

window.join = async (url, version, carrier) => {
  window.world = await connect(url, null, { version, carrier, login: w => w.Gate.Login('ann') })
  world.on('Walker', {
    enter(w) {
      tracks.set(w, [true, false].map(adaptive => ({ smoother: new Smoother(between, 200, { adaptive }) })))
    },
    Body(w, body) {
      const angle = body.At / 2000 + w.Float64
      const x = w.Item.At.X + 6 * Math.cos(angle), y = w.Item.At.Y + 6 * Math.sin(angle)
      if (Math.hypot(body.X - x, body.Y - y) > 0.02) seen.Wrong++

      advance(+body.At)
      for (const track of tracks.get(w)) track.smoother.add(+body.At, body)
    },
  })
  await world.follow(await world.own('Avatar'))
}

window.seen = () => ({
  ...seen, Walkers: tracks.size, Distant: [...tracks.values()].filter(([track]) => track.smoother.lag > 0).length,
})

window.paint = () => dots.forEach(([x, y, bad]) => {
  pen.fillStyle = bad ? 'red' : 'black'
  pen.fillRect(x, y, bad ? 3 : 1, bad ? 3 : 1)
})
</script>`

// crowdSide is the number of walkers along each side of the crowd.
const crowdSide = 12

// crowdFrames is how many frames are counted, at 60 a second.
const crowdFrames = 600

// crowdView is what the page has seen.
type crowdView struct {
	Walkers, Distant, Wrong, Frames int
	Uneven                          [2]int // jumps and freezes, of the adaptive smoothers and of the fixed ones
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
	start, ticks := time.Now(), map[*game.Walker]time.Duration{}
	step := func(_ context.Context, w *game.Walker, _ time.Duration) error {
		ticks[w]++
		now := start.Add(ticks[w] * 50 * time.Millisecond)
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

// With 5 % loss, a walker jumps or freezes in at most one frame of a thousand, and far less often than with a fixed
// delay. With OTPD_SCREENSHOTS the tracks are saved in that folder.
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
			page.Until("window.seen")

			link := startCrowd(t).relays[0]
			link.Change(func(p *relay.Path) { *p = relay.Lossy(p.To, 60*time.Millisecond, 0.05) })
			page.Eval(fmt.Sprintf("join('http://%s', %q, %q)", link.Addr(), gameVersion, carrier), nil)
			page.Until(fmt.Sprintf("seen().Frames >= %d", crowdFrames))

			var seen crowdView
			page.Eval("seen()", &seen)
			t.Logf("%+v", seen)

			if dir := os.Getenv("OTPD_SCREENSHOTS"); dir != "" {
				page.Emulate(1600, 800, nil)
				page.Eval("paint()", nil)
				require.NoError(t, os.WriteFile(filepath.Join(dir, "crowd-"+carrier+".png"), page.Screenshot(), 0o666))
			}

			require.Equal(t, crowdSide*crowdSide, seen.Walkers)
			require.Greater(t, seen.Distant, seen.Walkers/4)
			require.Zero(t, seen.Wrong, "positions beside their circles")
			require.LessOrEqual(t, float64(seen.Uneven[0])/float64(seen.Frames*seen.Walkers), 0.001)
			if carrier == "webtransport" { // by WebSocket no value is lost
				require.Greater(t, seen.Uneven[1], 5*seen.Uneven[0])
			}
		})
	}
}
