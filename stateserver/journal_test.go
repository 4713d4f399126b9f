package stateserver

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

func (s loneState) setPlain(id do.ID, name string, value int) {
	set := wire.Set{Context: 1, DO: id, Fields: fieldsOf(s.field("Avatar", name), strconv.Itoa(value))}
	s.give(tester, id, &wire.SetEach{Sets: []wire.Set{set}})
}

func journaledAvatar(t *testing.T) (loneState, do.ID) {
	s := newLoneState(t, "world.dc")
	id := s.avatar(1, nil)
	s.Images().Follow()
	s.Images().Journal(false)
	return s, id
}

func TestTheJournalHasPlainStepsOnlyWhenItAsks(t *testing.T) {
	s, id := journaledAvatar(t)

	s.setPlain(id, "Turn", 1)
	require.Nil(t, s.Images().Journal(false))
	require.Len(t, s.Images().Journal(true).Images, 1)
	require.Nil(t, s.Images().Journal(true))

	s.setPlain(id, "HP", 1)
	require.Len(t, s.Images().Journal(false).Images, 1)
}

func TestTheJournalHasEachStoredLatestValue(t *testing.T) {
	s := newLoneState(t, "stored/shop.dc")
	id := do.NewID(1, 1, 1)
	s.give(tester, id, &wire.Create{DO: id, Class: s.schema.Class("Hero").Number(), AI: tester})
	s.Images().Follow()
	s.Images().Journal(false)

	set := wire.Set{Context: 1, DO: id, Fields: fieldsOf(s.field("Hero", "Turn"), "1")}
	s.give(tester, id, &wire.SetEach{Sets: []wire.Set{set}})
	require.NotNil(t, s.Images().Journal(false))
}

func TestNoStepIsNewerThanTheJournalsVersion(t *testing.T) {
	s, id := journaledAvatar(t)
	s.give(tester, id, &wire.Create{
		DO: do.NewID(1, 9, 9), Class: s.schema.Class("Place").Number(),
		Fields: fieldsOf(s.field("Place", "Title"), `""`),
	})
	s.give(tester, id, &wire.SetLocation{DO: id, Location: do.Location{Parent: do.NewID(1, 9, 9), Zone: 1}})

	var journaled do.Version
	for step := range 3 * looseJump {
		if r := s.Images().Journal(false); r != nil {
			for _, img := range r.Images {
				if img.Entry.DO == id {
					journaled = img.Entry.Version
				}
			}
		}
		s.setPlain(id, "Turn", step)
		require.Positive(t, journaled.Compare(s.objects[id].version()))
	}
}

// Until a new journal is complete, the next daemon reads it after the old one, which still has the object.
func TestANewJournalHasTheLastDeletions(t *testing.T) {
	s, id := journaledAvatar(t)
	s.give(tester, id, &wire.DeleteRAM{DO: id})

	s.Images().Follow()
	require.Contains(t, s.Images().Journal(false).Gone, id)
}

func TestANewJournalGetsTheWorldInPagesAndEachChangeAtOnce(t *testing.T) {
	s := newLoneState(t, "world.dc")
	var last do.ID
	for n := range 2*journalPage + 1 {
		last = s.avatar(n+1, nil)
	}
	s.Images().Follow()
	s.setPlain(last, "HP", 1)

	first := s.Images().Journal(false).Images
	require.Len(t, first, journalPage+1)
	require.Equal(t, last, first[journalPage].Entry.DO)

	require.Len(t, s.Images().Journal(false).Images, journalPage)
	require.Len(t, s.Images().Journal(false).Images, 1)
	require.Nil(t, s.Images().Journal(false))
}

func TestTheJournalKeepsAnObjectWhoseRowIsBeingRead(t *testing.T) {
	s := newLoneState(t, "world.dc")
	id, class := do.NewID(1, 1, 1), s.schema.Class("Avatar").Number()
	turn := fieldsOf(s.field("Avatar", "Turn"), "7")
	left := wire.Image{
		Is: wire.ImageAsleep, Entry: wire.Entry{DO: id, Class: class, AI: tester, Fields: turn},
		Row: []wire.RowImage{{Class: class}},
	}
	s.Start(new(wire.Outbox))
	s.Images().Follow()
	s.give(tester, id, &wire.Replica{Images: []wire.Image{left}})
	s.give(tester, id, &wire.AskHeld{AI: tester})
	require.Contains(t, s.restorer.loading, id)

	var remains Remains
	remains.Add(s.Images().Journal(false))
	again, err := remains.Asleep(s.schema, true)
	require.NoError(t, err)
	require.Equal(t, []wire.Image{left}, again.Images)
}
