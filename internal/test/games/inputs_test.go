package games

import (
	"context"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/wire"
)

// TestGamesWithInputs plays the generated games while players steer their heroes, and ticks turn them. Both take the
// AI's lane, where they meet the handlers, changes of map and faults of the game.
func TestGamesWithInputs(t *testing.T) { playGames(t, withInputs) }

// withInputs returns the game of a seed, with the steps of this file among its own.
func withInputs(seed uint64) Game {
	game, r := generate(seed), rand.New(rand.NewPCG(seed, 1))

	var all []Step
	for _, step := range game.Steps {
		switch n := r.IntN(10); {
		case n < 4:
			all = append(all, Steer{Player: Player(r.IntN(2)), More: r.IntN(4), Shoved: n == 0, Pays: r.IntN(4) == 0})
		case n == 4:
			all = append(all, Turn{})
		}

		all = append(all, step)
	}

	game.Steps = all
	game.Beats = seed%2 == 0

	return game
}

// TestGamesWithDirectSteps plays them while these steps bypass the States.
func TestGamesWithDirectSteps(t *testing.T) {
	playGames(t, func(seed uint64) Game {
		game := withInputs(seed)
		game.DirectSteps = true

		for i, step := range game.Steps {
			if steer, ok := step.(Steer); ok {
				steer.Strolls = true
				game.Steps[i] = steer
			}
		}

		return game
	})
}

// Stick is a hero's input.
type Stick struct {
	Order int32 // 1 more than the number of an order that it runs; 0: it walks
}

// Body is what inputs change.
type Body struct {
	Walked, Shoves uint32
	Input          uint32
}

func (b Body) encode() []byte {
	value := fields.AppendArrayHeader(nil, 3)
	for _, n := range []uint32{b.Walked, b.Shoves, b.Input} {
		value = fields.AppendUint(value, uint64(n))
	}

	return value
}

func (h *heroAI) OnStick(ctx context.Context, in Stick) error {
	if in.Order == 0 {
		h.Body.Walked++
		return nil
	}

	_, err := h.b.p.perform(ctx, h.b.p.t.orders[in.Order-1], scope{me: h.holder()})

	return err
}

// steering is what a session has done to its hero.
type steering struct {
	hero      *Hero
	predictor *client.Predictor[Body, Stick]
	want      Body // Shoves has only those that were confirmed

	walkedAt []time.Time // when each plain step was given
	excused  uint32      // so many of them may have been taken back
}

// mayTakeBack excuses the steps that the State may lack now. That is 100 ms after they were made, and an input can wait
// for its turn while the game is stuck.
func (st *steering) mayTakeBack(t *table) {
	if t.game.DirectSteps && st.hero != nil {
		recent := slices.DeleteFunc(st.walkedAt, func(at time.Time) bool { return t.w.Now().Sub(at) > 2*time.Second })
		st.walkedAt = recent
		st.excused += uint32(len(recent))
	}
}

// Steer has a player give one input, and some more. With Pays, one among them moves a token. With Shoved, an operator
// changes the predicted field at that moment, so that the State refuses the steps that are under way.
type Steer struct {
	Player       Player
	More         int
	Pays, Shoved bool
	Strolls      bool // it walks for a moment before, which begins a loan
}

func (s Steer) take(t *table) {
	for i := 0; s.Strolls && i < 5; i++ {
		Steer{Player: s.Player}.take(t)
		t.w.Advance(35 * time.Millisecond)
	}

	c := t.login(s.Player)
	hero, st := client.Find[Hero](c, t.heroes[s.Player]), &t.sessions[s.Player].steering
	if hero == nil {
		return
	}

	inputs := make([]Stick, 1+s.More)
	if s.Pays {
		inputs[len(inputs)/2].Order = 1 + t.order("an input", Script{Give{From: Me, To: First}}).number
	}

	_ = c.Do(func(context.Context) error { // a client that has ended gives no input
		if st.hero != hero {
			predictor, err := client.Predict(c, &hero.Stick, func(b Body, _ Stick) Body { return b })
			t.must(err)

			*st = steering{hero: hero, predictor: predictor, want: hero.Body}
		}

		for _, in := range inputs {
			if err := st.predictor.Input(in); err != nil {
				break // too many are unanswered
			}

			if in.Order == 0 {
				st.want.Walked++
				st.walkedAt = append(st.walkedAt, t.w.Now())
			}
		}

		return nil
	})
	t.w.Settle()

	if s.Shoved {
		t.shove(hero, st)
	}
}

func (t *table) shove(hero *Hero, st *steering) {
	shoved := hero.Body
	shoved.Shoves++

	_, f := hero.Class().Inputs()
	set := fields.MapOf(fields.Pair{Number: f.Number, Value: shoved.encode()})
	had := fieldset.Had(hero.Class(), set, func(int) []byte { return hero.Body.encode() })

	t.must(t.operator.Do(func(ctx context.Context) error {
		_, err := t.operator.Request(ctx, do.ObjectChannel(hero.ID()), func(context uint32) wire.Body {
			return &wire.SetFields{Context: context, DO: hero.ID(), Fields: set, Had: had}
		})
		if err == nil && st.hero == hero {
			st.want.Shoves++
			st.mayTakeBack(t)
		}

		return nil
	}))
	t.w.Settle()
}

// Turn runs a short game loop on both maps, which changes a field of each hero outside of Atomic.
type Turn struct{}

func (Turn) take(t *table) {
	const period = 3 * time.Millisecond

	for realm := range realms {
		repo := t.start(realm).repo
		loop := ai.TickEach(repo, period, func(_ context.Context, hero *Hero, _ time.Duration) error {
			hero.Facing++
			return nil
		})

		repo.After(8*period, func(context.Context) error {
			repo.Stop(loop)
			return nil
		})
	}
}

// checkInputs checks, at rest, that each input of a session has counted once, and that AI and player agree.
func (t *table) checkInputs() {
	for player, s := range t.sessions {
		if s == nil || s.repo.Err() != nil {
			continue
		}

		hero, want := s.steering.hero, s.steering.want
		if hero == nil || hero != client.Find[Hero](s.repo, t.heroes[player]) {
			continue
		}

		lacking := want.Walked - hero.Body.Walked // very many if a step has counted twice
		if lacking > s.steering.excused || hero.Body.Shoves < want.Shoves {
			t.accuse(stepsDiffer, "%s has %+v, want %+v", s.name, hero.Body, want)
		}

		for _, p := range t.processes {
			run := ai.Find[Hero](p.repo, hero.ID())
			if p.repo.Runs(hero.ID()) && (run.Body != hero.Body || run.Facing != hero.Facing) {
				t.accuse(stepsDiffer, "%s has %+v facing %d, and %s has %+v facing %d",
					s.name, hero.Body, hero.Facing, p.name, run.Body, run.Facing)
			}
		}
	}
}
