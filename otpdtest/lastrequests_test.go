package otpdtest

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/uberdog"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
	"github.com/otpd/otpd/wire"
)

// A saver puts gold into a moneybox, and leaves at once. The request goes to the saver, the moneybox or an UberDOG.
// No behaviour has OnBeforeLeave.

type Saver struct {
	do.Object
	Gold int32 `do:"required,db,broadcast"`

	Deposit do.Call[int32, bool]       `do:"ownsend"`
	Toss    do.Event[int32]            `do:"ownsend,airecv"`
	Pledge  int32                      `do:"required,ownsend,airecv"`
	Vow     int32                      `do:"required,ownsend,airecv,review"`
	Trail   Trail                      `do:"required,ownrecv,predicted"`
	Step    do.Input[struct{ N int8 }] `do:"rate=20"`
	Retire  do.Call[bool, bool]        `do:"ownsend"`
}

type Moneybox struct {
	do.Object
	Gold    int32                `do:"required,db,broadcast"`
	Deposit do.Call[int32, bool] `do:"clsend"`
	Toss    do.Event[int32]      `do:"clsend,airecv"`
	Vow     int32                `do:"required,clsend,airecv,review"`
}

type Teller struct {
	do.Object
	Deposit do.Call[int32, bool] `do:"clsend"`
	Toss    do.Event[int32]      `do:"clsend"`
}

type Doorman struct {
	do.Object
	Play do.Call[do.ID, bool] `do:"clsend"`
}

var tellerID, unservedTellerID, doormanID = do.WellKnown(4801), do.WellKnown(4802), do.WellKnown(4803)

// savingGame is one process.
type savingGame struct {
	*ai.Repository
	w *savings
}

// deposit moves gold from the saver to the moneybox.
func (g *savingGame) deposit(ctx context.Context, gold int32) error {
	if err := g.w.before(ctx, g); err != nil {
		return err
	}

	saver, box := ai.Find[Saver](g.Repository, g.w.saver), ai.Find[Moneybox](g.Repository, g.w.box)
	if saver == nil {
		return errors.New("the saver has left")
	}
	saver.Gold -= gold
	box.Gold += gold
	return nil
}

type saverAI struct {
	Saver
	game *savingGame
}

func (s *saverAI) OnDeposit(ctx context.Context, n int32) (bool, error) {
	return true, s.game.deposit(ctx, n)
}
func (s *saverAI) OnToss(ctx context.Context, n int32) error   { return s.game.deposit(ctx, n) }
func (s *saverAI) OnPledge(ctx context.Context, _ int32) error { return s.game.deposit(ctx, s.Pledge) }
func (s *saverAI) OnVow(ctx context.Context, _ int32) error    { return s.game.deposit(ctx, s.Vow) }

func (s *saverAI) OnStep(ctx context.Context, in struct{ N int8 }) error {
	return s.game.deposit(ctx, int32(in.N))
}

func (s *saverAI) OnRetire(ctx context.Context, _ bool) (bool, error) {
	if err := s.game.Session(ai.CallerOf(ctx).Channel).RemoveObject(ctx, s.ID()); err != nil {
		return false, err
	}
	return true, s.game.Unload(ctx, s.ID())
}

type moneyboxAI struct {
	Moneybox
	game *savingGame
}

func (s *moneyboxAI) OnDeposit(ctx context.Context, n int32) (bool, error) {
	return true, s.game.deposit(ctx, n)
}
func (s *moneyboxAI) OnToss(ctx context.Context, n int32) error { return s.game.deposit(ctx, n) }
func (s *moneyboxAI) OnVow(ctx context.Context, _ int32) error  { return s.game.deposit(ctx, s.Vow) }

type tellerUD struct {
	Teller
	game *savingGame
}

func (u *tellerUD) OnDeposit(ctx context.Context, n int32) (bool, error) {
	return true, u.game.deposit(ctx, n)
}
func (u *tellerUD) OnToss(ctx context.Context, n int32) error { return u.game.deposit(ctx, n) }

type doormanUD struct {
	Doorman
	game *savingGame
}

