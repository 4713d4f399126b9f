package typescript

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The conformance suite has the predictor with a real server, but without a clock of its own. This is its frame loop, at 60 frames and
// 30 inputs a second, with a server that answers a round trip of 100 ms later, and loses every tenth value.
const frameLoop = `
let now = 0
performance.now = () => now
const me = { type: 'Runner', here: true, owned: true, Body: { X: 0, Y: 0, Input: 0 } }
let server = me.Body, sets = 0, stalled = false, corrections = 0
const answers = []
const step = (b, stick) => ({ X: b.X + stick.X })
const world = {
  roundTrip: 100,
  fieldsOf: () => [{ name: 'Stick', input: 30 }, { name: 'Body', predicted: true }],
  round: (o, f, v) => structuredClone(v),
  set(o, { Stick }) {
    if (++sets % 10 === 0 || stalled) return
    for (const stick of Stick.Inputs.slice(server.Input + 1 - Stick.First)) server = { ...server, ...step(server, stick), Input: server.Input + 1 }
    answers.push([now + 100, server])
  },
}
const between = (a, b, f) => ({ ...b, X: a.X + (b.X - a.X) * f, Y: a.Y + (b.Y - a.Y) * f })
const p = otpd.predict(world, me, 'Body', step, { between, corrected: () => corrections++ })
const frames = (n, pressed = true) => Array.from({ length: n }, () => {
  const before = p.shown
  for (let n = p.due(); n > 0 && pressed; n--) p.input({ X: 1 })
  now += 1000 / 60
  while (answers[0]?.[0] <= now) me.Body = answers.shift()[1]
  return { Moved: p.shown.X - before.X, Y: p.shown.Y }
})
frames(31, false)
const Walk = frames(600), WalkCorrections = corrections
server = { ...server, Y: 6 }
const Push = frames(60)
stalled = true
frames(180)
const Ahead = p.value.X - me.Body.X
stalled = false
frames(180, false)
const result = { Walk, WalkCorrections, Push, Ahead, Corrections: corrections, Left: p.shown.X - me.Body.X }
stalled = true
frames(10)
me.owned = false
frames(10)
me.owned = true
stalled = false
const from = server.X
frames(120, false)
return { ...result, Stale: Math.abs(server.X - from) + Math.abs(p.value.X - from) }
`

func TestPredictorInAFrameLoop(t *testing.T) {
	var got struct {
		Walk, Push                   []struct{ Moved, Y float64 }
		WalkCorrections, Corrections int
		Ahead, Left, Stale           float64
	}
	inNode(t, Predict, frameLoop, nil, &got)
	require.Len(t, got.Walk, 600)
	var eased []float64
	for i, f := range append(got.Walk, got.Push...) {
		require.InDelta(t, 0.5, f.Moved, 1e-3, "frame %d: half a step, from the first one on", i)
		if f.Y > 0.01 && f.Y < 5.99 {
			eased = append(eased, f.Y)
		}
	}
	require.Zero(t, got.WalkCorrections)
	require.InDeltaSlice(t, []float64{1, 2, 3, 4, 5}, eased, 1e-3)
	require.Equal(t, 1, got.Corrections)
	require.EqualValues(t, 30, got.Ahead, "it stops after the inputs of a second")
	require.Zero(t, got.Left, "they are sent again without a new one")
	require.Zero(t, got.Stale, "inputs from before it lost the object are forgotten")
}

func TestSmootherTakesTheLastValueOfABurst(t *testing.T) {
	const burst = `
const s = new otpd.Smoother((a, b, f) => a + (b - a) * f)
for (const [at, x] of [[0, 0], [100, 1], [100, 2], [100, 3], [0, 9]]) s.add(at, x)
return [s.at(250), s.at(9000)]
`
	var got []float64
	inNode(t, Client, burst, nil, &got)
	require.Equal(t, []float64{1.5, 3}, got)
}
