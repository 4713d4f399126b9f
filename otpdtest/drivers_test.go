package otpdtest

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
)

// carAI notes who has steered it where.
type carAI struct {
	Runner
	callers map[Stick]do.Channel
}

func (c *carAI) OnStick(ctx context.Context, in Stick) error {
	c.Body, c.callers[Stick{X: in.X, Y: in.Y}] = Step(c.Body, in), ai.CallerOf(ctx).Channel
	return nil
}

// Ann queues four seconds of driving east, and loses the car. The next driver goes north.
func TestInputsEndWithTheirSendersRight(t *testing.T) {
	t.Parallel()
	slow := Link{RoundTrip: 200 * time.Millisecond}
	for name, c := range map[string]struct {
		owners     []string // in turn; the last one drives
		disconnect bool
		handOver   bool
		ann, game  Link
	}{
		"to another player":              {owners: []string{"bob"}},
		"to nobody first":                {owners: []string{"", "bob"}},
		"and back":                       {owners: []string{"bob", "ann"}},
		"with the session":               {owners: []string{"bob"}, disconnect: true},
		"across a change of AI":          {owners: []string{"bob"}, handOver: true},
		"while the AI's steps travel":    {owners: []string{"bob"}, game: slow},
		"while more inputs are underway": {owners: []string{"bob"}, ann: slow},
	} {
		t.Run(name, func(t *testing.T) {
			callers := map[Stick]do.Channel{}
			classes, err := arenaClasses(func() *carAI { return &carAI{callers: callers} })
			require.NoError(t, err)
			a := &arena{World: New(t, classes), t: t}
			a.game = a.AI("game", buildArena)
			other, car := a.AI("other"), do.New[carAI]()
			ann := a.joinAs("ann", car, &car.Runner, c.ann)
			players := map[string]*client.Repository{"ann": ann.c, "bob": a.Client("bob", a.LetIn)}
			stored := func() (b Body) {
				a.Do(other, func(ctx context.Context) error {
					r, err := ai.Remote[Runner](ctx, other, car.ID())
					b = r.Body
					return err
				})
				return b
			}
			a.SetLink("game", c.game)
			ann.me.Stick.First = 1
			for range 128 {
				ann.me.Stick.Inputs = append(ann.me.Stick.Inputs, Stick{X: 1})
			}
			require.NoError(t, ann.me.Save())
			a.Advance(500 * time.Millisecond)
			require.Positive(t, stored().X)

			if c.disconnect {
				a.Disconnect("ann")
				a.Advance(4 * time.Second)
				require.EqualValues(t, 128, stored().Input, "what a player has sent is handled")
			}
			var driver *client.Repository
			for _, name := range c.owners {
				var to do.Channel
				if driver = players[name]; driver != nil {
					to = driver.Session().Channel()
				}
				a.Do(other, func(ctx context.Context) error { return other.SetOwner(ctx, car.ID(), to) })
			}
			if c.handOver {
				a.Do(other, func(ctx context.Context) error { return other.TakeOver(ctx, car.ID()) })
			}
			left := stored()

			p := &runner{a: a, c: driver, me: client.Find[Runner](driver, car.ID()), inputs: left.Input}
			p.Predictor, err = client.Predict(driver, &p.me.Stick, Step)
			require.NoError(t, err)
			p.Corrected = func(_, _ Body) { p.corrections++ }
			p.hold(Stick{Y: 1}, time.Second)
			p.rest()
			require.Equal(t, left.X, stored().X)
			require.InDelta(t, 5.1, stored().Y, 0.001)
			require.Zero(t, p.corrections)
			require.Equal(t, driver.Session().Channel(), callers[Stick{Y: 1}])
			require.Equal(t, ann.c.Session().Channel(), callers[Stick{X: 1}])
		})
	}
}

// A warning would fail the test.
func TestDriverLosesTheVehicleQuietly(t *testing.T) {
	t.Parallel()
	for name, lose := range map[string]func(context.Context, *airfield, do.ID) error{
		"to nobody": func(ctx context.Context, y *airfield, id do.ID) error { return y.game.SetOwner(ctx, id, do.Channel{}) },
		"deleted":   func(_ context.Context, y *airfield, id do.ID) error { return ai.Find[Glider](y.game, id).Delete() },
	} {
		t.Run(name, func(t *testing.T) {
			y := newAirfield(t)
			g := y.glider(Flight{})
			c, me := give[Glider](y, g.ID(), Link{})
			_, err := c.AddInterest(arenaID(), cellAt(0, 0).Zone) // it goes on seeing the vehicle
			require.NoError(t, err)
			p, err := client.Predict(c, &me.Stick, fly)
			require.NoError(t, err)
			y.SetLink("flippy", Link{RoundTrip: 200 * time.Millisecond})
			y.steer(p, Stick{X: 1})
			require.NoError(t, y.game.DoWait(t.Context(), func(ctx context.Context) error { return lose(ctx, y, g.ID()) }))
			y.steer(p, Stick{X: 1})
			require.Zero(t, p.Due())
		})
	}
}
