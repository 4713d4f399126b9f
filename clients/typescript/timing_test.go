package typescript

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// An arrow flies at 1 a millisecond, and its object comes a round trip of 100 ms after the launch. The input has the
// names of the class's other fields. The result is where the arrow is drawn at an age of 600 ms.
const arrowFlight = `
let now = 1e4, tell
performance.now = () => now
const Pos = { name: 'Pos', position: true, type: { of: { X: { is: 'float64' } } } }
const named = new Map([['Pos', Pos], ...input.map(name => [name, {}])])
const kind = { name: 'Arrow', is: ['Arrow'], fields: [Pos], named }
const me = { id: 'me', parent: 'land', here: true, owned: true, Body: { Input: 0 } }
const world = {
  roundTrip: 100,
  knowsIntervals: true,
  clock: { time: local => local },
  observe: observer => (tell = observer),
  kindOf: () => kind,
  fieldsOf: () => [{ name: 'Stick', input: 30 }, { name: 'Body', predicted: true }],
}

const timeline = otpd.timelineOf(world)
timeline.advance()
otpd.predict(world, me, 'Body', body => body).launch('Arrow', age => ({ X: age, Y: 0 }))

const o = { parent: 'land', here: true, Origin: { By: 'me', Input: 0 } }
for (let age = 10; age <= 600; age += 10) {
  now += 10
  if (age >= 100 && age % 50 === 0) {
    o.Pos = { X: age - 100, Y: 0, At: new Date(now - 50) }
    tell({ o, kind, entered: true }, 'Pos')
  }
  timeline.advance()
}
return timeline.draw('Arrow', 'Pos')[0].position.X
`

func TestOnlyAnArrowWithRewindKeepsItsLead(t *testing.T) {
	var x float64
	inNode(t, Predict, arrowFlight, []string{"Origin", "Rewind"}, &x)
	require.InDelta(t, 600, x, 20)

	inNode(t, Predict, arrowFlight, []string{"Origin"}, &x)
	require.InDelta(t, 400, x, 20)
}
