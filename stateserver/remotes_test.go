package stateserver

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

func listedBelow(t *testing.T, s *State, parent do.ID) []wire.Listed {
	return bodiesOf[*wire.Children](step(t, s, &wire.GetChildren{DO: parent}))[0].List
}

// A State gets messages that are late, or that are meant for an audience which it shares. They change nothing, and have no answer.
func TestStrayNewsChangeNothing(t *testing.T) {
	b := newBench(t, 1)
	street, near, far := b.ids[0], b.ids[1], do.NewID(2, 1, 1)
	at := func(zone do.Zone) do.Location { return do.Location{Parent: street, Zone: zone} }
	step(t, b.state, &wire.ChangingLocation{DO: far, Class: 1, Version: do.Version{Inc: 1, N: 5}, New: at(30)})
	before := b.state.Images().All().String()
	for name, body := range map[string]wire.Body{
		"a move that a later one has overtaken":    &wire.ChangingLocation{DO: far, Class: 1, Version: do.Version{Inc: 1, N: 4}, New: at(31)},
		"the move of one of its own objects":       &wire.ChangingLocation{DO: near, Class: 1, Version: do.Version{Inc: 9}, New: at(31)},
		"a new AI of one of its own parents":       &wire.ChangingAI{DO: street, New: tester},
		"a new AI of a parent without children":    &wire.ChangingAI{DO: far, New: tester},
		"the deletion of a row, told to its AI":    &wire.DeleteDisk{DO: near},
		"a report that names no child of a parent": &wire.ChildrenHere{Parent: street},
	} {
		var out wire.Outbox
		require.NoError(t, b.state.Step(wire.Message{To: []do.Channel{do.Children(far)}, From: tester, Body: body}, &out), name)
		require.Empty(t, out.Messages, name)
		require.Equal(t, before, b.state.Images().All().String(), name)
	}
	require.Len(t, listedBelow(t, b.state, street), 2)
}

// A child may report a parent that does not exist yet. The parent's State asks about it after the next lost link, until it is gone. (rule 24)
func TestReportedChildWaitsForItsParent(t *testing.T) {
	b := newBench(t, 0)
	missing, far := do.NewID(1, 7, 7), do.NewID(2, 1, 1)
	lost := &wire.LinkLost{Hosts: []do.Range{do.PartitionRange(do.KindObject, 2)}}
	before := b.state.Images().All()
	step(t, b.state, &wire.ChildrenHere{Parent: missing, Children: []wire.Child{{DO: far, Class: 1, Zone: 1, Version: do.Version{Inc: 1}}}})
	require.Equal(t, []*wire.AskChildren{{Parent: missing, DOs: []do.ID{far}}}, bodiesOf[*wire.AskChildren](step(t, b.state, lost)))
	step(t, b.state, &wire.ChildrenHere{Parent: missing, Gone: []do.ID{far}})
	require.Empty(t, step(t, b.state, lost))
	require.Equal(t, before, b.state.Images().All(), "nothing is left of the parent")
}

// Standbys get an image for each move of a child, so the parent's must not be among them.
func TestMoveOfAChildElsewhereChangesOneImage(t *testing.T) {
	b := newBench(t, 0)
	far, from, to := do.NewID(2, 1, 1), do.Location{Parent: b.ids[0], Zone: 1}, do.Location{Parent: b.ids[0], Zone: 2}
	step(t, b.state, &wire.ChangingLocation{DO: far, Class: 1, Version: do.Version{Inc: 1, N: 1}, New: from})
	b.state.Images().Follow()
	b.state.Images().Changes(math.MaxInt)
	moved := do.Version{Inc: 1, N: 2}
	step(t, b.state, &wire.ChangingLocation{DO: far, Class: 1, Version: moved, Old: from, New: to})
	want := []wire.Image{{Is: wire.ImageChild, Entry: wire.Entry{DO: far, Class: 1, Version: moved, Location: to}}}
	require.Equal(t, want, b.state.Images().Changes(math.MaxInt).Images)
}

