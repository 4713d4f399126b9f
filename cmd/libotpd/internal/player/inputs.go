package player

import (
	"encoding/json"
	"slices"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository/clientcore/predict"
	"github.com/otpd/otpd/wire"
)

// steering is a predictor without its step. That is the game's code, which the library cannot call, so the game
// replays the unconfirmed inputs itself.
type steering struct {
	queue *predict.Queue
	pacer *predict.Pacer
}

func (p *player) predict(c *command) (any, error) {
	o, err := p.find(c.ID)
	if err != nil {
		return nil, err
	}
	declared, predicted := o.class.Inputs()
	if declared == nil {
		return nil, refuse(wire.CodeNoField, "%s has no inputs", o.class)
	}
	input, err := o.field(declared.Name)
	if err != nil {
		return nil, err
	}

	if o.steering == nil { // a second queue would give new inputs the numbers of those that are on their way
		queue := predict.NewQueue(predict.Object{
			Input:     declared,
			Predicted: predicted,
			Served:    func() []byte { return o.value(predicted) },
			Write:     func(first uint32, inputs [][]byte) error { return p.sendInputs(o, input, first, inputs) },
		})
		o.steering = &steering{queue, predict.NewPacer(p.core, o.record.ID, queue, p.loop.Now())}
	}
	o.steering.pacer.SendRate = c.Rate
	return nil, nil
}

func (p *player) sendInputs(o *object, f field, first uint32, inputs [][]byte) error {
	value := fields.AppendArrayHeader(nil, 2)
	value = fields.AppendUint(value, uint64(first))
	value = fields.AppendArrayHeader(value, len(inputs))
	value = append(value, slices.Concat(inputs...)...)

	value, err := f.served.Reshape(f.declared, value, nil)
	if err != nil {
		return err
	}
	return p.sendOne(o, f.served, value)
}

// steered returns the object that a command names, whose queue then has only unconfirmed inputs.
func (p *player) steered(c *command) (*object, error) {
	o, err := p.find(c.ID)
	if err != nil {
		return nil, err
	}
	if o.steering == nil {
		return nil, refuse(wire.CodeMalformed, "%s needs predict first, once in each session", c.Do)
	}

	o.steering.queue.Confirm()
	return o, nil
}

func (p *player) due(c *command) (any, error) {
	o, err := p.steered(c)
	if err != nil {
		return nil, err
	}
	queue, pacer, now := o.steering.queue, o.steering.pacer, p.loop.Now()
	due := pacer.Due(now)

	inputs := []json.RawMessage{}
	for _, input := range queue.Unused() {
		inputs = append(inputs, formatValue(queue.InputType(), input))
	}
	value := formatValue(queue.Predicted.Type, queue.Served())
	return message{"due": due, "steps": pacer.Steps(now), "value": value, "inputs": inputs}, nil
}

func (p *player) input(c *command) (any, error) {
	o, err := p.steered(c)
	if err != nil {
		return nil, err
	}
	queue, pacer := o.steering.queue, o.steering.pacer

	if p.stage != nil {
		stamp(queue.InputType(), c.Value, "Seen", p.stage.Now())
	}
	input, err := wire.ParseFieldJSON(withType(queue.Input, queue.InputType()), c.Value)
	if err != nil {
		return nil, refuse(wire.CodeValue, "%v", err)
	}
	flights, err := p.parseFlights(c.Launch)
	if err != nil {
		return nil, err
	}

	if err := queue.Push(input, pacer.PacketSize()); err != nil {
		return nil, err
	}
	pacer.Pushed(p.loop.Now())
	for _, f := range flights {
		p.launch(o, f)
	}
	return queue.Last(), nil
}
