package conform

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

// predict is OBJECT.
func (p *play) predict(ctx context.Context, args []string) (request, error) {
	o, err := p.named(args[0])
	if err != nil {
		return request{}, err
	}
	return p.send(ctx, message{"do": "predict", "id": o.id}, request{})
}

// input is OBJECT X...: one input for each X, all in the same frame.
func (p *play) input(ctx context.Context, args []string) (request, error) {
	o, err := p.named(args[0])
	if err != nil {
		return request{}, err
	}
	var inputs []message
	for _, word := range args[1:] {
		x, times, repeated := strings.Cut(word, "*")
		n := 1
		if repeated {
			if n, err = strconv.Atoi(times); err != nil {
				return request{}, err
			}
		}
		for range n {
			inputs = append(inputs, message{"X": json.Number(x)})
		}
	}
	return p.send(ctx, message{"do": "input", "id": o.id, "inputs": inputs}, request{})
}

// handOver is KART: another AI joins and takes it over. That one uses inputs in a TickEach.
func (p *play) handOver(ctx context.Context, args []string) error {
	o, err := p.named(args[0])
	r := do.NewRegistry()
	if err := errors.Join(err, r.Behave(func() *tickedKartAI { return new(tickedKartAI) })); err != nil {
		return err
	}
	w := &p.world
	repo, err := ai.Connect(ctx, ai.Config{Director: w.daemon.Director(), Registry: r, Log: slog.New(slog.DiscardHandler), Timeout: w.timeout, Keep: true})
	if err != nil {
		return err
	}
	w.run(repo)
	return repo.DoWait(ctx, func(ctx context.Context) error {
		ai.TickEach(repo, 50*time.Millisecond, tickKart)
		return repo.TakeOver(ctx, o.id)
	})
}

// predicts is OBJECT NAME=NUMBER...: it waits until the predictor has these members of the answer to "predicted".
func (p *play) predicts(ctx context.Context, args []string) error {
	o, err := p.named(args[0])
	if err != nil {
		return err
	}
	return p.eventually(ctx, func(ctx context.Context) error {
		text, err := p.command(ctx, message{"do": "predicted", "id": o.id})
		if err != nil {
			return err
		}
		var got map[string]float64
		if err := json.Unmarshal(text, &got); err != nil {
			return fmt.Errorf("predicted: %w", err)
		}
		for _, word := range args[1:] {
			name, want, _ := strings.Cut(word, "=")
			n, ok := got[name]
			if !ok {
				return fmt.Errorf("predicted: the answer has no %s", name)
			}
			bits := 64
			if name == "X" {
				bits = 32
			}
			if err := differs(name, strconv.FormatFloat(n, 'f', -1, bits), want); err != nil {
				return err
			}
		}
		return nil
	})
}
