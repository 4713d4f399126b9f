package player

import (
	"context"
	"strconv"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository/clientcore"
	"github.com/otpd/otpd/internal/repository/clientcore/stage"
)

// timeline starts the timeline at its first use.
func (p *player) timeline() *stage.Stage {
	if p.stage == nil {
		p.stage = stage.New(p.core, p.shapeOf)
	}
	return p.stage
}

func (p *player) shapeOf(record *clientcore.Object, served *do.Field) stage.Shape {
	f, known := p.fieldOf(record, served)
	if !known {
		return nil
	}
	return shape(f)
}

// drawn is an object as one frame shows it.
type drawn struct {
	key      int
	id       do.ID // zero: a projectile whose object is not known yet
	class    string
	parent   do.ID
	position position

	predicted bool // the game draws its prediction instead
	held      bool // but that of the last frame: the newest one has another parent
}

func appendFrame(dst []byte, frame []drawn) []byte {
	dst = append(dst, '[')
	for i := range frame {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = frame[i].appendJSON(dst)
	}
	return append(dst, ']')
}

func (d *drawn) appendJSON(dst []byte) []byte {
	dst = strconv.AppendInt(append(dst, `{"key":`...), int64(d.key), 10)
	if !d.id.IsZero() {
		dst = appendName(appendKey(dst, "id"), d.id.String())
	}
	dst = appendName(appendKey(dst, "class"), d.class)
	dst = appendName(appendKey(dst, "parent"), d.parent.String())
	dst = d.position.appendJSON(appendKey(dst, "position"))

	if d.predicted {
		dst = append(dst, `,"predicted":true`...)
	}
	if d.held {
		dst = append(dst, `,"held":true`...)
	}
	return append(dst, '}')
}

func (p *player) draw(c *command) (any, error) {
	s := p.timeline()
	if !c.Still {
		s.Advance()
	}

	p.frame = p.frame[:0]
	for _, track := range s.Play.Tracks {
		p.frame = append(p.frame, p.drawActor(track.Data.(*stage.Actor)))
	}
	return message{"now": s.Play.Now, "delay": s.Play.Delay, "drawn": p.frame}, nil
}

func (p *player) drawActor(a *stage.Actor) drawn {
	d := drawn{key: a.Track.Key}
	if a.Record == nil {
		d.class = a.Projectile.Class.(string)
	} else {
		d.class = a.Record.Class.Name()
	}
	if a.Record != nil && !a.Track.Undecided() {
		d.id = a.Record.ID
	}

	if o := p.objects[a.Record]; o != nil && o.owned && o.steering != nil && a.Field.Keywords.Has(fields.Predicted) {
		_, known := a.Track.Parent()
		d.predicted = true
		d.held = !known
		a.Predicted = func() any { return a.Shape.Present(a.Record) }
	}

	parent, place := p.stage.Place(a)
	d.parent = parent.(do.ID)
	d.position = place.(position)
	return d
}

func (p *player) later(ctx context.Context, _ *command) (any, error) {
	return nil, p.awaitGame(ctx, "later", func(done func(error)) {
		p.timeline().Later(func() { done(nil) })
	})
}
