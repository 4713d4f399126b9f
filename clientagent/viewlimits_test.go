package clientagent

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/test/scenario"
	"github.com/otpd/otpd/wire"
)

// perform runs commands of the scenario language whose output is too long for a file, and returns that.
func (s *stage) perform(lines ...string) (output string) {
	s.t.Helper()
	commands, err := scenario.ParseCommands(lines, 1)
	require.NoError(s.t, err)
	for _, c := range commands {
		text, err := s.run(c)
		require.NoError(s.t, err)
		output += text
	}
	return output
}

// zoneRange returns n zones as a command lists them.
func zoneRange(first, n int) string {
	list := make([]string, n)
	for i := range list {
		list[i] = strconv.Itoa(first + i)
	}
	return strings.Join(list, ",")
}

// Each zone that wakes may cause a read, so a client cannot wake thousands at once.
func TestSessionWakesZonesAtALimitedRate(t *testing.T) {
	begin := func(t *testing.T, class string) *stage {
		s := newStage(t)
		s.perform("classes paged.dc", "state state1 partitions=1", "agent", "generate land from=ai1 context=0 class="+class, "join client1", "join client2")
		s.perform("hold state1")
		got := s.perform("interest client1 land/" + zoneRange(1, wakeBurst+5))
		require.Equal(t, fmt.Sprintf("agent1 -> object land: HoldZones parent=land zones=[%s] ahead\n", strings.ReplaceAll(zoneRange(1, wakeBurst), ",", " ")),
			strings.SplitAfter(got, "\n")[0])
		require.NotContains(t, got, "GetZonesObjects")
		return s
	}
	t.Run("the rest follows, and then the question for the objects", func(t *testing.T) {
		s := begin(t, "Moor")
		got := s.perform("tick 50ms")
		require.Regexp(t, `^agent1 -> object land: HoldZones parent=land zones=\[1025 1026 1027 1028\] ahead\n`, got)
		require.NotContains(t, got, "GetZonesObjects")
		require.Regexp(t, `^agent1 -> object land: HoldZones parent=land zones=\[1029\] ahead\n.*GetZonesObjects parent=land zones=\[1 .* 1029\]`, s.perform("tick 50ms"))
	})
	t.Run("others are not held up", func(t *testing.T) {
		require.Contains(t, begin(t, "Moor").perform("interest client2 land/2000"), "GetZonesObjects parent=land zones=[2000]")
	})
	t.Run("zones that are held already cost nothing", func(t *testing.T) {
		s := begin(t, "Moor")
		s.perform("interest client2 land/2000")
		require.Contains(t, s.perform("interest client1 land/2000 handle=2"), "GetZonesObjects parent=land zones=[2000]")
		require.NotContains(t, s.perform("interest client1 land/2001 handle=3"), "object land")
	})
	t.Run("an interest that was closed wakes no more", func(t *testing.T) {
		s := begin(t, "Moor")
		s.perform("uninterest client1")
		require.Empty(t, s.perform("tick 100ms"))
	})
	t.Run("the limit ends when the parent turns out not to be paged", func(t *testing.T) {
		s := begin(t, "Place")
		s.perform("release state1")
		got := s.perform("tick 50ms")
		require.NotContains(t, got, "HoldZones")
		require.Contains(t, got, "client1 <- ClientInterestDone handle=1 context=1\n")
	})
}

func TestMixedSetLeavesRoomForLatestFields(t *testing.T) {
	var dc, all strings.Builder
	for i := range maxLatest + 1 {
		fmt.Fprintf(&dc, "int16 J%d ram broadcast; //! latest\n", i)
		fmt.Fprintf(&all, " J%d=1", i)
	}
	schema, err := do.ParseSchema([]byte("dclass Rig {\n" + dc.String() + "int16 Size ram broadcast;\nint16 Own ram ownrecv; //! latest\n};\n"))
	require.NoError(t, err)
	s := newStage(t)
	s.use(schema)
	s.perform("state state1 partitions=1", "agent", "generate hall from=ai1 class=Rig", "generate rig from=ai1 class=Rig at=hall/1", "join client1",
		"setowner rig from=ai1 context=0 owner=client1", "interest client1 hall/1", "set rig from=ai1 context=0 Size=1"+all.String())
	require.Equal(t, "client1 <- ClientLatest rig serial=2 Own 4\n", s.perform("set rig from=ai1 context=0 Own=4"))
}

