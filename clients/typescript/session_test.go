package typescript

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// scripted runs the body of a function with a world whose server is the test: say(name) delivers one of the frames, and sent has the
// messages of the last connection. It begins with the own object me.
func scripted(t *testing.T, frames map[string]wire.Frame, body string, output any) {
	t.Helper()
	_, schema := described(t, `dclass A {
  int8 Seen ram broadcast;
  int8 Once ram clrecv;
  int8 Mine ram ownrecv;
  Ask(int8) ownrecv; //! reply="string"
  Buy(int8) ownsend; //! reply="string"
};
`)
	frames["welcome"] = &wire.ClientWelcome{Session: do.WellKnown(9), Partitions: 1}
	frames["own"] = &wire.ClientEnterOwner{Alias: 1, DO: do.WellKnown(1), Version: do.Version{Inc: 1}, Fields: fields.Map{0x83, 0, 1, 1, 2, 2, 3}}
	encoded := map[string][]byte{}
	for name, f := range frames {
		encoded[name] = wire.AppendFrame(nil, f)
	}
	inNode(t, Client, `
let socket, sent
const turn = () => new Promise(resolve => setTimeout(resolve))
const say = name => (socket.onmessage({ data: Buffer.from(input.frames[name], 'base64') }), turn())
globalThis.fetch = async url => Response.json(String(url).endsWith('agents') ? [] : { addr: '127.0.0.1:1' })
globalThis.WebSocket = class {
  constructor() { setTimeout(() => this.onopen()) }
  close() {}
  send(b) {
    if (socket !== this) [socket, sent] = [this, [], setTimeout(() => say('welcome').then(() => say('own')))]
    sent.push(Buffer.from(b).toString('latin1'))
  }
}
const world = await otpd.connect('ws://127.0.0.1:1', input.schema, { login: w => globalThis.login?.(w) })
const me = await world.own('A')
try {`+body+`} finally { world.close() }`, map[string]any{"schema": schema, "frames": encoded}, output)
}

func TestValuesThatAFrameLeavesOutAreUnset(t *testing.T) {
	none := fields.EmptyMap()
	var got [][]int
	scripted(t, map[string]wire.Frame{
		"values": &wire.ClientValues{Alias: 1, Fields: none},
		"enter":  &wire.ClientEnter{Alias: 1, DO: do.WellKnown(1), Version: do.Version{Inc: 1}, Owned: true, Fields: none},
		"owner":  &wire.ClientEnterOwner{Alias: 1, DO: do.WellKnown(1), Version: do.Version{Inc: 1}, Fields: none},
	}, `const got = []
for (const name of ['values', 'own', 'enter', 'owner']) got.push(await say(name).then(() => [me.Seen, me.Once, me.Mine]))
return got`, &got)
	require.Equal(t, [][]int{{0, 0, 3}, {1, 2, 3}, {0, 0, 3}, {0, 0, 0}}, got)
}

func TestAnswerStaysInItsSession(t *testing.T) {
	var got []string
	scripted(t, map[string]wire.Frame{
		"ask":   &wire.ClientCalled{Call: 1, Alias: 1, Field: 3, Args: []byte{1}},
		"eject": &wire.ClientEject{Reason: wire.ReasonInternal},
	}, `const asked = []
world.on('A', { Ask: () => new Promise((resolve, reject) => asked.push({ resolve, reject })) })
await say('ask')
await say('ask')
await say('eject')
await world.own('A')
await say('ask')
asked[0].resolve('late result')
asked[1].reject(new Error('late error'))
asked[2].resolve('in time')
while (!sent.join().includes('in time')) await turn()
return sent.join().match(/late \w+|in time/g)`, &got)
	require.Equal(t, []string{"in time"}, got)
}

func TestUnknownOutcomeIsNoRefusal(t *testing.T) {
	var got string
	scripted(t, map[string]wire.Frame{"reply": &wire.ClientReply{Call: 1, Code: wire.CodeUnknown}}, `const bought = me.Buy(1).catch(e => e.message)
await turn()
await say('reply')
return await bought`, &got)
	require.Equal(t, "No answer came, so the outcome is unknown (code 18).", got)
}

