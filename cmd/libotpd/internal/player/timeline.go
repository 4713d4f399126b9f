package player

import (
	"context"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/stage"
)

// timeline starts the timeline at its first use.
func (p *player) timeline() *stage.Stage {
	if p.stage == nil {
		p.stage = stage.New(p.core, p.shapeOf)
	}
	return p.stage
}

func (p *player) shapeOf(record *repository.Object, served *do.Field) stage.Shape {
	f, known := p.fieldOf(record, served)
	if !known {
		return nil
	}
	return shape(f)
}

// drawn is an object as one frame shows it.
type drawn struct {
	Key      int    `json:"key"`
	ID       do.ID  `json:"id,omitzero"`
	Class    string `json:"class"`
	Parent   any    `json:"parent"`
	Position any    `json:"position"`

	Predicted bool `json:"predicted,omitempty"` // the game draws its prediction instead
	Held      bool `json:"held,omitempty"`      // but that of the last frame: the newest one has another parent
}

func (p *player) draw(c *command) (any, error) {
	s := p.timeline()
	if !c.Still {
		s.Advance()
	}

	all := make([]drawn, 0, len(s.Play.Tracks))
	for _, track := range s.Play.Tracks {
		all = append(all, p.drawActor(track.Data.(*stage.Actor)))
	}
	return message{"now": s.Play.Now, "delay": s.Play.Delay, "drawn": all}, nil
}

func (p *player) drawActor(a *stage.Actor) drawn {
	d := drawn{Key: a.Track.Key}
	if a.Record == nil {
		d.Class = a.Projectile.Class.(string)
	} else {
		d.Class = a.Record.Class.Name()
	}
	if a.Record != nil && !a.Track.Undecided() {
		d.ID = a.Record.ID
	}

	if o := p.objects[a.Record]; o != nil && o.owned && o.steering != nil && a.Field.Keywords.Has(fields.Predicted) {
		_, known := a.Track.Parent()
		d.Predicted = true
		d.Held = !known
		a.Predicted = func() any { return a.Shape.Present(a.Record) }
	}

	d.Parent, d.Position = p.stage.Place(a)
	return d
}

func (p *player) later(ctx context.Context, _ *command) (any, error) {
	return nil, p.awaitGame(ctx, "later", func(done func(error)) {
		p.timeline().Later(func() { done(nil) })
	})
}
