package stateserver

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// The question is addressed to the parent, but waits in the line of a child that a transaction holds.
func TestSuccessorAnswersAQuestionThatWaitsForAChild(t *testing.T) {
	schema := readSchema(t, "testdata/rooms.dc")
	s, err := New(Config{
		Instance: do.WellKnown(1), Partitions: []do.Partition{1}, Epoch: 1, Schema: schema, NoDatabase: true,
	})
	require.NoError(t, err)

	f := follow(t, s)
	var answers []*wire.ZonesObjects
	send := func(from do.Channel, to do.ID, b wire.Body) {
		var out wire.Outbox
		require.NoError(t, f.Step(wire.Message{To: []do.Channel{do.ObjectChannel(to)}, From: from, Body: b}, &out))
		for _, m := range out.Messages {
			if answer, ok := m.Body.(*wire.ZonesObjects); ok {
				answers = append(answers, answer)
			}
		}
	}

	room, child, far := do.NewID(1, 1, 1), do.NewID(1, 1, 2), do.NewID(2, 1, 1)
	inside := do.Location{Parent: room, Zone: 1}
	send(tester, room, &wire.Create{Context: 1, DO: room, Class: schema.Class("Room").Number()})
	send(tester, child, &wire.Create{Context: 2, DO: child, Class: schema.Class("Player").Number(), Location: inside})

	coordinator := do.ControlOf(do.RoleStateServer, do.WellKnown(2))
	moves := []wire.Op{{Kind: wire.OpMove, DO: far}, {Kind: wire.OpMove, DO: child, Location: inside}}
	send(coordinator, child, &wire.Prepare{Context: 7, Writer: tester, Bundle: wire.Bundle{DO: far, Ops: moves}})
	send(tester, room, &wire.GetZonesObjects{Context: 3, Parent: room, Zones: []do.Zone{inside.Zone}})
	require.Empty(t, answers)

	f.succeeds = true
	send(coordinator, child, &wire.Decision{Context: 7, DO: far})
	require.Len(t, answers, 1)
	require.Len(t, answers[0].Entries, 1)
}
