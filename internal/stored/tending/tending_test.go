package tending

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/wire"
)

// Whole resets are tested in otpdtest, in the generated games and in the simulation.

type Rock struct {
	do.Object `do:"persistent"`
	Ore       int32 `do:"required,db"`
	Beacon    bool  `do:"required,db,awake"`
}

var land = do.WellKnown(1)

// quarry answers for a world whose zones sleep, and have only rocks.
type quarry struct {
	Map
	class   *do.Class
	rows    []wire.DBObject // in the order of the index
	queries int
}

func newQuarry(t *testing.T) *quarry {
	r := do.NewRegistry()
	require.NoError(t, r.Class(Rock{}))

	q := &quarry{class: r.Schema().Class("Rock")}
	q.Map = Map{Parent: land, Ask: q.ask, Schema: func() (*do.Schema, error) { return r.Schema(), nil }}
	return q
}

// behind returns the index of the first row after a place and an id.
func (q *quarry) behind(place string, id do.ID) int {
	i, _ := slices.BinarySearchFunc(q.rows, id, func(row wire.DBObject, id do.ID) int {
		return cmp.Or(strings.Compare(placeOf(&row), place), row.DO.Compare(id), -1)
	})
	return i
}

func (q *quarry) add(at do.Location, beacon bool) {
	row := wire.DBObject{DO: do.NewID(1, 1, uint64(len(q.rows))), Fields: fields.MapOf(
		fields.Pair{Number: q.class.FieldByName("Ore").Number, Value: fields.AppendInt(nil, 5)},
		fields.Pair{Number: q.class.FieldByName("Beacon").Number, Value: fields.AppendBool(nil, beacon)},
		fields.Pair{Number: decl.PlaceField, Value: fields.AppendString(nil, at.String())},
	)}
	q.rows = slices.Insert(q.rows, q.behind(at.String(), row.DO), row)
}

func (q *quarry) ask(_ do.Channel, build func(uint32) wire.Body) (wire.Body, error) {
	switch b := build(1).(type) {
	case *wire.SurveyZones:
		asleep := []wire.SurveyedZone{{Phase: wire.ZoneAsleep, Ticket: 1}}
		return &wire.ZonesSurveyed{Zones: slices.Repeat(asleep, len(b.Zones))}, nil
	case *wire.DBSelect:
		q.queries++
		if b.Class != q.class.Number() {
			return new(wire.DBFound), nil
		}
		place, _, err := fields.ReadString(b.Order[0].Value)
		rows := q.rows[q.behind(string(place), b.After):]
		return &wire.DBFound{Objects: rows[:min(len(rows), int(b.Limit))]}, err
	}
	return new(wire.Done), nil
}

// If this fails, all zones that users have stored would count as changed.
func TestTheMarkOfAZoneStaysTheSame(t *testing.T) {
	q, at := newQuarry(t), do.Location{Parent: land, Zone: 7}
	q.add(at, false)
	q.add(at, true)

	var d Digest
	for _, row := range q.rows {
		d.Add(DigestOf(row.DO, q.class, row.Fields))
	}
	require.Equal(t, "00008955-06f6-8edb-be68-56b63ff9677e", d.Mark(at).String())
}

func TestPagesHaveEachZoneAndEachRowOnce(t *testing.T) {
	for seed := range uint64(10) {
		q, random := newQuarry(t), rand.New(rand.NewPCG(seed, 0))
		want := map[do.Zone]int{}
		for range 3000 {
			at := do.Location{Parent: land, Zone: do.Zone(random.Uint32N(1 << random.UintN(3*uint(seed)+1)))}
			if random.IntN(5) == 0 {
				at.Parent = do.WellKnown(10) // whose text begins with that of land
			} else {
				want[at.Zone]++
			}
			q.add(at, false)
		}

		got := map[do.Zone]int{}
		require.NoError(t, q.EachPage(func(zones []do.Zone) error {
			page, err := q.Describe(zones)
			for _, z := range page {
				got[z.Zone] += z.Things
			}
			return err
		}))
		require.Equal(t, want, got)
		require.Less(t, q.queries, 30+len(want)/4, "zones share their queries")

		scattered, err := q.Describe([]do.Zone{1, 10, 3, 77, 9})
		require.NoError(t, err)
		for _, z := range scattered {
			require.Equal(t, want[z.Zone], z.Things)
		}
	}
}

func TestAnAwakeFieldHoldsAZoneThatItHasNotWokenYet(t *testing.T) {
	q := newQuarry(t)
	q.add(do.Location{Parent: land, Zone: 1}, true)
	q.add(do.Location{Parent: land, Zone: 2}, false)

	outcomes, err := q.Tend([]do.Zone{1, 2}, Reset, false)
	require.NoError(t, err)
	require.Equal(t, []Outcome{{Zone: 1, Spared: Held}, {Zone: 2, Removed: 1}}, outcomes)
}
