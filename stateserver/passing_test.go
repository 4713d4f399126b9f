package stateserver

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// An heir gets a large instance in pages, and its events after the last one, even if a standby takes over in between.
func TestHeirFetchesPages(t *testing.T) {
	schema, err := do.ParseSchema([]byte("dclass Chunk { blob Blocks ram; Poke(int8) airecv clsend; };"))
	require.NoError(t, err)
	cfg := Config{Instance: do.WellKnown(1), Partitions: []do.Partition{1}, Epoch: 1, Schema: schema}
	chunk, top, last := schema.Class("Chunk"), do.NewID(1, 1, 1), do.NewID(1, 4, 1)
	blocks := fields.MapOf(fields.Pair{
		Number: chunk.FieldByName("Blocks").Number, Value: fields.AppendBin(nil, make([]byte, pageBytes)),
	})

	for failover, entries := range map[bool]int{false: 4, true: 5} {
		s := started(t, cfg)
		step(t, s, &wire.Create{DO: top, AI: ticker, Owner: ticker, Fields: blocks})
		for n := range int64(3) {
			step(t, s, &wire.Create{DO: do.NewID(1, 2+n, 1), Location: do.Location{Parent: top}, Fields: blocks})
		}

		page := step(t, s, &wire.PassTrees{AI: ticker, Heir: tester, Tops: []do.ID{top}, Pass: 7, States: 1})
		got := len(bodiesOf[*wire.EnterAI](page))
		require.Equal(t, 1, got)

		var out wire.Outbox
		poke := &wire.SetFields{DO: last, Fields: fieldsOf(chunk.FieldByName("Poke"), "1")}
		require.NoError(t, s.Step(wire.Message{From: writer, Body: poke}, &out))
		require.Empty(t, out.Messages)

		if failover {
			images := s.Images().All()
			s = started(t, cfg)
			page = step(t, s, images)
			got += len(bodiesOf[*wire.EnterAI](page))
		}
		for next := bodiesOf[*wire.StateDone](page)[0].Next; next != 0; next = bodiesOf[*wire.StateDone](page)[0].Next {
			require.Empty(t, bodiesOf[*wire.SendFields](page))
			page = step(t, s, &wire.AskHeld{AI: tester, Page: next})
			got += len(bodiesOf[*wire.EnterAI](page))
		}

		require.Equal(t, entries, got)
		require.Len(t, bodiesOf[*wire.SendFields](page), 1)
		require.Equal(t, &wire.Passing{Done: true, Pass: 7, States: 1}, page[len(page)-1].Body)
	}
}

// seats drives the State of a pool whose processes the test plays.
type seats struct {
	loneState
	now int64
}

func seatAt(n byte) do.Channel {
	id := do.NewID(1, 5, 0)
	id[len(id)-1] = n
	return do.AI(id)
}

func processAt(n byte) do.Channel { return do.AI(do.NewID(0, int64(n)+1, 9)) }

func newSeats(t *testing.T, count byte) *seats {
	p := &seats{loneState: newLoneState(t, "world.dc")}
	p.partitions = 1
	p.pass(1)
	for n := range count {
		theOne[*wire.Done](t, p.take(n, processAt(n)))
	}
	return p
}

func (p *seats) pass(seconds int64) []wire.Body {
	p.now += seconds * 1e9
	return p.give(tester, do.ID{}, &wire.Tick{Unix: p.now})
}

func (p *seats) take(n byte, process do.Channel) []wire.Body {
	return p.give(process, do.ID{}, &wire.TakeRole{Context: 1, Role: seatAt(n), Again: true})
}

func (p *seats) report(n byte, objects uint32) {
	p.give(seatAt(n), do.ID{}, &wire.PoolLoad{Objects: objects})
}

// create makes an object for a seat.
func (p *seats) create(n byte, serial int64, parent do.ID) do.ID {
	id := do.NewID(1, serial, 1)
	p.give(tester, id, &wire.Create{
		DO: id, Class: p.schema.Class("Avatar").Number(), AI: seatAt(n), Location: do.Location{Parent: parent},
		Fields: fieldsOf(p.field("Avatar", "Name"), `"Flippy"`),
	})
	return id
}

func (p *seats) end(n byte) {
	p.give(processAt(n), do.ID{}, &wire.LeaveRole{Role: seatAt(n), Grace: 30e9})
}

func TestHeirIsNotWhoeverReportsFirst(t *testing.T) {
	p := newSeats(t, 3)
	id := p.create(0, 1, do.ID{})
	p.end(0)

	p.report(1, 16)
	p.report(2, 1)
	require.Equal(t, seatAt(2), p.objects[id].ai)
}

func TestFailedStartKeepsNoSeatOfAPoolThatWorks(t *testing.T) {
	p := newSeats(t, 2)
	p.report(1, 0)
	p.end(0)

	p.give(tester, do.ID{}, &wire.KeepRole{Role: seatAt(0)})
	require.Equal(t, seatAt(0), theOne[*wire.DeleteAIObjects](t, p.pass(31)).AI)
}

// The new process may be of another release.
func TestReleasedInstanceStaysIfItsHeirWasReplaced(t *testing.T) {
	for replaced, host := range map[bool]byte{false: 1, true: 0} {
		p := newSeats(t, 2)
		avatar := p.schema.Class("Avatar").Number()
		report := func(n byte, objects uint32) []wire.Body {
			sizes := slices.Repeat([]uint32{1}, int(avatar)+1)
			p.give(seatAt(n), do.ID{}, &wire.PoolClasses{Sizes: sizes, Hooked: []uint32{avatar}, Movable: true})
			return p.give(seatAt(n), do.ID{}, &wire.PoolLoad{Objects: objects})
		}
		id := p.create(0, 1, do.ID{})

		report(1, 0)
		report(0, 10)
		p.pass(2)
		asked := theOne[*wire.ReleaseTrees](t, report(0, 10)[1:]) // behind the survey

		if replaced {
			p.end(1)
			p.pass(1)
			theOne[*wire.Done](t, p.take(1, processAt(2)))
			p.give(seatAt(1), do.ID{}, &wire.WakeAI{AI: seatAt(1), Turn: uint64(p.now)})
			report(1, 0)
		}
		p.give(seatAt(0), do.ID{}, &wire.ReleaseTrees{Tops: asked.Tops, States: 1})
		require.Equal(t, seatAt(host), p.objects[id].ai)
	}
}

func TestLateObjectJoinsItsInstance(t *testing.T) {
	p := newSeats(t, 3)
	p.report(1, 5)
	p.report(2, 1)
	id := p.create(0, 1, do.ID{})
	p.end(0)

	late := p.create(0, 2, id)
	p.pass(1)
	p.report(1, 0)
	require.Equal(t, seatAt(2), p.objects[late].ai)
}

func TestSeatIsNotTakenWhileItsInstancesPass(t *testing.T) {
	p := newSeats(t, 2)
	p.report(1, 0)
	p.create(0, 1, do.ID{})
	p.end(0)
	require.Equal(t, wire.CodeExists, theOne[*wire.Failed](t, p.take(0, processAt(9))).Code)

	p.pass(1)
	p.report(1, 1)
	theOne[*wire.Done](t, p.take(0, processAt(9)))
}

func TestInstancesWaitForAProcessThatIsStillStarting(t *testing.T) {
	p := newSeats(t, 2)
	id := p.create(0, 1, do.ID{})
	p.end(0)

	p.pass(60)
	p.report(1, 0)
	require.NotNil(t, p.objects[id])
	require.Equal(t, seatAt(1), p.objects[id].ai)
}
