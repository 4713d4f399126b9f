package clientagent

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/test/scenario"
	"github.com/otpd/otpd/wire"
)

// If an object has more latest fields than are coalesced, all audiences get the values of the others on their streams,
// each with its serial.
func TestManyLatestFields(t *testing.T) {
	const n = maxLatest + 3
	var dc, all strings.Builder
	dc.WriteString("dclass Rig {\n")
	for i := range n {
		fmt.Fprintf(&dc, "  int16 J%d ram broadcast ownsend; //! latest\n", i)
		fmt.Fprintf(&all, " J%d=%d", i, i)
	}
	dc.WriteString("  int16 Own ram ownsend ownrecv; //! latest\n};\ndclass Place {\n  string(0-24) Title = \"\" required broadcast;\n};\n")
	schema, err := do.ParseSchema([]byte(dc.String()))
	require.NoError(t, err)
	s := newStage(t)
	s.world = scenario.NewWorld(schema)
	s.out.Printer = s.world.Printer
	run := func(line string) string {
		t.Helper()
		cmds, err := scenario.ParseCommands([]string{line}, 1)
		require.NoError(t, err)
		text, err := s.run(cmds[0])
		require.NoError(t, err)
		return text
	}
	for _, line := range []string{
		"state state1 partitions=1", "agent", "generate street from=ai1 class=Place", "generate rig from=ai1 class=Rig at=street/20",
		"join client1 datagrams", "join client2", "join client3", "setowner rig from=ai1 context=0 owner=client3",
		"interest client1 street/20", "interest client2 street/20",
	} {
		run(line)
	}
	for round := range 2 {
		got := run("set rig from=ai1 context=0" + all.String())
		require.Equal(t, n, strings.Count(got, "client1 <"), got)
		require.Equal(t, 3, strings.Count(got, "client1 <- ClientLatest"), "what has no room goes on the stream")
		require.Equal(t, n, strings.Count(got, "client2 <- ClientLatest"))
		require.Contains(t, got, fmt.Sprintf("client1 <- ClientLatest rig serial=%d J66 66", round+1))
	}
	require.Contains(t, run("set rig from=ai1 context=0 Own=4"), "client3 <- ClientLatest")
}

// A field is still delivered after other fields of its object have changed 32,768 times. In one direction the object's
// counter has moved on, and in the other the client's.
func TestLatestOfAFieldThatStood(t *testing.T) {
	const look, pos = fields.Number(1), fields.Number(2)
	value := fields.AppendInt(nil, 1)
	o, k := &object{}, &knownObject{}
	take := func(f fields.Number, serial uint16) {
		_, ok := o.setLatest(f, serial, value)
		require.True(t, ok, "of the object: %d %d", f, serial)
		in := k.field(f)
		require.False(t, in.stale(serial), "of the client: %d %d", f, serial)
		k.advance(in, serial)
	}
	take(pos, 1)
	for n := range 100_000 {
		take(look, uint16(n+2))
	}
	take(pos, uint16(100_002&0xffff))
	require.True(t, k.field(look).stale(100_001&0xffff), "what was there is not newer")
	_, ok := o.setLatest(look, 100_000&0xffff, value)
	require.False(t, ok, "nor is what is older")
}

// By WebSocket, acknowledgements of latest values leave with what comes next while output is gathered for long, and by themselves after a
// while.
func TestAcknowledgementsWaitForOtherOutput(t *testing.T) {
	s, _ := fanned(t, 1)
	c := &s.sessions.order[0].conn
	var out wire.Outbox
	flushed := func(slots uint16) (n int) {
		for slot := range slots {
			s.FlushPart(&wire.Flush{Slot: slot, Slots: slots, Turns: 1}, func(o *Out) { n += len(o.Stream) })
		}
		return n
	}
	acknowledge := func() int {
		require.NoError(t, s.Step(wire.Message{Body: &wire.Tick{Unix: s.now + 1e8}}, &out))
		c.doneLatest(1, &wire.Done{Serial: 1})
		return len(c.out.Stream)
	}
	require.Equal(t, acknowledge(), flushed(1), "nothing is gathered")
	require.Equal(t, acknowledge(), flushed(20), "by QUIC")

	c.kind = "websocket"
	n := acknowledge()
	require.Zero(t, flushed(20))
	require.NoError(t, s.Step(movement(s, false)(), &out))
	require.Greater(t, flushed(20), n)

	n = acknowledge()
	require.Zero(t, flushed(20))
	s.beginSweep()
	require.Equal(t, n, flushed(20))
}