// flushedFrames flushes, and returns the frames of all streams.
func flushedFrames(t *testing.T, s *State) (all []wire.Frame) {
	s.Flush(func(o *Out) {
		b := o.Stream
		o.Stream, o.Written = nil, true
		for len(b) > 0 {
			f, n, err := wire.NextFrame(b)
			require.NoError(t, err)
			require.LessOrEqual(t, n, wire.MaxFrame)
			all, b = append(all, f), b[n:]
		}
	})
	return all
}

// Serials decide which latest value is the newest, whatever the version of its set is.
func TestLatestValueWithAnOlderSerialReplacesNothing(t *testing.T) {
	for _, mixed := range []bool{false, true} {
		s, _ := fanned(t, 1)
		class, version := s.schema.current.Class("Avatar"), uint32(1)
		set := func(name string, serial uint16, latest bool) {
			version++
			m := fields.MapOf(fields.Pair{Number: class.FieldByName(name).Number, Value: fields.AppendInt(nil, int64(serial))})
			u := &wire.Update{DO: avatarID(0), Version: do.Version{Inc: 1, N: version}, Fields: m, Serial: serial, Latest: latest}
			require.NoError(t, s.Step(wire.Message{Body: u}, new(wire.Outbox)))
		}
		set("Turn", 9, true)
		if !mixed {
			require.Len(t, flushedFrames(t, s), 1)
		}
		set("Turn", 8, !mixed)
		frames := flushedFrames(t, s)
		if mixed {
			require.Equal(t, uint16(9), frames[len(frames)-1].(*wire.ClientLatest).Serial)
		} else {
			require.Empty(t, frames)
		}
	}
}

func TestLatestValuesThatWaitDoNotPileUp(t *testing.T) {
	allocations := func() float64 {
		s, _ := fanned(t, 1)
		next := movement(s, true)
		var out wire.Outbox
		n := testing.AllocsPerRun(1, func() {
			for range 2000 {
				_ = s.Step(next(), &out)
			}
		})
		require.Len(t, flushedFrames(t, s), 1)
		return n
	}

	// The count is of the whole process, in which a timer of the NATS server's package allocates once a second. What
	// the agent allocates is in every count. An average would round the few allocations of a growing slice down to 0.
	require.Zero(t, min(allocations(), allocations(), allocations()))
}

func TestFieldsThatAreLargerThanAFrameComeInParts(t *testing.T) {
	s, ids := fanned(t, 1)
	large := fields.AppendBin(nil, make([]byte, fields.MaxValueLen-10))
	pairs := make([]fields.Pair, wire.MaxFrame/fields.MaxValueLen+2)
	for i := range pairs {
		pairs[i] = fields.Pair{Number: fields.Number(i), Value: large}
	}
	b := &wire.SendFields{DO: avatarID(0), Fields: fields.MapOf(pairs...)}
	require.NoError(t, s.Step(wire.Message{To: []do.Channel{do.Session(ids[0])}, Body: b}, new(wire.Outbox)))
	var counts []int
	for _, f := range flushedFrames(t, s) {
		counts = append(counts, f.(*wire.ClientUpdates).Fields.Len())
	}
	require.Equal(t, []int{15, 3}, counts)
}

// The objects that a session is given are part of its view, and so say nothing about whether its client keeps up.
func TestLargeOwnedObjectsDoNotPauseTheirOwner(t *testing.T) {
	g := newGallery(t)
	e := g.entry(0, largeFrame)
	for i := range (largeMost+g.s.cfg.Backlog)/largeFrame + 2 {
		e.DO, e.Owner = avatarID(1+i), g.u.channel
		require.NoError(t, g.s.Step(wire.Message{To: []do.Channel{e.Owner}, Body: &wire.EnterOwner{Entry: e}}, new(wire.Outbox)))
		g.s.Flush(func(*Out) {})
	}
	require.Zero(t, g.s.Stats().Pauses)
}

