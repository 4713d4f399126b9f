package conform

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/cmd/otpd/internal/conform/game"
	"github.com/otpd/otpd/internal/sys/sleep"
)

// These steps wait for something that a client without the frames about timing never does. So a short stall of the
// machine cannot fail them.

const (
	strideTime = 500 * time.Millisecond
	// guessedAfter is after how many strides a client that goes by the gaps takes them for rare samples.
	guessedAfter = 5
)

// startTimer has a function run every strideTime.
type startTimer func(stride func(context.Context) error) *ai.Timer

// trails is ARROW: a slow tick walks it, and the client draws it more than a step behind.
func (p *play) trails(ctx context.Context, args []string) error {
	tick := func(stride func(context.Context) error) *ai.Timer {
		return p.world.repo.Tick(strideTime, func(ctx context.Context, _ time.Duration) error { return stride(ctx) })
	}
	return p.stride(ctx, args[0], tick, func(behind float64) bool { return behind > 1 })
}

// keepsUp is ARROW: handlers push it just as often, and the client draws it at its newest position.
func (p *play) keepsUp(ctx context.Context, args []string) error {
	every := func(stride func(context.Context) error) *ai.Timer { return p.world.repo.Every(strideTime, stride) }
	return p.stride(ctx, args[0], every, func(behind float64) bool { return behind == 0 })
}

// stride has a timer add 1 to the X of an Arrow, until the client draws it as wanted.
func (p *play) stride(ctx context.Context, name string, start startTimer, wanted func(behind float64) bool) error {
	o, err := p.named(name)
	if err != nil {
		return err
	}

	var (
		repo    = p.world.repo
		timer   *ai.Timer
		strides int
		x       float64
	)
	stride := func(context.Context) error {
		arrow := ai.Find[game.Arrow](repo, o.id)
		arrow.Stance.X++
		arrow.Stance.At = repo.Now().Truncate(time.Millisecond) // as a Date has it
		strides, x = strides+1, arrow.Stance.X
		return nil
	}
	if err := repo.DoWait(ctx, func(context.Context) error { timer = start(stride); return nil }); err != nil {
		return err
	}

	return p.eventually(ctx, func(ctx context.Context) error {
		all, err := p.drawn(ctx, true)
		if err != nil || len(all) != 1 {
			return errors.Join(err, fmt.Errorf("the frame has %v, want only %s", all, name))
		}

		return repo.DoWait(ctx, func(context.Context) error {
			if behind := x - all[0].X; strides < guessedAfter || !wanted(behind) {
				return fmt.Errorf("after %d steps, %s is drawn %.2f steps behind", strides, name, behind)
			}
			repo.Stop(timer)
			return nil
		})
	})
}

// slows is KART: after a second's inputs at once, at most three quarters of the next second's are due.
func (p *play) slows(ctx context.Context, args []string) error {
	const rate = 30
	o, err := p.named(args[0])
	if err != nil {
		return err
	}

	given := 0
	return p.eventually(ctx, func(ctx context.Context) error {
		flood := message{"do": "input", "id": o.id, "inputs": make([]game.Pedal, rate)}
		if _, err := p.command(ctx, flood); err != nil {
			return err
		}

		sum := 0
		for end := time.Now().Add(time.Second); time.Now().Before(end) && sleep.For(ctx, 10*time.Millisecond); {
			text, err := p.command(ctx, message{"do": "due", "id": o.id})
			if err != nil {
				return err
			}

			var due int
			if err := json.Unmarshal(text, &due); err != nil {
				return fmt.Errorf("due: %w", err)
			}
			sum += due
		}

		given += rate + sum
		if err := p.predicts(ctx, []string{args[0], fmt.Sprint("used=", given)}); err != nil {
			return err
		}
		if sum > rate*3/4 {
			return fmt.Errorf("%d inputs were due in a second", sum)
		}
		return nil
	})
}
