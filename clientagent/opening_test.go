package clientagent

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/wire"
)

// Objects that left are found, forgotten and replaced as in maps that are always up to date (rule 105).
func TestHistoryIsAMap(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var h history
		aliases, objects := map[uint32]formerObject{}, map[do.ID]formerObject{}
		now := int64(1)
		for range rapid.IntRange(1, 100).Draw(t, "steps") {
			alias := uint32(rapid.IntRange(1, 10).Draw(t, "alias"))
			id := do.NewID(1, 1, uint64(rapid.IntRange(1, 10).Draw(t, "id")))
			switch rapid.IntRange(0, 2).Draw(t, "what") {
			case 0:
				p := formerObject{id: id, until: now + 10, alias: alias}
				h.add(p)
				aliases[alias], objects[id] = p, p
			case 1:
				got, _ := h.find(alias)
				require.Equal(t, aliases[alias], got)
				got, _ = h.findObject(id)
				require.Equal(t, objects[id], got)
			case 2:
				now += int64(rapid.IntRange(0, 6).Draw(t, "passes"))
				h.forget(now)
				maps.DeleteFunc(aliases, func(_ uint32, p formerObject) bool { return p.until <= now })
				maps.DeleteFunc(objects, func(_ do.ID, p formerObject) bool { return p.until <= now })
			}
			require.LessOrEqual(t, max(len(h.aliases), len(h.objects)), h.list.len(), "what is forgotten is not indexed")
		}
	})
}

// A permission covers exactly its zones, whatever the order in which the cluster and the client name them.
func TestPermissionIsASet(t *testing.T) {
	s, ids := fanned(t, 1)
	u, parent := s.sessions.byID[ids[0]], do.NewID(1, 1, 1)
	rapid.Check(t, func(rt *rapid.T) {
		zones := rapid.SliceOfN(rapid.Uint32Range(0, 12), 0, 12)
		var has, asked []do.Zone
		for _, z := range zones.Draw(rt, "has") {
			has = append(has, do.Zone(z))
		}
		for _, z := range zones.Draw(rt, "asked") {
			asked = append(asked, do.Zone(z))
		}
		want := len(asked) > 0
		for _, z := range asked {
			want = want && slices.Contains(has, z)
		}
		u.permit(&wire.PermitInterest{Parent: parent, Zones: has})
		require.Equal(rt, want, u.permits[parent].covers(asked))
		require.Equal(rt, want, permission{}.covers(asked, slices.Sorted(slices.Values(has))...))
	})
}

// opened makes a session of fanned open a zone, and returns the context of the opening.
func opened(t testing.TB, s *State, session do.ID, zone do.Zone) uint32 {
	t.Helper()
	var out wire.Outbox
	step := func(b wire.Body) { require.NoError(t, s.Step(wire.Message{To: []do.Channel{s.self}, Body: b}, &out)) }
	step(&wire.SessionFrames{Session: session, Bytes: wire.AppendFrame(nil, &wire.ClientAddInterest{
		Handle: 2, Parent: do.NewID(1, 1, 1), Zones: []do.Zone{zone},
	})})
	for i := 0; i < len(out.Messages); i++ {
		switch b := out.Messages[i].Body.(type) {
		case *wire.AddChannels:
			step(&wire.ChannelsAdded{Context: b.Context})
		case *wire.GetZonesObjects:
			return b.Context
		}
	}
	require.Fail(t, "nothing was asked")
	return 0
}

// snapshot returns the reply to an opening, with n avatars of the parent's State.
func snapshot(context uint32, class *do.Class, zone do.Zone, n int) []*wire.ZonesObjects {
	const chunk = 64
	street := do.NewID(1, 1, 1)
	var all []*wire.ZonesObjects
	for i := range n {
		if i%chunk == 0 {
			all = append(all, &wire.ZonesObjects{Context: context, Parent: street})
		}
		z := all[len(all)-1]
		z.Entries = append(z.Entries, wire.Entry{
			DO: do.NewID(1, 9, uint64(i+1)), Class: class.Number(), Version: do.Version{Inc: do.NewIncarnation(1, uint32(i+9)), N: 1},
			Location: do.Location{Parent: street, Zone: zone}, Fields: fields.EmptyMap(),
		})
	}
	all[len(all)-1].Last = true
	return all
}