func (u *doormanUD) OnPlay(ctx context.Context, id do.ID) (bool, error) {
	if err := u.game.w.auth.Play(ctx, ai.Place{ID: id, At: inside(eastID)}); err != nil {
		return false, err
	}
	return true, u.game.Session(ai.CallerOf(ctx).Channel).Follow(ctx, 1, id, 0)
}

type savings struct {
	*World
	t          *testing.T
	town, bank *savingGame // the first runs the saver, and the second the moneybox and the teller
	auth       *accounts.AuthUD
	saver, box do.ID
	player     *client.Repository

	before func(ctx context.Context, g *savingGame) error // begins each deposit
}

func savingClasses(t *testing.T, g *savingGame) *do.Registry {
	r := do.NewRegistry()
	require.NoError(t, errors.Join(
		auth.Register(r), accounts.Register(r), r.Class(Province{}),
		r.UberDOG(tellerID, Teller{}, false), r.UberDOG(doormanID, Doorman{}, false),
		r.UberDOG(unservedTellerID, Teller{}, false),
		r.Behave(func() *doormanUD { return &doormanUD{game: g} }),
		r.Behave(func() *saverAI { return &saverAI{game: g} }),
		r.Behave(func() *moneyboxAI { return &moneyboxAI{game: g} }),
		r.Behave(func() *tellerUD { return &tellerUD{game: g} }),
	))
	return r
}

// newSavings returns a world in which a player has a saver with 100 gold.
func newSavings(t *testing.T, twoProcesses bool, options ...Option) *savings {
	w := &savings{World: New(t, savingClasses(t, nil), options...), t: t}
	w.log.expected = append(w.log.expected, &expectation{text: "(outcome unknown)", came: true}) // of a last set
	w.before = func(context.Context, *savingGame) error { return nil }
	w.town = w.process("town")
	w.bank = w.town
	if twoProcesses {
		w.bank = w.process("bank")
	}

	w.Do(w.town, func(ctx context.Context) (err error) {
		require.NoError(t, w.town.CreateWait(ctx, &Province{}, ai.Place{ID: eastID}))
		w.saver, err = w.town.CreateStored(ctx, &Saver{Gold: 100}, ai.Place{Partition: 1})
		require.NoError(t, err)
		w.box, err = w.town.CreateStored(ctx, &Moneybox{}, ai.Place{Partition: 2})
		require.NoError(t, err)

		require.NoError(t, uberdog.Serve(w.town.Repository, doormanID, &doormanUD{game: w.town}))
		cfg := accounts.Config{Params: accounts.Cheap(), Log: w.Log("accounts")}
		w.auth, err = accounts.Serve(w.town.Repository, cfg)
		require.NoError(t, err)
		_, err = w.auth.CreateAccount.Call(ctx, auth.NewAccount{Login: carterLogin})
		return err
	})
	w.Do(w.bank, func(ctx context.Context) error {
		_, err := w.bank.Activate(ctx, w.box, ai.Place{At: inside(eastID)})
		return err
	})
	for _, g := range []*savingGame{w.town, w.bank} {
		w.Do(g, func(ctx context.Context) error {
			seen, err := g.AddInterest(eastID, 1)
			require.NoError(t, err)
			return seen.Wait(ctx)
		})
	}
	w.Do(w.bank, func(context.Context) error {
		return uberdog.Serve(w.bank.Repository, tellerID, &tellerUD{game: w.bank})
	})

	w.logIn("player")
	return w
}

func (w *savings) process(name string) *savingGame {
	g := &savingGame{w: w}
	cfg := ai.Config{Registry: savingClasses(w.t, g), Name: name, Role: name, Grace: time.Hour}
	w.Start(name, func(ctx context.Context) (err error) {
		if g.Repository, err = ai.Connect(ctx, cfg); err != nil {
			return err
		}
		return g.Run(ctx)
	})
	w.Advance(time.Second)
	return g
}

// logIn gives the saver to a new session, and lets that see the moneybox.
func (w *savings) logIn(name string) {
	w.player = w.Client(name, logInCarter)
	w.play(w.saver)
}

