package stateserver

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

type noRowWaiters struct{ rowWaiters }

func (noRowWaiters) rowWritten(do.ID, *wire.Outbox) {}

func TestRowWithoutAnObjectIsListedBelowItsUnwrittenPlace(t *testing.T) {
	rs := newRows(&env{reading: new(zoneReads)}, noRowWaiters{})
	id := do.NewID(1, 1, 1)
	cellar, attic := do.Location{Parent: do.WellKnown(1), Zone: 1}, do.Location{Parent: do.WellKnown(2), Zone: 1}
	placeIn := func(at do.Location) []fields.Pair { return []fields.Pair{placePair(at.String())} }
	onlyBelow := func(at do.Location, why string) {
		t.Helper()
		require.Len(t, rs.goneBelow, 1, why)
		require.Equal(t, []*rowWriter{rs.all[id]}, slices.Collect(rs.goneBelow[at.Parent.String()].All), why)
	}

	w := rs.writeGone(id, 1, placeIn(cellar))
	onlyBelow(cellar, "it has left memory")

	w.inFlight, w.dirty, w.group = w.dirty, nil, nil
	rs.place(w, placeIn(attic)...)
	onlyBelow(attic, "the newer place counts")
	rs.landed(w, wire.CodeOK, "", nil)
	onlyBelow(attic, "only the older place is written")

	w.inFlight, w.dirty, w.group = w.dirty, nil, nil
	rs.landed(w, wire.CodeOK, "", nil)
	require.Empty(t, rs.goneBelow, "the database has it")

	image := []wire.RowImage{{Fields: fields.MapOf(placeIn(cellar)...)}}
	rs.takeImage(id, image, true)
	onlyBelow(cellar, "a standby has heard of it")
	rs.takeImage(id, nil, true)
	require.Empty(t, rs.goneBelow, "a standby has heard that it is written")

	rs.takeImage(id, image, true)
	rs.attach(&object{id: id, class: new(class)}, 0)
	require.Empty(t, rs.goneBelow, "its object is back")
}
