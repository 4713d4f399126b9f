package stateserver

import (
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// TestRoomsAreNeverOverfilled brings objects of three States into two rooms that take two of them each, all at the same
// time and with their messages in any order: by creations, moves and bundles. When all is answered no room has more, and
// one that has fewer takes another.
func TestRoomsAreNeverOverfilled(t *testing.T) {
	schema := readSchema(t, "testdata/rooms.dc")
	room, player := schema.Class("Room").Number(), schema.Class("Player").Number()
	rapid.Check(t, func(t *rapid.T) {
		p := newPairs(t, schema)
		rooms, players := p.ids[:2], p.ids[2:]
		asked := uint32(0)
		ask := func(id do.ID, b func(context uint32) wire.Body) {
			asked++
			p.ask(id, b(asked))
		}
		create := func(id do.ID, class uint32, at do.Location) {
			ask(id, func(c uint32) wire.Body { return &wire.Create{Context: c, DO: id, Class: class, Location: at} })
		}
		for _, id := range rooms {
			create(id, room, do.Location{})
		}
		p.answerAll(int(asked))
		for range rapid.IntRange(1, 30).Draw(t, "requests") {
			id := rapid.SampledFrom(players).Draw(t, "player")
			at := do.Location{Parent: rapid.SampledFrom(rooms).Draw(t, "room"), Zone: 1}
			switch rapid.IntRange(0, 7).Draw(t, "request") {
			case 0, 1, 2:
				create(id, player, at)
			case 3:
				ask(id, func(c uint32) wire.Body { return &wire.DeleteRAM{Context: c, DO: id} })
			case 4:
				ask(id, func(c uint32) wire.Body { return &wire.SetLocation{Context: c, DO: id} })
			case 5, 6:
				other := rapid.SampledFrom(players).Draw(t, "other")
				to := do.Location{Parent: rapid.SampledFrom(rooms).Draw(t, "to"), Zone: 2}
				ask(id, func(c uint32) wire.Body {
					return &wire.Bundle{Context: c, DO: id, Ops: []wire.Op{{Kind: wire.OpMove, DO: id, Location: at}, {Kind: wire.OpMove, DO: other, Location: to}}}
				})
			default:
				ask(id, func(c uint32) wire.Body { return &wire.SetLocation{Context: c, DO: id, Location: at} })
			}
			for len(p.order) > 0 && rapid.IntRange(0, 2).Draw(t, "go on") > 0 {
				p.deliver()
			}
		}
		p.answerAll(int(asked))
		for i, parent := range rooms {
			inside := 0
			for _, id := range players {
				if o := p.states[id.Partition()-1].objects[id]; o != nil && o.location().Parent == parent {
					inside++
				}
			}
			require.LessOrEqual(t, inside, 2, "room %d", i)
			id := do.NewID(do.Partition(i+2), 500, 1)
			create(id, player, do.Location{Parent: parent, Zone: 1})
			p.answerAll(int(asked))
			_, done := p.answers[asked][0].(*wire.Done)
			require.Equal(t, inside < 2, done, "room %d with %d players takes one more: %v", i, inside, p.answers[asked])
		}
	})
}

// TestSuccessorKeepsRoom has another State go on where one ends that has promised the last room to an object on its way.
func TestSuccessorKeepsRoom(t *testing.T) {
	schema := readSchema(t, "testdata/rooms.dc")
	s, err := New(Config{Instance: do.WellKnown(1), Partitions: []do.Partition{1}, Epoch: 1, Schema: schema, NoDatabase: true})
	require.NoError(t, err)
	f := follow(t, s)
	ask := func(b wire.Body) wire.Body {
		var out wire.Outbox
		_ = f.Step(wire.Message{From: tester, Body: b}, &out)
		return out.Messages[len(out.Messages)-1].Body
	}
	player := schema.Class("Player").Number()
	room, elsewhere := do.NewID(1, 1, 1), do.NewID(2, 1, 1)
	create := func(n uint64) wire.Body {
		return ask(&wire.Create{Context: 1, DO: do.NewID(1, 1, n), Class: player, Location: do.Location{Parent: room, Zone: 1}})
	}
	ask(&wire.Create{Context: 1, DO: room, Class: schema.Class("Room").Number()})
	require.IsType(t, &wire.Done{}, create(2))
	probe := &wire.Probe{Context: 1, Asker: do.ControlOf(do.RoleStateServer, do.WellKnown(2)), Mover: elsewhere, At: room, Arrival: true, Leaf: true, Class: player}
	require.Equal(t, wire.CodeOK, ask(probe).(*wire.Probed).Code)
	f.succeeds = true
	require.Equal(t, wire.CodeFull, create(3).(*wire.Failed).Code)
	withdrawn := *probe
	withdrawn.Withdrawn = true
	_ = f.Step(wire.Message{From: tester, Body: &withdrawn}, new(wire.Outbox))
	f.succeeds = true
	require.IsType(t, &wire.Done{}, create(3))
}

// Messages of another State about one object must not free the last place in a room, which an earlier or a later move has been promised.
func TestPromisedRoomStaysTaken(t *testing.T) {
	schema := readSchema(t, "testdata/rooms.dc")
	room, near, far, third := do.NewID(1, 1, 1), do.NewID(1, 1, 2), do.NewID(2, 1, 1), do.NewID(3, 1, 1)
	inside, player := do.Location{Parent: room, Zone: 1}, schema.Class("Player").Number()
	farState, coordinator := do.ControlOf(do.RoleStateServer, do.WellKnown(2)), do.ControlOf(do.RoleStateServer, do.WellKnown(3))
	prepare := func(ops ...wire.Op) wire.Message {
		return wire.Message{From: coordinator, Body: &wire.Prepare{Context: 7, Writer: tester, Bundle: wire.Bundle{DO: third, Ops: ops}}}
	}
	for name, c := range map[string]struct {
		promise []wire.Message
		release wire.Message
	}{
		"the withdrawal of an aborted bundle comes after the next one holds the object": {
			[]wire.Message{
				prepare(wire.Op{Kind: wire.OpMove, DO: third}, wire.Op{Kind: wire.OpMove, DO: near, Location: inside}),
				{From: coordinator, Body: &wire.Probe{Asker: coordinator, Mover: near, At: room, Withdrawn: true}},
			},
			wire.Message{From: coordinator, Body: &wire.Decision{Context: 7, DO: third}},
		},
		"a bundle names an object that is already on its way": {
			[]wire.Message{
				{From: farState, Body: &wire.Probe{Context: 1, Asker: farState, Mover: far, At: room, Arrival: true, Leaf: true, Class: player}},
				prepare(wire.Op{Kind: wire.OpMove, DO: near, Location: do.Location{Parent: third, Zone: 1}}, wire.Op{Kind: wire.OpMove, DO: far, Location: inside}),
			},
			wire.Message{From: farState, Body: &wire.Probe{Asker: farState, Mover: far, At: room, Withdrawn: true}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			s, err := New(Config{Instance: do.WellKnown(1), Partitions: []do.Partition{1}, Epoch: 1, Schema: schema, NoDatabase: true})
			require.NoError(t, err)
			step := func(m wire.Message) (last wire.Body) {
				var out wire.Outbox
				m.To = []do.Channel{do.ObjectChannel(near)}
				_ = s.Step(m, &out)
				for _, m := range out.Messages {
					last = m.Body
				}
				return last
			}
			create := func(id do.ID, class uint32, at do.Location) wire.Body {
				return step(wire.Message{From: tester, Body: &wire.Create{Context: 1, DO: id, Class: class, Location: at}})
			}
			create(room, schema.Class("Room").Number(), do.Location{})
			create(near, player, do.Location{})
			require.IsType(t, &wire.Done{}, create(do.NewID(1, 1, 3), player, inside))
			for _, m := range c.promise {
				step(m)
			}
			refusal, refused := create(do.NewID(1, 1, 4), player, inside).(*wire.Failed)
			require.True(t, refused, "the last place is promised")
			require.Equal(t, wire.CodeFull, refusal.Code)
			step(c.release)
			require.IsType(t, &wire.Done{}, create(do.NewID(1, 1, 4), player, inside))
		})
	}
}
