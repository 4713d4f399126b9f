package player

import (
	"fmt"
	"math"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository/clientcore"
	"github.com/otpd/otpd/internal/repository/clientcore/playback"
	"github.com/otpd/otpd/internal/repository/clientcore/stage"
	"github.com/otpd/otpd/wire"
)

// launch is a projectile of an input. It is no command of its own, since a near server's object could overtake that.
type launch struct {
	Class string           `json:"class"`
	Path  []map[string]any `json:"path"`
	Every float64          `json:"every"` // milliseconds between two points
}

// flight is a launch that was checked.
type flight struct {
	class  *do.Class
	points []position
	every  float64
}

// at returns the position at an age. After the last point it goes straight on.
func (f flight) at(age float64) any {
	i := min(max(int(age/f.every), 0), len(f.points)-2)
	return f.points[i].towards(f.points[i+1], age/f.every-float64(i))
}

func (p *player) parseFlights(launches []launch) ([]flight, error) {
	if len(launches) > 0 && p.unmatched()+len(launches) > maxOpen {
		return nil, refuse(wire.CodeOverload, "at most %d projectiles can wait for their objects", maxOpen)
	}

	var flights []flight
	for i, l := range launches {
		class, err := p.class(l.Class)
		if err != nil {
			return nil, err
		}
		f, err := l.parse(class)
		if err != nil {
			return nil, fmt.Errorf("launch[%d]: %w", i, err)
		}
		flights = append(flights, f)
	}
	return flights, nil
}

// unmatched returns how many launched projectiles have no object.
func (p *player) unmatched() (n int) {
	for _, track := range p.timeline().Play.Tracks {
		if track.Unmatched() {
			n++
		}
	}
	return n
}

func (l launch) parse(class *do.Class) (flight, error) {
	f := class.Marked(fields.Position)
	if f == nil {
		return flight{}, refuse(wire.CodeNoField, "%s has no position", class)
	}
	if len(l.Path) < 2 || l.Every < 1 {
		return flight{}, refuse(wire.CodeMalformed, "want a path of two or more positions, and every of at least 1 ms")
	}

	result := flight{class: class, every: l.Every}
	for i, point := range l.Path {
		value, err := wire.ParseFieldJSON(withType(f, f.Type.Bare()), point)
		if err != nil {
			return flight{}, refuse(wire.CodeValue, "path[%d]: %v", i, err)
		}
		result.points = append(result.points, positionOf(f.Type, value))
	}
	return result, nil
}

// launch draws a projectile of the shooter's last input.
func (p *player) launch(shooter *object, f flight) {
	queue := shooter.steering.queue
	input := queue.Last()
	projectile := &stage.Projectile{
		Origin: stage.Origin{By: shooter.record.ID, Input: input},
		Class:  f.class.Name(),
		Fits:   func(o *clientcore.Object) bool { return slices.Contains(lineage(o.Class), f.class.Name()) },
	}

	p.timeline().Launch(projectile, shooter.record.At, playback.Flight{
		Path:  f.at,
		Used:  func() bool { return queue.Used(input) },
		Leads: f.class.FieldByName("Rewind") != nil,
		Apart: func(a, b any) float64 {
			from, to := a.(position), b.(position)
			return math.Hypot(to.number("X")-from.number("X"), to.number("Y")-from.number("Y"))
		},
	})
}