func (w *savings) play(id do.ID) {
	w.Do(w.player, func(ctx context.Context) error {
		doorman, err := client.UberDOG[Doorman](w.player, doormanID)
		if err == nil {
			_, err = doorman.Play.Call(ctx, id)
		}
		return err
	})
}

// send has the player make a request, and does not wait for the answer.
func (w *savings) send(request savingRequest) {
	require.NoError(w.t, w.player.Do(func(ctx context.Context) error {
		teller, err := client.UberDOG[Teller](w.player, tellerID)
		require.NoError(w.t, err)
		request(ctx, w, client.Find[Saver](w.player, w.saver), client.Find[Moneybox](w.player, w.box), teller)
		return nil
	}))
	w.Settle()
}

// stored returns the gold in the rows of the saver and the moneybox.
func (w *savings) stored() (gold [2]int32) {
	w.Do(w.bank, func(ctx context.Context) error {
		saver, err := ai.Load[Saver](ctx, w.bank.Repository, w.saver)
		require.NoError(w.t, err)
		box, err := ai.Load[Moneybox](ctx, w.bank.Repository, w.box)
		gold = [2]int32{saver.Object.Gold, box.Object.Gold}
		return err
	})
	return gold
}

func (w *savings) saverIsActive() (active bool) {
	w.Do(w.bank, func(ctx context.Context) (err error) {
		active, err = w.bank.IsActive(ctx, w.saver)
		return err
	})
	return active
}

func sleepFor(d time.Duration) func(context.Context, *savingGame) error {
	return func(ctx context.Context, g *savingGame) error { return g.Sleep(context.WithoutCancel(ctx), d) }
}

type savingRequest func(ctx context.Context, w *savings, me *Saver, box *Moneybox, teller *Teller)

// savingRequests are the ways to deposit 30 gold.
var savingRequests = map[string]savingRequest{
	"call to the avatar": func(ctx context.Context, _ *savings, me *Saver, _ *Moneybox, _ *Teller) {
		_, _ = me.Deposit.Call(ctx, 30)
	},
	"event to the avatar": func(_ context.Context, w *savings, me *Saver, _ *Moneybox, _ *Teller) {
		require.NoError(w.t, errors.Join(me.Toss.Send(10), me.Toss.Send(20)))
	},
	"set of the avatar": func(_ context.Context, _ *savings, me *Saver, _ *Moneybox, _ *Teller) { me.Pledge = 30 },
	"review of the avatar": func(_ context.Context, _ *savings, me *Saver, _ *Moneybox, _ *Teller) {
		me.Vow = 30
	},
	"inputs": func(_ context.Context, w *savings, me *Saver, _ *Moneybox, _ *Teller) {
		p, err := client.Predict(w.player, &me.Step, func(t Trail, _ struct{ N int8 }) Trail { return t })
		require.NoError(w.t, err)
		for range 15 { // more than the rate lets through at once
			require.NoError(w.t, p.Input(struct{ N int8 }{2}))
		}
	},
	"call to a box": func(ctx context.Context, _ *savings, _ *Saver, box *Moneybox, _ *Teller) {
		_, _ = box.Deposit.Call(ctx, 30)
	},
	"event to a box": func(_ context.Context, w *savings, _ *Saver, box *Moneybox, _ *Teller) {
		require.NoError(w.t, box.Toss.Send(30))
	},
	"review of a box": func(_ context.Context, _ *savings, _ *Saver, box *Moneybox, _ *Teller) { box.Vow = 30 },
	"call to an UberDOG": func(ctx context.Context, _ *savings, _ *Saver, _ *Moneybox, teller *Teller) {
		_, _ = teller.Deposit.Call(ctx, 30)
	},
	"event to an UberDOG": func(_ context.Context, w *savings, _ *Saver, _ *Moneybox, teller *Teller) {
		require.NoError(w.t, teller.Toss.Send(30))
	},
}

// savingHandlers are what a handler does before it deposits.
var savingHandlers = map[string]func(context.Context, *savingGame) error{
	"at once": func(context.Context, *savingGame) error { return nil },
	"after a Load": func(ctx context.Context, g *savingGame) error {
		_, err := ai.Load[Moneybox](ctx, g.Repository, g.w.box)
		return err
	},
	"after 3 s": sleepFor(3 * time.Second),
}

