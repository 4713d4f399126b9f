package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/relay"
)

// slowPage counts the datagrams that the page hands to the browser. play gives three inputs in each of some frames,
// which take 100 ms, and returns how many it has given.
const slowPage = `(async () => {
	const { predict } = await import('./otpd-predict.js')
	const me = drawn(true).object, p = predict(world, me, 'Body', body => body)

	const { prototype } = WritableStreamDefaultWriter, { write } = prototype, setLatest = 111
	window.written = 0
	prototype.write = function (b) {
		if (b[1] !== setLatest || !window.counting) return write.call(this, b)
		written++
		return write.call(this, b).then(() => window.held)
	}

	const { port1, port2 } = new MessageChannel()
	const nextFrame = () => new Promise(done => { port1.onmessage = done; port2.postMessage(0) })
	let last = me.Body.Input
	window.play = async frames => {
		const first = last
		for (let i = 0; i < frames; i++) {
			const end = performance.now() + 100
			for (let n = 0; n < 3 && last - me.Body.Input < 30; n++, last++) p.input({ X: 0, Y: 0, Act: 0, Aim: 0 })
			while (performance.now() < end);
			await nextFrame()
		}
		return last - first
	}
	window.counting = true
})()`

// This counts frames and datagrams, and not time, so a busy machine changes nothing.
func TestSlowPageQueuesNoInputs(t *testing.T) {
	m := newMatch(t, func(to string) relay.Path { return relay.Path{To: to} })
	m.Until(`world.carrier === 'webtransport'`)
	m.Eval(slowPage, nil)

	var given, written int
	m.Eval(`play(40)`, &given)
	m.Eval(`written`, &written)
	require.Greater(t, given, 30)
	require.GreaterOrEqual(t, written, given*9/10, "the browser takes more than one in a frame")

	// If it takes none for a while, only the newest one follows.
	m.Eval(`(async () => {
		const { promise, resolve } = Promise.withResolvers()
		window.held = promise
		await play(5)
		await new Promise(done => setTimeout(done, 1000))

		written = 0
		resolve()
		await new Promise(done => setTimeout(done, 100))
	})()`, nil)
	m.Eval(`written`, &written)
	require.LessOrEqual(t, written, 1)
}