// The first entries of a large zone are passed to the writers before the last ones are handled, even if all came in one
// batch.
func TestRule108EntriesGoOutAsTheyCome(t *testing.T) {
	d, err := messagedirector.New(messagedirector.Config{})
	require.NoError(t, err)
	var inputs []wire.Body
	a, err := NewAgent(AgentConfig{
		Config: Config{Instance: do.NewID(0, 1, 1), Interests: InterestAny}, Director: d,
		Listener: transport.NewMemory(transport.PipeConfig{}),
		Record:   func(m wire.Message) { inputs = append(inputs, m.Body) },
	})
	require.NoError(t, err)
	a.part = d.Join("agent")
	defer a.part.Leave()
	a.state.Start(&a.out)
	a.route()
	session := fan(t, a.state, 1, 1)[0]
	a.state.Flush(func(*Out) {})
	_, conn := transport.Pipe(transport.PipeConfig{})
	p := newPeer(a, conn, session)
	defer p.closed()
	p.writes = true // nobody does, so that the output can be looked at
	a.peers[session] = p

	const n = 1000
	context := opened(t, a.state, session, 30)
	from := d.Join("state")
	defer from.Leave()
	var out wire.Outbox
	for _, z := range snapshot(context, a.state.schema.current.Class("Avatar"), 30, n) {
		out.SendTo(a.state.self, do.ObjectChannel(z.Parent), z)
	}
	from.Route(out.Messages)
	inputs = nil
	require.NoError(t, a.takeInbox())
	require.IsType(t, &wire.ZonesObjects{}, inputs[len(inputs)-1])
	first := slices.IndexFunc(inputs, func(b wire.Body) bool { return b.Type() == wire.TypeFlush })
	require.Positive(t, first, "nothing was flushed within the batch")
	require.Less(t, first, len(inputs)/2)
	require.Positive(t, len(p.w.stream))
	a.flushed = time.Time{}
	a.flush(time.Now())
	entered := 0
	for b := p.w.stream; len(b) > 0; {
		f, n, err := wire.NextFrame(b)
		require.NoError(t, err)
		if f, ok := f.(*wire.ClientEnters); ok {
			entered += len(f.Entered)
		}
		b = b[n:]
	}
	require.Equal(t, n, entered)
}

// reopener returns a function that opens and closes a zone of n objects.
func reopener(t testing.TB, n int) func() {
	s, ids := fanned(t, 1)
	s.cfg.AliasRest = time.Second
	answer := snapshot(0, s.schema.current.Class("Avatar"), 30, n)
	remove := wire.AppendFrame(nil, &wire.ClientRemoveInterest{Handle: 2})
	var out wire.Outbox
	step := func(b wire.Body) { _ = s.Step(wire.Message{To: []do.Channel{s.self}, Body: b}, &out) }
	flush := func() {
		s.Flush(func(*Out) {})
		out.Reset()
		for _, t := range s.sessions.order {
			t.conn.pending = 0
		}
	}
	return func() {
		context := opened(t, s, ids[0], 30)
		for _, z := range answer {
			z.Context = context
			step(z)
		}
		if got := len(s.views.places[do.Location{Parent: do.NewID(1, 1, 1), Zone: 30}].objects); got != n {
			require.Equal(t, n, got)
		}
		flush()
		step(&wire.SessionFrames{Session: ids[0], Bytes: remove})
		step(&wire.SessionFrames{Session: ids[0], Bytes: wire.AppendFrame(nil, &wire.ClientHeartbeat{Frames: s.sessions.order[0].conn.sent})})
		step(&wire.Tick{Unix: s.now + int64(11e9)}) // forgets the objects that left
		flush()
	}
}

// An opening allocates one record for each object, and little else.
func TestOpeningAllocatesOncePerObject(t *testing.T) {
	const n = 640
	once := reopener(t, n)
	for range 5 {
		once()
	}
	require.Less(t, testing.AllocsPerRun(10, once), 1.25*n)
}

func BenchmarkOpen1000(b *testing.B) {
	once := reopener(b, 1000)
	b.ReportAllocs()
	for b.Loop() {
		once()
	}
}

// A session ends, and then its set is refused. The refusal is ignored, although an opening of another session may have
// the same context.
func TestRule107RefusalOfAnEndedSession(t *testing.T) {
	s, ids := fanned(t, 2)
	var out wire.Outbox
	step := func(to do.Channel, b wire.Body) {
		require.NoError(t, s.Step(wire.Message{To: []do.Channel{to}, Body: b}, &out))
	}
	o := s.objects.byID[avatarID(0)]
	wave := fields.MapOf(fields.Pair{Number: o.class.FieldByName("Wave").Number, Value: fields.AppendInt(nil, 1)})
	step(s.self, &wire.SessionFrames{Session: ids[0], Bytes: wire.AppendFrame(nil, &wire.ClientSet{Context: 1, Ref: wire.AliasRef(o.alias), Fields: wave})})
	context := out.Messages[len(out.Messages)-1].Body.(*wire.SetFields).Context
	step(s.self, &wire.SessionClosed{Session: ids[0]})

	s.contexts = context - 1
	require.Equal(t, context, opened(t, s, ids[1], 30))
	step(do.Session(ids[0]), &wire.Failed{Context: context, Of: wire.TypeSetFields, DO: o.id, Code: wire.CodeNoObject})
	require.NotNil(t, s.sessions.byID[ids[1]].handle(2).op, "it is not loaded yet")
}