var sessionEnds = map[string]func(w *savings){
	"close": func(w *savings) { w.player.Close() },
	"drop":  func(w *savings) { w.Disconnect("player") },
	"kick": func(w *savings) {
		w.Do(w.town, func(context.Context) error {
			return w.town.Session(w.player.Session().Channel()).Eject(wire.ReasonKicked, "")
		})
	},
	"second login": func(w *savings) { w.logIn("second") },
}

func TestRequestsAreHandledBeforeThePlayerLeaves(t *testing.T) {
	t.Parallel()

	for name, request := range savingRequests {
		for when, before := range savingHandlers {
			for how, end := range sessionEnds {
				for _, apart := range []bool{false, true} {
					t.Run(fmt.Sprintf("%s/%s/%s/apart=%t", name, when, how, apart), func(t *testing.T) {
						w := newSavings(t, apart, Shards(map[bool]int{false: 1, true: 3}[apart]))
						w.before = before
						w.SetLink("town", Link{RoundTrip: 2 * time.Millisecond})
						if apart {
							w.SetLink("bank", Link{RoundTrip: 50 * time.Millisecond})
						}

						w.send(request)
						end(w)
						w.Advance(4500 * time.Millisecond)
						require.Equal(t, how == "second login", w.saverIsActive())
						w.Advance(time.Second)
						require.Equal(t, [2]int32{70, 30}, w.stored())
					})
				}
			}
		}
	}
}

func TestRequestsAreHandledBeforePlayReplacesTheCharacter(t *testing.T) {
	for name, request := range savingRequests {
		t.Run(name, func(t *testing.T) {
			w := newSavings(t, false)
			var next do.ID
			w.Do(w.town, func(ctx context.Context) (err error) {
				next, err = w.town.CreateStored(ctx, &Saver{}, ai.Place{})
				return err
			})

			w.before = sleepFor(time.Second)
			w.send(request)
			w.play(next)
			w.Advance(3 * time.Second)
			require.False(t, w.saverIsActive())
			require.Equal(t, [2]int32{70, 30}, w.stored())
		})
	}
}

func TestRetriedHandlerRunsBeforeThePlayerLeaves(t *testing.T) {
	for _, name := range []string{"call to a box", "event to a box", "event to an UberDOG"} {
		t.Run(name, func(t *testing.T) {
			w := newSavings(t, true, Shards(3))
			runs := 0
			w.before = func(context.Context, *savingGame) error { runs++; return nil }
			w.SetLink("bank", Link{RoundTrip: 100 * time.Millisecond})

			w.send(savingRequests[name])
			w.player.Close()
			w.Advance(20 * time.Millisecond)
			w.Do(w.town, func(context.Context) error {
				ai.Find[Saver](w.town.Repository, w.saver).Gold += 5
				return nil
			})
			w.Advance(2 * time.Second)
			require.Equal(t, 2, runs)
			require.Equal(t, [2]int32{75, 30}, w.stored())
		})
	}
}

func TestStuckHandlerDelaysALogoutByFiveSeconds(t *testing.T) {
	for name, request := range savingRequests {
		for _, apart := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/apart=%t", name, apart), func(t *testing.T) {
				w := newSavings(t, apart)
				w.before = sleepFor(time.Hour)
				w.send(request)
				w.player.Close()

				w.Advance(4900 * time.Millisecond)
				require.True(t, w.saverIsActive())
				w.Advance(300 * time.Millisecond)
				require.False(t, w.saverIsActive())
			})
		}
	}
}