// A session may last for days, and an agent for months.
func TestLongSessionLeavesNothingBehind(t *testing.T) {
	s := newStage(t)
	s.perform("classes zones.dc", "state state1 partitions=0,1", "agent", "generate #50 from=ai1 context=0 class=Street",
		"generate house from=ai1 context=0 class=House", "generate avatar1 from=ai1 context=0 class=Walker at=#50/100 Name=Ann",
		"join client1", "setowner avatar1 from=ai1 context=0 owner=client1", "follow client1 avatar1", "permit client1 house/1", "permit client1 house",
		"join client2", "generate avatar2 from=ai1 context=0 class=Walker at=#50/100 Name=Bob", "setowner avatar2 from=ai1 context=0 owner=client2",
		"move avatar1 from=ai1 context=0 to=house/1")
	for i := range slabBytes / 2 {
		if i%500 == 0 {
			s.perform("tick 2500ms")
		}
		pace := &wire.ClientSetLatest{Ref: s.ref(s.clients["client1"], "avatar1"), Serial: uint16(i), Value: fields.AppendInt(nil, 1000)}
		pace.Field = s.world.Schema.Class("Walker").FieldByName("Pace").Number
		require.NoError(t, s.agent.State.Step(wire.Message{Body: &wire.SessionFrames{Session: s.world.ID("client1"), Bytes: wire.AppendFrame(nil, pace)}}, new(wire.Outbox)))
	}
	a := s.agent
	require.Empty(t, a.sessions.byID[s.world.ID("client1")].lostRights, "the rights that it lost long ago")
	require.Empty(t, a.zones.byParent[s.world.ID("#50")].followers, "its interest, at the parent that it has left")
	require.LessOrEqual(t, cap(a.requests.slab.sets), slabSets, "the sets that it has sent")
	require.LessOrEqual(t, cap(a.requests.slab.bytes), slabBytes, "and their values")
}

func TestPolledFramesAreNotKeptAfterTheyWereHandedOver(t *testing.T) {
	var q polling
	for i := range 3 * pollSlab {
		q.addFrames(avatarID(i), nil)
	}
	for i, b := range q.bodies {
		require.Equal(t, &wire.SessionFrames{Session: avatarID(i)}, b)
	}
	require.LessOrEqual(t, cap(q.frames), pollSlab)
}

func TestLoadBeforeAnIdleTimeIsForgotten(t *testing.T) {
	p := testPace()
	now := p.load(time.Unix(1000, 0), 200_000, 100)
	p.measure(now.Add(time.Minute), p.frames+100, false)
	require.True(t, p.onlyLatest(), "events are flushed at once again")
}

// The console fetches what Explain needs, so Explain has to name each object once, and must not guess without it.
func TestExplainAsksForTheObjectAndThenItsParent(t *testing.T) {
	s := newStage(t)
	s.perform("classes zones.dc", "state state1 partitions=1", "agent", "generate street from=ai1 context=0 class=Place",
		"generate tree from=ai1 context=0 class=Place at=street/1", "join client1")
	client, tree, street := s.world.ID("client1"), s.world.ID("tree"), s.world.ID("street")
	facts := Facts{Objects: map[do.ID]*wire.ZoneEntries{}}
	_, ok := s.agent.Explain(s.world.ID("client2"), tree, facts)
	require.False(t, ok, "there is no such session")
	for _, id := range []do.ID{tree, street} {
		x, _ := s.agent.Explain(client, tree, facts)
		require.Equal(t, []do.ID{id}, x.Needs)
		require.Empty(t, x.Cause)
		facts.Objects[id] = entriesOf(s.states[0], id)
	}
	x, _ := s.agent.Explain(client, tree, facts)
	require.Empty(t, x.Needs)
	require.Equal(t, CauseNoInterest, x.Cause)
	require.Equal(t, ObjectInfo{tree, s.agent.schema.current.Class("Place"), do.Location{Parent: street, Zone: 1}}, x.Object)

	// The facts are not from one moment: the parent may be gone when it is asked for.
	facts.Objects[street] = &wire.ZoneEntries{}
	x, _ = s.agent.Explain(client, tree, facts)
	require.Equal(t, CauseNoInterest, x.Cause)
}