// What a State remembers about announced children and refused writes does not grow for ever.
func TestAnnouncementsAndRefusalsAreForgotten(t *testing.T) {
	b := newBench(t, 0)
	street, missing := b.ids[0], do.NewID(1, 7, 7)
	announce := func(parent do.ID, n uint64) {
		step(t, b.state, &wire.Probe{Context: 1, Asker: elsewhere, Mover: do.NewID(2, 1, n), At: parent, Arrival: true, Leaf: true, Class: 1})
	}
	announce(missing, 1)
	step(t, b.state, &wire.DeleteRAM{Context: 1, DO: missing})
	require.Len(t, b.state.Images().All().Images, 3)
	for i := range 3 {
		step(t, b.state, &wire.Tick{Unix: int64(i+1) * int64(time.Minute)})
	}
	for n := range uint64(10) {
		announce(street, n)
	}
	left := b.state.Images().All()
	require.Empty(t, left.Gone)
	require.Len(t, left.Images, 1)
	require.True(t, left.Images[0].Is.Has(wire.ImageExpects))
	require.Empty(t, left.Images[0].Open, "a parent that refuses nobody need not know who comes")
}

// The list of a zone comes in bounded messages, by class and then by DoID. (rule 109)
func TestLongListOfChildrenElsewhere(t *testing.T) {
	b := newBench(t, 0)
	var byClass [2][]do.ID
	for i := range chunkListed + 2 {
		id := do.NewID(2, int64(i+1), 1)
		byClass[i%2] = append(byClass[i%2], id)
		step(t, b.state, &wire.ChangingLocation{DO: id, Class: uint32(i % 2), Version: do.Version{Inc: 1}, New: do.Location{Parent: b.ids[0], Zone: 20}})
	}
	chunks := bodiesOf[*wire.ZonesObjects](step(t, b.state, &wire.GetZonesObjects{Context: 1, Parent: b.ids[0], Zones: []do.Zone{20}}))
	require.Len(t, chunks, 2)
	require.Len(t, chunks[0].List, chunkListed)
	var listed []do.ID
	for _, l := range slices.Concat(chunks[0].List, chunks[1].List) {
		listed = append(listed, l.DO)
	}
	require.Equal(t, slices.Concat(byClass[:]...), listed)
}

// Each object that is asked for is an entry or is gone, in the order of the question and in bounded messages. (rule 82)
func TestEntriesComeInChunks(t *testing.T) {
	b := newBench(t, 2*chunkEntries+3)
	street, movers := b.ids[0], slices.Clone(b.ids[1:])
	slices.Reverse(movers[10:20])
	moved, removed := movers[5], movers[6]
	step(t, b.state, &wire.SetLocation{DO: moved, Location: do.Location{Parent: street, Zone: 21}})
	step(t, b.state, &wire.DeleteRAM{DO: removed})
	var sizes []int
	var entries, gone []do.ID
	for _, chunk := range bodiesOf[*wire.ZoneEntries](step(t, b.state, &wire.AskEntries{Asker: tester, Parent: street, Zones: []do.Zone{20}, DOs: movers})) {
		sizes = append(sizes, len(chunk.Entries))
		for _, e := range chunk.Entries {
			entries = append(entries, e.DO)
		}
		for _, l := range chunk.Gone {
			gone = append(gone, l.DO)
		}
	}
	require.Equal(t, []int{chunkEntries, chunkEntries, 1}, sizes)
	require.Equal(t, slices.Concat(movers[:5], movers[7:]), entries)
	require.Equal(t, []do.ID{moved, removed}, gone)
}

// A long bundle tells a parent in another State once that children come. The moves before do not matter for a leaf, and are not sent along.
func TestLongPlanSendsShortProbesForLeaves(t *testing.T) {
	b := newBench(t, longPlan+1)
	bundle, movers := &wire.Bundle{Context: 1, DO: b.ids[1]}, b.ids[1:]
	to := do.Location{Parent: b.create(t, 0, do.Location{}), Zone: 1}
	for i, id := range movers {
		if i == len(movers)-2 {
			to.Parent = do.NewID(2, 1, 1)
		}
		bundle.Ops = append(bundle.Ops, wire.Op{Kind: wire.OpMove, DO: id, Location: to})
	}
	probes := bodiesOf[*wire.Probe](step(t, b.state, bundle))
	require.Len(t, probes, 1)
	require.True(t, probes[0].Leaf)
	require.Empty(t, probes[0].Plan)
	require.Len(t, bodiesOf[*wire.Done](step(t, b.state, &wire.Probed{Context: probes[0].Context, Mover: probes[0].Mover})), 1)
}