func TestAbsentProcessDoesNotHoldUpALogoutForLong(t *testing.T) {
	t.Run("nothing was sent", func(t *testing.T) {
		w := newSavings(t, true)
		w.Advance(time.Minute)
		w.Kill("town")
		w.player.Close()
		w.Settle()
		require.False(t, w.saverIsActive())
	})

	t.Run("an event waits for the next process", func(t *testing.T) {
		w := newSavings(t, true)
		w.Kill("town")
		w.send(savingRequests["event to the avatar"])
		w.player.Close()
		w.Advance(11500 * time.Millisecond)
		require.False(t, w.saverIsActive())
	})

	t.Run("the next process comes in time", func(t *testing.T) {
		w := newSavings(t, true)
		w.Kill("town")
		w.send(savingRequests["event to the avatar"])
		w.player.Close()
		w.Advance(7 * time.Second)

		w.before = func(ctx context.Context, g *savingGame) error {
			seen, err := g.AddInterest(eastID, 1)
			require.NoError(t, err)
			return seen.Wait(ctx)
		}
		w.process("town")
		w.Advance(time.Second)
		require.False(t, w.saverIsActive())
		require.Equal(t, [2]int32{70, 30}, w.stored())
	})
}

func TestLogoutWaitsForNothingElse(t *testing.T) {
	t.Run("a handler that unloads its caller's avatar", func(t *testing.T) {
		w := newSavings(t, false)
		began := w.Now()
		_, _ = Call(w.player, &client.Find[Saver](w.player, w.saver).Retire, true)
		w.Advance(100 * time.Millisecond)
		require.False(t, w.saverIsActive())
		require.Less(t, w.Now().Sub(began), time.Second)
	})

	t.Run("an UberDOG that nobody serves", func(t *testing.T) {
		w := newSavings(t, false)
		w.Do(w.player, func(context.Context) error {
			idle, err := client.UberDOG[Teller](w.player, unservedTellerID)
			require.NoError(t, err)
			return idle.Toss.Send(1)
		})
		w.player.Close()
		w.Settle()
		require.False(t, w.saverIsActive())
	})
}

func TestKickEndsTheSessionWhileItsAvatarWaits(t *testing.T) {
	w := newSavings(t, false)
	w.before = sleepFor(3 * time.Second)
	w.send(savingRequests["event to a box"])

	// The second event is on its way when the kick comes.
	w.SetLink("player", Link{RoundTrip: 100 * time.Millisecond})
	w.send(savingRequests["event to a box"])
	session := w.town.Session(w.player.Session().Channel())
	sessionEnds["kick"](w)
	w.Do(w.town, func(ctx context.Context) error {
		_, err := session.Presence(ctx)
		require.ErrorIs(t, err, wire.CodeGone)
		return nil
	})

	w.Advance(10 * time.Second)
	require.Equal(t, [2]int32{70, 30}, w.stored())
}

func TestAHandlersChangesAreSentBeforeItsGoodbye(t *testing.T) {
	for _, name := range []string{"event to the avatar", "set of the avatar", "inputs", "event to an UberDOG"} {
		t.Run(name, func(t *testing.T) {
			w := newSavings(t, false)
			w.send(func(ctx context.Context, w *savings, me *Saver, box *Moneybox, teller *Teller) {
				savingRequests[name](ctx, w, me, box, teller)
				w.player.Goodbye()
			})

			w.Advance(5 * time.Second)
			require.False(t, w.saverIsActive())
			require.Equal(t, [2]int32{70, 30}, w.stored())
		})
	}
}

func TestLogoutWhileAReplyWaitsForTheDatabase(t *testing.T) {
	for _, name := range []string{"call to the avatar", "call to a box", "call to an UberDOG"} {
		for _, stall := range []time.Duration{time.Second, 8 * time.Second} {
			for _, apart := range []bool{false, true} {
				t.Run(fmt.Sprintf("%s/%v/apart=%t", name, stall, apart), func(t *testing.T) {
					w := newSavings(t, apart)
					w.SetDatabaseLink(Link{Loss: 1})
					w.send(savingRequests[name])
					w.player.Close()

					w.Advance(stall)
					w.Do(w.bank, func(context.Context) error {
						saver := ai.Find[Saver](w.bank.Repository, w.saver)
						require.Equal(t, stall < 5*time.Second, saver != nil)
						return nil
					})

					w.SetDatabaseLink(Link{})
					w.Advance(3 * time.Second)
					require.False(t, w.saverIsActive())
					require.Equal(t, [2]int32{70, 30}, w.stored())
				})
			}
		}
	}
}
