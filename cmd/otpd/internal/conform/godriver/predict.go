package godriver

import (
	"errors"
	"fmt"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/cmd/otpd/internal/conform/game"
)

// predictor is the predictor of a kart, and how often it was corrected.
type predictor struct {
	*client.Predictor[game.Ride, game.Pedal]
	kart        *game.Kart
	corrections int
}

// predict carries out the commands about inputs.
func (d *driver) predict(r *client.Repository, c command) (_ any, err error) {
	if c.Do == "predict" {
		p := &predictor{kart: client.Find[game.Kart](r, c.ID)}
		if p.kart == nil {
			return nil, fmt.Errorf("%s is not here", c.ID)
		}
		if p.Predictor, err = client.Predict(r, &p.kart.Pedal, game.Drive); err != nil {
			return nil, err
		}
		p.Corrected, d.predictor = func(_, _ game.Ride) { p.corrections++ }, p
		return nil, nil
	}
	p := d.predictor
	if p == nil {
		return nil, errors.New("nothing is predicted")
	}
	for _, in := range c.Inputs {
		if err = p.Input(in); err != nil {
			break
		}
	}
	x := p.Value().X
	return message{"X": x, "used": p.kart.Ride.Input, "corrections": p.corrections}, err
}
