package typescript

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// arrival is a frame as it reaches the client.
type arrival struct {
	Frame    []byte
	Datagram bool
}

// outcome is what the client has made of some arrivals.
type outcome struct {
	Heard  []int64 // the values of the object with the alias 1
	Beats  []int   // the counts of its heartbeats
	Closed string
}

// byWebTransport lets each list of frames arrive in a session of its own, after the welcome and an object.
func byWebTransport(t *testing.T, sessions ...[]arrival) (got []outcome) {
	t.Helper()
	_, schema := described(t, "dclass A {\n  int32 X ram broadcast; //! latest\n};\n")
	start := wire.AppendFrame(nil, &wire.ClientWelcome{Session: do.WellKnown(9), Partitions: 1})
	start = wire.AppendFrame(start, &wire.ClientEnter{
		Alias: 1, DO: do.WellKnown(1), Version: do.Version{Inc: 1}, Fields: fields.EmptyMap(),
	})

	inNode(t, Client, `
let stream, datagrams, outcome
const bytes = text => new Uint8Array(Buffer.from(text, 'base64'))
const write = b => {
  if (b[1] === 1) stream.enqueue(bytes(input.start))
  if (b[1] === 5) outcome.Beats.push(b[2])
}
globalThis.fetch = async url => Response.json(String(url).endsWith('agents') ? [] : { addr: '127.0.0.1:1' })
globalThis.WebTransport = class {
  ready = Promise.resolve()
  closed = new Promise(() => {})
  datagrams = { readable: new ReadableStream({ start: c => { datagrams = c } }), writable: new WritableStream() }
  createBidirectionalStream() {
    return { readable: new ReadableStream({ start: c => { stream = c } }), writable: new WritableStream({ write }) }
  }
  close() {}
}

const all = []
for (const arrivals of input.sessions) {
  outcome = { Heard: [], Beats: [] }
  const world = await otpd.connect('http://127.0.0.1:1', input.schema, { carrier: 'webtransport' })
  world.on('A', { X: (_, x) => outcome.Heard.push(x) })
  for (const { Frame, Datagram } of arrivals) {
    const by = Datagram ? datagrams : stream
    by.enqueue(bytes(Frame))
    await new Promise(setImmediate)
  }
  world.close()
  all.push({ ...outcome, Closed: (await world.closed).message })
}
setTimeout(() => process.stdout.write("", () => process.exit())) // a closed WebTransport lingers for seconds
return all`, map[string]any{"schema": schema, "start": start, "sessions": sessions}, &got)
	return got
}

// Datagrams refer to bases that are still to come, to the two that the client has, and to those that it has dropped.
func TestSmallValuesAgreeWithGo(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	var arrivals []arrival
	var decoder wire.SmallDecoder
	var want []int64
	var newest uint16

	for number := uint64(10); number < 300; {
		datagram := rng.IntN(3) > 0
		frame := wire.ClientSmall{Number: number + 1 - rng.Uint64N(5)}
		if !datagram {
			number++
			frame.Number = number
		}

		record := wire.SmallRecord{Alias: 1 + rng.Uint32N(4)/3, Serial: newest, Value: []byte{7}} // alias 2 is unknown
		if rng.IntN(5) > 0 {
			record.Diff = []int64{rng.Int64N(2000), rng.Int64N(1<<22) - 1<<21}
		}
		frame.Records = record.Append(nil, nil)
		arrivals = append(arrivals, arrival{wire.AppendFrame(nil, &frame), datagram})

		for decoder.Begin(&frame, datagram); decoder.Next(); {
			if v := decoder.Latest; v.Alias == 1 && int16(v.Serial-newest) > 0 {
				x, _, err := fields.ReadInt(v.Value)
				require.NoError(t, err)
				want, newest = append(want, x), v.Serial
			}
		}
	}

	require.Greater(t, len(want), 100)
	require.Equal(t, want, byWebTransport(t, arrivals)[0].Heard)
}

func TestMalformedSmallValuesEndTheSession(t *testing.T) {
	var sessions [][]arrival
	for _, records := range [][]byte{
		{1},
		{1, 4},
		{1, 1, 0, 0},
		{1, 5, 0, 0, 1, 1},
		{1, 4, 128, 128, 128, 128, 128, 128, 64},
		{1, 4, 128, 128, 128, 128, 128, 128, 128, 0},
		{128, 128, 128, 128, 16, 0},
	} {
		frame := wire.AppendFrame(nil, &wire.ClientSmall{Records: slices.Concat([]byte{0, 0}, records)})
		sessions = append(sessions, []arrival{{Frame: frame}})
	}

	for i, got := range byWebTransport(t, sessions...) {
		require.Contains(t, got.Closed, "cannot read", "case %d", i)
	}
}

func TestProbeIsAnsweredAtOnce(t *testing.T) {
	got := byWebTransport(t, []arrival{{Frame: wire.AppendFrame(nil, &wire.ClientProbe{})}})
	require.Contains(t, got[0].Beats, 3)
}
