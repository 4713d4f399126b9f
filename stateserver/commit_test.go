package stateserver

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/wire"
)

// market is three States with purses, and handlers that pay from one to another, buy and sell gems, and move things, all at the
// same time and built on what was true some time ago. Each purse has a stamp, that of the bundle which wrote it last.
type market struct {
	*pairs
	avatar, place *do.Class
	purses        []do.ID
	gems          []do.ID // that are in the world, or may be
	made          int
	bundles       map[uint32]*deal
}

// deal is a bundle, by what it does to purses.
type deal struct {
	writes map[do.ID]entry
	gems   int // more than before
}

// entry replaces one stamp and amount in a purse by others.
type entry struct{ had, stamp, pays int64 }

const (
	gemPrice = 10
	allGold  = 100 // of each purse
)

func newMarket(t *rapid.T, schema *do.Schema) *market {
	m := &market{pairs: newPairs(t, schema), avatar: schema.Class("Avatar"), place: schema.Class("Place"), bundles: make(map[uint32]*deal)}
	for i := range 6 {
		id := do.NewID(do.Partition(i%3+1), int64(i+1), uint64(i+1))
		m.purses = append(m.purses, id)
		name := fields.Pair{Number: m.avatar.FieldByName("Name").Number, Value: fields.AppendString(nil, "")}
		gold := fields.Pair{Number: m.avatar.FieldByName("Gold").Number, Value: fields.AppendInt(nil, allGold)}
		m.ask(id, &wire.Create{DO: id, Class: m.avatar.Number(), Fields: fields.MapOf(name, gold)})
	}
	for len(m.order) > 0 {
		m.deliver()
	}
	return m
}

func (m *market) object(id do.ID) *object { return m.states[id.Partition()-1].objects[id] }

func (m *market) number(o *object, name string) int64 {
	n, _, err := fields.ReadInt(o.value(m.avatar.FieldByName(name).Slot))
	require.NoError(m.t, err)
	return n
}

// write adds a step that pays into a purse, or out of it, as it is now; by the time that it arrives it may be another.
func (m *market) write(context uint32, b *wire.Bundle, id do.ID, pays int64) {
	o := m.object(id)
	e := entry{had: m.number(o, "Secret"), stamp: int64(context) + 1000, pays: pays}
	set := fields.MapOf(
		fields.Pair{Number: m.avatar.FieldByName("Gold").Number, Value: fields.AppendInt(nil, m.number(o, "Gold")+pays)},
		fields.Pair{Number: m.avatar.FieldByName("Secret").Number, Value: fields.AppendInt(nil, e.stamp)},
	)
	b.Ops = append(b.Ops, wire.Op{Kind: wire.OpSet, DO: id, Fields: set, Had: fieldset.Had(m.avatar, set, o.value)})
	m.bundles[context].writes[id] = e
}

// act sends what a handler does.
func (m *market) act(context uint32) {
	t := m.t
	who := rapid.Permutation(m.purses).Draw(t, "purses")
	b := &wire.Bundle{Context: context, DO: who[0]}
	d := &deal{writes: make(map[do.ID]entry)}
	m.bundles[context] = d
	switch rapid.IntRange(0, 5).Draw(t, "deal") {
	case 0, 1:
		m.write(context, b, who[0], -3)
		m.write(context, b, who[1], 3)
	case 2:
		m.write(context, b, who[0], -5)
		m.write(context, b, who[1], 2)
		m.write(context, b, who[2], 3)
	case 3:
		m.made++
		gem := do.NewID(do.Partition(rapid.IntRange(1, 3).Draw(t, "where")), int64(1000-m.made), uint64(1000+m.made))
		m.gems = append(m.gems, gem)
		m.write(context, b, who[0], -gemPrice)
		d.gems = 1
		at := do.Location{Parent: rapid.SampledFrom(m.purses).Draw(t, "parent"), Zone: 1}
		b.Ops = append(b.Ops, wire.Op{Kind: wire.OpCreate, DO: gem, Class: m.place.Number(), Location: at, Fields: fields.EmptyMap()})
	case 4:
		if len(m.gems) > 0 {
			m.write(context, b, who[0], gemPrice)
			d.gems = -1
			b.Ops = append(b.Ops, wire.Op{Kind: wire.OpDelete, DO: rapid.SampledFrom(m.gems).Draw(t, "gem")})
			break
		}
		fallthrough
	default:
		m.write(context, b, who[0], 0)
		for _, id := range who[1:3] {
			at := do.Location{Parent: rapid.SampledFrom(m.purses).Draw(t, "parent"), Zone: 2}
			b.Ops = append(b.Ops, wire.Op{Kind: wire.OpMove, DO: id, Location: at})
		}
	}
	m.ask(b.DO, b)
}