func TestRefusalNamesItsCode(t *testing.T) {
	for want, reply := range map[string]*wire.ClientReply{
		"The server refused the request with code 35 (DBError).": {Call: 1, Code: wire.CodeDBError},
		"The server refused the request with code 99.":           {Call: 1, Code: 99},
		"too poor": {Call: 1, Code: wire.CodeHandler, Text: "too poor"},
	} {
		var got string
		scripted(t, map[string]wire.Frame{"reply": reply}, `const bought = me.Buy(1).catch(e => e.message)
await turn()
await say('reply')
return await bought`, &got)
		require.Equal(t, want, got)
	}
}

func TestInterestOfTheLoginWaitsForItsParent(t *testing.T) {
	root, reopening := do.WellKnown(2), uint32(wire.ContextReopening)
	closed := func(handle uint16) wire.Frame {
		return &wire.ClientInterestOpened{Handle: handle, Parent: root, Zones: []do.Zone{1}, Closed: true}
	}
	var got []int
	scripted(t, map[string]wire.Frame{
		"eject": &wire.ClientEject{Reason: wire.ReasonInternal},
		"in":    &wire.ClientState{State: wire.StateEstablished}, "out": &wire.ClientState{State: wire.StateAnonymous},
		"done 1": &wire.ClientInterestDone{Context: 1, Handle: 1}, "closed 1": closed(1),
		"done 2": &wire.ClientInterestDone{Context: 2, Handle: 2}, "closed 2": closed(2),
		"missing":  &wire.ClientInterestDone{Context: reopening | 3, Handle: 1, Code: wire.CodeNoParent},
		"restored": &wire.ClientInterestDone{Context: reopening | 4, Handle: 1},
	}, `const due = [], later = setTimeout, got = []
const asked = () => sent.join().split('\0'.repeat(15) + '\x02').length - 1 // how often the root was named
globalThis.login = w => w.open('#2', 1)
await say('eject')
await world.own('A')
globalThis.setTimeout = (f, ms) => (ms === 500 ? due.push(f) : later(f, ms))
// That also fires the timers by which the client doubts its connection. A new one would begin the count again.
globalThis.WebSocket = undefined
const step = async (...names) => {
  for (const name of names) await say(name)
  for (const f of due.splice(0)) f()
  await turn().then(turn)
  got.push(asked())
}
await step('in', 'done 1')
const other = world.open('#2', 1)
await step()
await say('done 2').then(() => other)
await step('closed 1', 'closed 2')
await step('missing')
await step('restored')
await step('closed 1', 'out')
return got`, &got)
	require.Equal(t, []int{1, 2, 3, 4, 4, 4}, got)
}

func TestFormerHeirIsDialedForANewSession(t *testing.T) {
	var got []string
	scripted(t, map[string]wire.Frame{
		"heirs": &wire.ClientHeirs{To: []string{"127.0.0.1:2"}},
		"eject": &wire.ClientEject{Reason: wire.ReasonInternal},
	}, `const dialed = []
await say('heirs')
globalThis.fetch = async url => { // the first step of each attempt
  dialed.push(new URL(url).host)
  throw new Error('no answer')
}
await say('eject')
dialed.length = 0
while (dialed.length < 4) await turn()
return dialed`, &got)
	require.Contains(t, got, "127.0.0.1:2")
}

func TestClusterIsAskedForUntilItIsKnown(t *testing.T) {
	var got []int
	scripted(t, map[string]wire.Frame{}, `const ticks = [], later = setTimeout, got = []
globalThis.WebSocket = undefined // a new connection would begin the ticks again
globalThis.setTimeout = (f, ms) => (String(f).includes('.tick(') ? ticks.push(f) : later(f, ms))
while (!ticks.length) await turn()
let seconds
globalThis.fetch = async url => {
  if (String(url).endsWith('agents') && got.push(seconds) === 3) return Response.json(['./'])
  throw new Error('no answer')
}
const began = performance.now()
for (seconds = 10; seconds <= 400; seconds += 10) {
  performance.now = () => began + seconds * 1001
  ticks.pop()()
  await turn().then(turn)
}
return got`, &got)
	require.Equal(t, []int{10, 30, 70, 370}, got)
}
