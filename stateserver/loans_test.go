package stateserver

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

const (
	plainClasses = `
dclass Cart {};
dclass Crab { int32 X = 0 required broadcast; //! latest
};`
	hidingClasses = plainClasses + `
dclass Ship { uint8 Fogged ram broadcast /*4 hidden */; //! type="bool"
};
dclass Rogue : Crab { uint8 Stealth ram broadcast /*4 hidden */; //! type="bool"
};`
)

// lender is a State with the partition of the roots and one more, whose objects ticker runs.
type lender struct {
	*State
	t    *testing.T
	made uint64
}

func newLender(t *testing.T, classes string) *lender {
	schema, err := do.ParseSchema([]byte(classes))
	require.NoError(t, err)

	partitions := []do.Partition{do.WellKnown(10).Partition(), 1}
	cfg := Config{Instance: do.WellKnown(1), Partitions: partitions, Epoch: 1, Schema: schema}
	return &lender{State: started(t, cfg), t: t}
}

// stack creates objects of some classes, each below the one before, and returns the last one.
func (l *lender) stack(parent do.ID, classes ...string) do.ID {
	for _, name := range classes {
		l.made++
		create := &wire.Create{
			DO: do.NewID(1, 1, l.made), Class: l.schema.Class(name).Number(), AI: ticker, Fields: fields.EmptyMap(),
		}
		if !parent.IsZero() {
			create.Location = do.Location{Parent: parent, Zone: 1}
		}

		l.moves.cleared = true // no other State is there to answer a probe
		out := step(l.t, l.State, create)
		require.NotNil(l.t, l.objects[create.DO], "%v", out)
		parent = create.DO
	}
	return parent
}

// walk sends a set with the step of a crab.
func (l *lender) walk(set wire.Set) []wire.Message {
	set.Context = 1
	set.Fields = fieldsOf(l.schema.Class("Crab").FieldByName("X"), "1")

	var out wire.Outbox
	require.NoError(l.t, l.Step(wire.Message{From: ticker, Body: &wire.SetEach{Sets: []wire.Set{set}}}, &out))
	return out.Messages
}

func (l *lender) lends(id do.ID, paced bool) bool {
	out := l.walk(wire.Set{DO: id, Borrow: 1, Paced: paced})
	return bodiesOf[*wire.DoneEach](out)[0].Sets[0].Lent
}

func (l *lender) recallsAtReport(id do.ID) bool {
	out := l.walk(wire.Set{DO: id, Serial: l.objects[id].serial + 1})
	return len(bodiesOf[*wire.RecallLoan](out)) > 0
}

func TestOnlyWhatNothingCanHideIsLent(t *testing.T) {
	for name, c := range map[string]struct {
		top     do.ID
		classes []string
		lent    bool
	}{
		"on a cart":                       {do.ID{}, []string{"Cart", "Cart", "Crab"}, true},
		"below a root that nobody made":   {do.WellKnown(10), []string{"Cart", "Crab"}, true},
		"a rogue that does not hide":      {do.ID{}, []string{"Cart", "Rogue"}, false},
		"on a ship that does not hide":    {do.ID{}, []string{"Ship", "Crab"}, false},
		"on a cart on a ship":             {do.WellKnown(10), []string{"Ship", "Cart", "Crab"}, false},
		"below a parent in another State": {do.NewID(2, 1, 1), []string{"Cart", "Crab"}, false},
		"below a parent that is missing":  {do.NewID(1, 1, 99), []string{"Cart", "Crab"}, false},
		"too deep to search":              {do.ID{}, append(slices.Repeat([]string{"Cart"}, 20), "Crab"), false},
	} {
		l := newLender(t, hidingClasses)
		require.Equal(t, c.lent, l.lends(l.stack(c.top, c.classes...), true), name)
	}
}

func TestRootOfAnotherStateMayHide(t *testing.T) {
	for classes, lent := range map[string]bool{plainClasses: true, hidingClasses: false} {
		schema, err := do.ParseSchema([]byte(classes))
		require.NoError(t, err)

		cfg := Config{Instance: do.WellKnown(1), Partitions: []do.Partition{1}, Epoch: 1, Schema: schema}
		l := &lender{State: started(t, cfg), t: t}
		require.Equal(t, lent, l.lends(l.stack(do.WellKnown(10), "Cart", "Crab"), true))
	}
}

// Such an AI would go on sending the steps of a passenger while it moves the cart into a hidden place.
func TestAIOfAnEarlierReleaseBorrowsNothingInAGameThatHides(t *testing.T) {
	l := newLender(t, hidingClasses)
	require.False(t, l.lends(l.stack(do.ID{}, "Cart", "Crab"), false))
}

func TestLoanIsRecalledOnceAnAncestorCanHide(t *testing.T) {
	l := newLender(t, hidingClasses)
	root := do.WellKnown(10)
	crab := l.stack(root, "Cart", "Crab")
	require.True(t, l.lends(crab, true))
	require.False(t, l.recallsAtReport(crab))

	step(t, l.State, &wire.Create{DO: root, Class: l.schema.Class("Ship").Number(), Fields: fields.EmptyMap()})
	require.True(t, l.recallsAtReport(crab))
}

func TestFirstHiddenFieldEndsOnlyTheLoansOfEarlierReleases(t *testing.T) {
	for _, paced := range []bool{false, true} {
		l := newLender(t, plainClasses)
		crab := l.stack(do.ID{}, "Cart", "Crab")
		require.True(t, l.lends(crab, paced))

		step(t, l.State, &wire.SchemaRecord{Version: 2, Text: []byte(hidingClasses)})
		require.NotNil(t, l.schema.Class("Ship"))
		require.Equal(t, !paced, l.recallsAtReport(crab))
	}
}
