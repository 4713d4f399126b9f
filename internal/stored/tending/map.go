package tending

import (
	"fmt"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// PageZones is how many zones are read at once.
const PageZones = 64

// Map is a paged parent, for the time of one operation.
type Map struct {
	Parent do.ID
	// Schema returns the present schema. An update may add a class while the operation runs.
	Schema func() (*do.Schema, error)
	// Ask sends the request that build makes, and waits for its answer. The error of a refusal wraps its wire.Code.
	Ask func(to do.Channel, build func(context uint32) wire.Body) (wire.Body, error)
	// Sleep waits.
	Sleep func(time.Duration) error
	// CaughtUp says that the States have written their postponed changes for this operation. Once is enough: only
	// objects in memory have such changes, and a reset never removes the row of one.
	CaughtUp bool

	partitions int // of the cluster, as the last survey has told
}

// Zone describes what is stored of a zone.
type Zone struct {
	Zone      do.Zone
	Things    int // at any depth
	Generated bool
	Changed   bool
	Phase     wire.ZonePhase
}

// Describe describes at most PageZones different zones.
func (m *Map) Describe(zones []do.Zone) ([]Zone, error) {
	all, err := m.read(zones, false, nil)
	if err != nil {
		return nil, err
	}

	list := make([]Zone, len(all))
	for i, c := range all {
		list[i] = Zone{
			Zone: c.at.Zone, Things: countThings(c.rows), Generated: len(c.marks) > 0, Changed: c.changed(),
			Phase: c.status.Phase,
		}
	}
	return list, nil
}

// Overfull returns those of some zones that stay closed because they have too many things.
func (m *Map) Overfull(zones []do.Zone) (overfull []do.Zone, err error) {
	statuses, err := m.survey(wire.SurveyZones{Zones: zones})
	for i, status := range statuses {
		if status.Phase == wire.ZoneTooLarge {
			overfull = append(overfull, zones[i])
		}
	}
	return overfull, err
}

// ask is Map.Ask for an answer of the type A.
func ask[A wire.Body](m *Map, to do.Channel, build func(context uint32) wire.Body) (answer A, err error) {
	body, err := m.Ask(to, build)
	if err != nil {
		return answer, err
	}
	answer, ok := body.(A)
	if !ok {
		return answer, fmt.Errorf("%s has answered with %s", to, body.Type())
	}
	return answer, nil
}

// survey asks the parent's State about some zones.
func (m *Map) survey(question wire.SurveyZones) ([]wire.SurveyedZone, error) {
	if m.Parent.IsZero() {
		return nil, &wire.Error{Code: wire.CodeNoObject, Text: "no parent is given"}
	}

	answer, err := ask[*wire.ZonesSurveyed](m, do.ObjectChannel(m.Parent), func(context uint32) wire.Body {
		q := question
		q.Context = context
		q.Parent = m.Parent
		return &q
	})
	if err != nil {
		return nil, err
	}

	m.partitions = int(answer.Partitions)
	return answer.Zones, nil
}

// flush waits until the database has the changes that all States have made to persistent objects. It follows a survey.
func (m *Map) flush() error {
	flushed := make(map[do.Partition]bool)
	for n := range m.partitions {
		if flushed[do.Partition(n)] {
			continue
		}

		to := do.PartitionChannel(do.Partition(n))
		answer, err := ask[*wire.PlacesFlushed](m, to, func(context uint32) wire.Body {
			return &wire.FlushPlaces{Context: context, Postponed: !m.CaughtUp}
		})
		if err != nil {
			return err
		}
		for _, p := range answer.Partitions {
			flushed[p] = true
		}
	}

	m.CaughtUp = true
	return nil
}