// judge compares with the plain thing: the bundles that were done, one after the other.
func (m *market) judge() {
	t := m.t
	gold, gems := int64(0), 0
	stamps := make(map[do.ID]int64)
	for _, id := range m.purses {
		stamps[id] = int64(7) // the default
	}
	purses := make(map[do.ID]int64)
	open := make(map[uint32]*deal)
	for context, d := range m.bundles {
		require.Len(t, m.answers[context], 1, "answers to bundle %d", context)
		if _, ok := m.answers[context][0].(*wire.Done); ok {
			open[context] = d
		}
	}
	for len(open) > 0 {
		before := len(open)
		for _, context := range slices.Sorted(maps.Keys(open)) {
			next := true
			for id, e := range open[context].writes {
				next = next && stamps[id] == e.had
			}
			if !next {
				continue
			}
			for id, e := range open[context].writes {
				stamps[id] = e.stamp
				purses[id] += e.pays
			}
			gems += open[context].gems
			delete(open, context)
		}
		require.Less(t, len(open), before, "there is no order in which these bundles can have been done: %v", slices.Collect(maps.Keys(open)))
	}
	for _, id := range m.purses {
		o := m.object(id)
		require.Equal(t, allGold+purses[id], m.number(o, "Gold"), "gold of %v", id)
		require.Equal(t, stamps[id], m.number(o, "Secret"), "stamp of %v", id)
		gold += m.number(o, "Gold")
	}
	for i, s := range m.states {
		require.Empty(t, s.waits.lines, "State %d", i+1)
		require.Empty(t, s.moves.pending, "State %d", i+1)
		require.Empty(t, s.moves.asked, "State %d", i+1)
		require.Empty(t, s.coordinator.open, "State %d", i+1)
		require.Empty(t, s.participant.open, "State %d", i+1)
	}
	require.Equal(t, int64(allGold*len(m.purses)), gold+int64(gemPrice*gems), "gold and gems")
}

// TestKilledWorld ends all three States at any moment. In what was kept of them each bundle was done whole or not at all.
func TestKilledWorld(t *testing.T) {
	schema := readSchema(t, "testdata/world.dc")
	rapid.Check(t, func(t *rapid.T) {
		m := newMarket(t, schema)
		m.remains = &Remains{}
		for _, s := range m.states {
			s.Images().Follow()
			m.keep(s)
		}
		for context := range uint32(rapid.IntRange(1, 30).Draw(t, "bundles")) {
			m.act(context + 1)
			for len(m.order) > 0 && rapid.IntRange(0, 12).Draw(t, "go on") > 0 {
				m.deliver()
			}
			if rapid.IntRange(0, 9).Draw(t, "time passes") == 0 {
				m.pass(time.Millisecond)
			}
			if rapid.IntRange(0, 9).Draw(t, "killed") > 0 {
				continue
			}
			m.restart()
			gold, gems := int64(0), 0
			for _, id := range m.purses {
				require.NotNil(t, m.object(id), "%v", id)
				gold += m.number(m.object(id), "Gold")
			}
			for _, id := range m.gems {
				if m.object(id) != nil {
					gems++
				}
			}
			require.Equal(t, int64(allGold*len(m.purses)), gold+int64(gemPrice*gems), "gold and gems")
			m.agree()
		}
	})
}

// TestBundlesOverStates gives random bundles to three States at the same time, with their messages in any order between pairs, and
// links that are lost. What was done was done whole, as if one after the other, each bundle has one answer, and nothing is held in the end.
func TestBundlesOverStates(t *testing.T) {
	schema := readSchema(t, "testdata/world.dc")
	done, refusals := 0, make(map[wire.Code]int)
	rapid.Check(t, func(t *rapid.T) {
		m := newMarket(t, schema)
		for context := range uint32(rapid.IntRange(10, 40).Draw(t, "bundles")) {
			m.act(context + 1)
			for len(m.order) > 0 && rapid.IntRange(0, 12).Draw(t, "go on") > 0 {
				m.deliver()
				m.acyclic()
			}
			switch rapid.IntRange(0, 20).Draw(t, "else") {
			case 0:
				a := rapid.IntRange(0, 2).Draw(t, "link")
				m.cut(a, (a+1)%3)
			case 1, 2, 3:
				m.pass(time.Millisecond)
			}
		}
		m.answerAll(len(m.bundles))
		m.judge()
		for _, a := range m.answers {
			if f, ok := a[0].(*wire.Failed); ok {
				refusals[f.Code]++
			} else {
				done++
			}
		}
	})
	t.Logf("%d done, refused: %v", done, refusals)
	require.Greater(t, done, 100)
	require.Greater(t, refusals[wire.CodeConflict], 10)
}
