package clientagent

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

func TestSessionFindsEachObjectThatItOwns(t *testing.T) {
	owner := new(session)
	objects := make([]*object, 3*fewOwned)
	for i := range objects {
		objects[i] = &object{id: do.WellKnown(uint64(i + 1))}
	}
	check := func() {
		for _, o := range objects {
			require.Equal(t, o.ownedBy(owner), owner.ownedObject(o.id) == o, o.id)
		}
	}

	for _, o := range objects {
		o.owner = &knownObject{t: owner, o: o}
		owner.addOwned(o)
		check()
	}

	owner.addOwned(objects[5]) // it passes from the session to the same one
	owner.removeOwned(objects[5])
	check()

	for _, o := range objects {
		o.owner = nil
		owner.removeOwned(o)
		check()
	}
	require.Empty(t, owner.owned)
}

func TestWatchListKeepsNothingOfEmptyFields(t *testing.T) {
	l := watchList{named: map[do.ID]map[fields.Number][]do.ID{}}
	hero, friend, foe := do.WellKnown(1), do.WellKnown(2), do.WellKnown(3)
	l.name(hero, 1, []do.ID{friend})
	l.name(hero, 2, []do.ID{foe})

	l.name(hero, 1, nil)
	require.Equal(t, []do.ID{foe}, l.wanted())
	l.name(hero, 2, nil)
	require.Empty(t, l.named)
}
