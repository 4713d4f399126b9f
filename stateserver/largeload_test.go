package stateserver

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// harbour is a State that loads a tree of chests from a database which answers in order, at a fixed pace. It gets a Tick only when it
// asks for one, or with an answer.
type harbour struct {
	t         testing.TB
	s         *State
	now       time.Duration
	chest     uint32
	below     map[string][]wire.DBObject // by the beginning of their places
	rows      int
	questions []*wire.DBSelect
	asked     int // questions about chests
	mostOpen  int
	orders    int // to other States
}

// newHarbour makes a tree in which each chest of a level has that many children. The last ones have been emptied.
func newHarbour(t testing.TB, partitions []do.Partition, levels ...int) *harbour {
	schema := readSchema(t, "testdata/stored/places.dc")
	h := &harbour{t: t, now: time.Hour, chest: schema.Class("Chest").Number(), below: map[string][]wire.DBObject{}}
	h.s = started(t, Config{Instance: do.WellKnown(9), Partitions: partitions, Epoch: 1, Schema: schema})
	h.s.partitions = 2
	var fill func(parent do.ID, levels []int)
	fill = func(parent do.ID, levels []int) {
		for i := 0; len(levels) > 0 && i < levels[0]; i++ {
			h.rows++
			id, at := do.NewID(0, 1, uint64(h.rows)), do.Location{Parent: parent, Zone: 1}
			row := wire.DBObject{DO: id, Class: h.chest, Row: 1, Fields: fields.MapOf(placePair(at.String()), isParent)}
			h.below[parent.String()] = append(h.below[parent.String()], row)
			fill(id, levels[1:])
		}
	}
	fill(do.WellKnown(1), levels)
	h.step(&wire.Tick{Unix: int64(h.now)})
	h.step(&wire.Create{Context: 1, DO: do.WellKnown(1), Class: schema.Class("Place").Number()})
	return h
}

func (h *harbour) step(b wire.Body) {
	out := step(h.t, h.s, b)
	h.questions = append(h.questions, bodiesOf[*wire.DBSelect](out)...)
	h.mostOpen, h.orders = max(h.mostOpen, len(h.questions)), h.orders+len(bodiesOf[*wire.PageZone](out))
}

// run lets some time pass, or less if the world is loaded by then. pace is the time for one question.
func (h *harbour) run(limit, pace time.Duration) (took time.Duration) {
	began := h.now
	for h.now < began+limit && len(h.s.paging.byID) > 0 {
		if len(h.questions) == 0 {
			h.now = max(h.now+1, time.Duration(h.s.Next()))
			h.step(&wire.Tick{Unix: int64(h.now)})
			continue
		}
		q := h.questions[0]
		found := &wire.DBFound{Context: q.Context}
		if h.questions = h.questions[1:]; q.Class == h.chest {
			rows := h.below[strings.TrimSuffix(placeOf(q.Where[0].Value), "/")]
			for len(rows) > 0 && rows[0].DO.Compare(q.After) <= 0 {
				rows = rows[1:]
			}
			found.Objects, h.asked = rows[:min(len(rows), pageRows)], h.asked+1
		}
		h.now += pace
		h.step(&wire.Tick{Unix: int64(h.now)})
		h.step(found)
	}
	return h.now - began
}

func (h *harbour) requireLoaded() {
	require.Zero(h.t, h.s.Counters().Zones)
	require.EqualValues(h.t, h.rows+1, h.s.Counters().Objects)
}

var bothPartitions = []do.Partition{0, 1}

// Reading all of it takes much longer than a question may stay open.
func TestEachParentOfALargeWorldIsReadOnce(t *testing.T) {
	h := newHarbour(t, bothPartitions, 100, 30)
	h.run(time.Minute, 2*time.Millisecond)
	h.requireLoaded()
	require.Equal(t, h.rows+1, h.asked)
	require.Less(t, h.mostOpen, 2*mostQuestions, "logins and writes wait behind these")
}

func TestLoadingGoesOnAfterAllOpenQuestionsWereLost(t *testing.T) {
	h := newHarbour(t, bothPartitions, 400)
	for len(h.questions) < mostQuestions {
		h.run(1, time.Millisecond)
	}
	h.questions = nil
	require.Less(t, h.run(time.Minute, time.Millisecond), 9*time.Second)
	h.requireLoaded()
}

// So many parents wait for their children that they are not looked at in each Step.
func TestManyParentsThatWaitForChildrenNeedNoRepeatedOrder(t *testing.T) {
	h := newHarbour(t, bothPartitions, 2*longIdle, 1)
	require.Less(t, h.run(time.Minute, time.Microsecond), 100*time.Millisecond)
	h.requireLoaded()
}

// The State of the other partition is behind. Each order that reaches it too often would put it further behind.
func TestOrdersAreRepeatedAtALimitedRate(t *testing.T) {
	h := newHarbour(t, []do.Partition{0}, 100, 30)
	h.run(3*time.Second, 0)
	h.orders = 0
	h.run(4*time.Second, 0)
	require.InDelta(t, 4*mostRepeats, h.orders, mostRepeats)
}

// BenchmarkLoadParents shows whether the time for each parent grows with their number.
func BenchmarkLoadParents(b *testing.B) {
	for _, houses := range []int{1_000, 10_000, 50_000} {
		b.Run(fmt.Sprint(houses), func(b *testing.B) {
			for b.Loop() {
				h := newHarbour(b, bothPartitions, houses/100, 100, 1)
				h.run(time.Hour, 100*time.Microsecond)
				h.requireLoaded()
			}
			b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(b.N*2*houses), "µs/parent")
		})
	}
}
