package godriver

import (
	"errors"
	"time"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/cmd/otpd/internal/conform/game"
)

type archer struct {
	game.Archer
	d *driver
}

func (a *archer) bind(d *driver, _ any) { a.d = d }

func (a *archer) OnShout(text string) {
	a.d.repo.Load().Timeline().Later(func() {
		a.d.say(message{"saw": "event", "id": a.ID(), "field": "Shout", "value": text})
	})
}

// shoot gives an archer one input, and launches its arrows.
func (d *driver) shoot(r *client.Repository, c command) (err error) {
	if d.bow == nil {
		a := client.Find[game.Archer](r, c.ID)
		if a == nil {
			return errors.New("the archer is not here")
		}
		d.bow, err = client.Predict(r, &a.Shot, func(s game.Stance, _ game.Shot) game.Stance { return s })
		if err != nil {
			return err
		}
		d.bow.Ease = time.Hour
	}

	if err := d.bow.Input(game.Shot{}); err != nil {
		return err
	}
	for i := range max(1, c.Arrows) {
		client.Launch[game.Arrow](d.bow, func(time.Duration) game.Stance { return game.Stance{X: float64(-1 - i)} })
	}
	return nil
}

func drawn(t *client.Timeline, advance bool) []message {
	if advance {
		t.Advance()
	}
	return append(drawnOf[game.Archer](t), drawnOf[game.Arrow](t)...)
}

func drawnOf[T any](t *client.Timeline) (all []message) {
	for _, d := range client.Draw[T, game.Stance](t) {
		m := message{"parent": d.Parent, "X": d.Position.X}
		if d.Object != nil {
			m["id"] = game.Object(d.Object).ID()
		}
		all = append(all, m)
	}
	return all
}
