package accounthooks

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/operator/belongings"
	"github.com/otpd/otpd/internal/stored/messagerow"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
	"github.com/otpd/otpd/wire"
)

const latency = 4 * time.Millisecond

func (w *world) slowDown() {
	for _, name := range []string{"auth", "game"} {
		w.SetLink(name, otpdtest.Link{RoundTrip: latency})
	}
}

func TestAClanGetsANewLeader(t *testing.T) {
	for _, shards := range []int{1, 3} {
		w := newWorld(t, accounts.Config{}, otpdtest.Shards(shards))
		ann, bob := w.member("ann"), w.member("bob")

		_, err := otpdtest.Call(w.tool, &w.auth.Belongings, ann.account)
		require.NoError(t, err)
		require.Empty(t, w.heard(), "a preview runs no hook")

		began := w.Now()
		require.NoError(t, w.delete(ann.account))
		require.Less(t, w.Now().Sub(began), 100*time.Millisecond, "the couriers are told at once")
		require.Nil(t, load[Hero](w, ann.hero))
		require.Equal(t, []string{"ann", "bob leads"}, w.heard())
		require.Equal(t, []do.ID{bob.hero}, load[Clan](w, w.clan).Members)
		require.Empty(t, w.leftovers())
	}
}

func TestThingsOnTheMapHearOfIt(t *testing.T) {
	for _, awake := range []bool{false, true} {
		w := newWorld(t, accounts.Config{})
		ann := w.member("ann")
		w.build(ann.account)
		if awake {
			w.Do(w.game, func(ctx context.Context) error { return w.game.WakeZones(ctx, ground.Parent, ground.Zone) })
		}

		require.NoError(t, w.delete(ann.account))
		require.ElementsMatch(t, []string{"ann", "cottage", "cat"}, w.heard())
		require.Zero(t, count[Cottage](w)+count[Cat](w))
	}
}

func TestAHookCanGiveItsObjectAway(t *testing.T) {
	w := newWorld(t, accounts.Config{})
	ann, bob := w.member("ann"), w.member("bob")
	cottage, cat := w.build(ann.account)
	change(w, cottage, func(c *Cottage) { c.Heir = bob.account })

	require.NoError(t, w.delete(ann.account))
	require.Equal(t, bob.account, load[Cottage](w, cottage).Account)
	require.NotNil(t, load[Cat](w, cat))
}

func TestWhatAHookInsertsIsToldAndErased(t *testing.T) {
	w := newWorld(t, accounts.Config{})
	ann := w.member("ann")
	w.onErase = func(h *HeroAI) error {
		if len(h.Motto) > 4 {
			return nil
		}
		_, err := ai.Insert(h.game.repo, &Hero{Account: h.Account, Clan: h.Clan, Motto: h.Motto + "!"})
		return err
	}

	require.NoError(t, w.delete(ann.account))
	require.Equal(t, []string{"ann", "ann!", "ann!!"}, w.heard())
	require.Zero(t, count[Hero](w))
}

func TestWhatAHookSendsToTheAccountsOwnObjectsArrivesFirst(t *testing.T) {
	w := newWorld(t, accounts.Config{})
	ann := w.member("ann")
	second := w.insert(&Hero{Account: ann.account, Clan: w.clan, Motto: "second"})
	w.onErase = func(h *HeroAI) error {
		if h.ID() == second {
			return nil
		}
		_, err := ai.To[Hero](h.game.repo, second).Lead.SendAt(w.Now().Add(time.Minute), struct{}{})
		return errors.Join(err, ai.To[Hero](h.game.repo, second).Lead.Send(struct{}{}))
	}

	w.broken[do.ID{}] = true // OnLead fails for a while
	w.Expect(errBroken.Error())
	result := start(w, &w.auth.DeleteAccount, ann.account)
	w.Advance(500 * time.Millisecond)
	clear(w.broken)
	w.Advance(2 * time.Second)

	require.NoError(t, *result)
	require.ElementsMatch(t, []string{"ann", "second", "second leads"}, w.heard())
	require.Empty(t, w.leftovers(), "the message for later goes with its target")
}

func TestTwoMembersAreDeletedTogether(t *testing.T) {
	w := newWorld(t, accounts.Config{}, otpdtest.Shards(3))
	w.slowDown()
	for delay := range 20 {
		w.clan = w.insert(&Clan{})
		ann, bob, cat := w.member("ann"), w.member("bob"), w.member(fmt.Sprint("cat", delay))

		first := start(w, &w.auth.DeleteAccount, ann.account)
		w.Advance(time.Duration(2*delay) * latency)
		require.NoError(t, w.delete(bob.account))
		w.Advance(5 * time.Second)

		require.NoError(t, *first)
		require.Equal(t, []do.ID{cat.hero}, load[Clan](w, w.clan).Members)
		require.Contains(t, w.heard(), fmt.Sprint("cat", delay, " leads"))
		require.Empty(t, w.leftovers())
	}
}

// The second request goes to either of two processes, at each moment of the first.
func TestADeletionThatIsAskedTwiceRunsEachHookOnce(t *testing.T) {
	w := newWorld(t, accounts.Config{}, otpdtest.Shards(3))
	w.startAuth("auth")
	w.slowDown()
	for delay, ended := 0, false; !ended; delay++ {
		w.clan = w.insert(&Clan{})
		ann := w.member("ann")

		first := start(w, &w.auth.DeleteAccount, ann.account)
		w.Advance(time.Duration(delay) * latency)
		ended = !errors.Is(*first, errUnanswered)
		second := w.delete(ann.account)
		w.Advance(6 * time.Second)

		require.True(t, *first == nil || second == nil, "%v, and %v", *first, second)
		require.Equal(t, []string{"ann"}, w.heard(), "after %d round trips", delay)
		require.Empty(t, w.leftovers())
	}
}

func TestAnInterruptedDeletionRunsEachHookOnce(t *testing.T) {
	for _, victim := range []string{"auth", "game", "daemon"} {
		t.Run(victim, func(t *testing.T) {
			w := newWorld(t, accounts.Config{}, otpdtest.Shards(2))
			finishedAlone := 0
			for delay, ended := 0, false; !ended; delay++ {
				w.clan = w.insert(&Clan{})
				ann := w.member("ann")
				w.slowDown()

				result := start(w, &w.auth.DeleteAccount, ann.account)
				w.Advance(time.Duration(delay) * latency)
				ended = *result == nil
				w.crash(victim)
				w.Advance(12 * time.Second)

				if w.exists(ann.account) {
					require.Empty(t, w.heard(), "a deletion that has sent a hook goes on by itself")
					require.NoError(t, w.delete(ann.account))
				} else if *result != nil {
					finishedAlone++
				}
				require.Equal(t, []string{"ann"}, w.heard(), "after %d round trips", delay)
				require.Empty(t, w.leftovers())
			}
			require.True(t, finishedAlone > 5 || victim == "game")
		})
	}
}

func (w *world) crash(victim string) {
	switch victim {
	case "auth":
		w.Kill(victim)
		w.startAuth(victim)
	case "game":
		w.Kill(victim)
		w.startGame()
	default:
		w.RestartDaemon()
	}
}

func TestAnOnlinePlayerLeavesBeforeTheHook(t *testing.T) {
	var w *world
	var ann member
	objects := func(context.Context, auth.Identity) ([]ai.Place, error) {
		return []ai.Place{{ID: ann.hero, At: ground, NoAI: true}}, nil
	}
	w = newWorld(t, accounts.Config{Objects: objects})
	w.onDelete = func(ctx context.Context, h *HeroAI) error {
		err := h.game.repo.Sleep(ctx, time.Second)
		h.Motto = "last words"
		return err
	}
	w.slowDown()

	// The login begins at each moment of the deletion, and before it.
	admitted := 0
	for delay := -40; delay < 6; delay += 2 {
		w.clan = w.insert(&Clan{})
		ann = w.member("ann")
		p := w.player()
		signIn := func() {
			require.NoError(t, p.Do(func(ctx context.Context) error {
				if _, err := p.auth.SignIn.Call(ctx, auth.Login{Name: "ann", Password: password}); err == nil {
					admitted++
				}
				return nil
			}))
		}

		before := admitted
		if delay < 0 {
			signIn()
			w.Advance(time.Duration(-delay) * latency)
		}
		result := start(w, &w.auth.DeleteAccount, ann.account)
		if delay >= 0 {
			w.Advance(time.Duration(delay) * latency)
			signIn()
		}
		w.Advance(10 * time.Second)

		require.NoError(t, *result)
		require.Len(t, w.heard(), 1, "after %d round trips", delay)
		if admitted > before {
			require.Equal(t, []string{"last words"}, w.heard())
		}
		require.Nil(t, load[Hero](w, ann.hero))
	}
	require.Greater(t, admitted, 5)
}

func TestADeletionGoesOnWhenItsHookIsFixed(t *testing.T) {
	w := newWorld(t, accounts.Config{})
	ann, bob := w.member("ann"), w.member("bob")
	w.deleteStuck(ann)

	err := w.delete(ann.account)
	require.ErrorContains(t, err, "its deletion waits for Hero.OnBeforeErase of "+ann.hero.String())
	require.NotContains(t, err.Error(), errBroken.Error(), "a game may pass the error on to its player")

	p := w.player()
	_, err = otpdtest.Call(p, &p.auth.SignIn, auth.Login{Name: "ann", Password: password})
	require.ErrorIs(t, err, wire.CodeDenied)
	require.NoError(t, w.delete(bob.account), "it holds up no other deletion")

	_, err = otpdtest.Call(w.tool, &w.auth.Ban, auth.BanRequest{Name: "ann", Reason: "cheating"})
	require.NoError(t, err)
	clear(w.broken)
	w.Advance(30 * time.Second)

	require.False(t, w.exists(ann.account), "a ban does not call the deletion off")
	require.Equal(t, []string{"bob", "ann"}, w.heard())
	require.Empty(t, w.leftovers())
}

func TestADeletionGivesUpAfterAnHour(t *testing.T) {
	causes := map[string]messagerow.State{"fails": messagerow.Failed, "has no process": messagerow.Waiting}
	for cause, state := range causes {
		t.Run(cause, func(t *testing.T) {
			w := newWorld(t, accounts.Config{})
			ann := w.member("ann")
			began := w.Now()
			if state == messagerow.Failed {
				w.deleteStuck(ann)
			} else {
				w.Kill("game")
				require.ErrorContains(t, w.delete(ann.account), "No process has run that method yet")
			}

			for _, victim := range []string{"auth", "daemon"} {
				w.Advance(20 * time.Minute)
				w.crash(victim)
			}
			w.Advance(began.Add(time.Hour - time.Second).Sub(w.Now()))
			require.NotNil(t, load[Hero](w, ann.hero))

			w.Advance(15 * time.Second)
			require.False(t, w.exists(ann.account))
			require.Nil(t, load[Hero](w, ann.hero))
			require.Equal(t, 1, strings.Count(w.log.String(), "goes on without them"))

			notes := w.leftovers()
			require.Len(t, notes, 1, "the note for the audit log")
			want := `[{"method":"Hero.OnBeforeErase","state":%q,"objects":1,"first":%q}]`
			require.JSONEq(t, fmt.Sprintf(want, state, ann.hero), notes[0].Args)
		})
	}
}

func TestADeletionGoesOnWhenAnOperatorDropsItsHook(t *testing.T) {
	w := newWorld(t, accounts.Config{})
	ann := w.member("ann")
	w.deleteStuck(ann)

	hook := messagerow.Row{ID: messagerow.AlarmID(ann.hero, string(messagerow.BeforeErase))}
	w.asOperator(func(world *belongings.World) error { return world.DropMessages(hook) })
	w.Advance(6 * time.Second)
	require.False(t, w.exists(ann.account))
	require.Empty(t, w.leftovers())
}

func TestAnotherProcessFinishesTheDeletionOfOneThatHasDied(t *testing.T) {
	w := newWorld(t, accounts.Config{})
	ann := w.member("ann")
	w.deleteStuck(ann)
	w.startAuth("heir")
	w.Kill("auth")

	clear(w.broken)
	w.Advance(30 * time.Second)
	require.False(t, w.exists(ann.account))
	require.Equal(t, []string{"ann"}, w.heard())
}

func TestADowntimeSkipsNoHook(t *testing.T) {
	w := newWorld(t, accounts.Config{})
	ann := w.member("ann")
	w.Kill("game")
	require.Error(t, w.delete(ann.account))
	w.Kill("auth")

	w.Advance(2 * time.Hour)
	w.startAuth("auth")
	w.Advance(50 * time.Second)
	w.startGame()
	w.Advance(time.Minute)

	require.False(t, w.exists(ann.account))
	require.Equal(t, []string{"ann"}, w.heard())
}

func TestAnUnbanCallsADeletionOff(t *testing.T) {
	w := newWorld(t, accounts.Config{})
	ann := w.member("ann")
	w.insert(&Hero{Account: ann.account, Clan: w.clan, Motto: "second"})
	w.deleteStuck(ann)

	waiting := start(w, &w.auth.DeleteAccount, ann.account)
	w.Advance(time.Second)
	_, err := otpdtest.Call(w.tool, &w.auth.Unban, "ann")
	require.NoError(t, err)
	require.Empty(t, w.leftovers())

	clear(w.broken)
	w.Advance(2 * time.Minute)
	require.ErrorContains(t, *waiting, "called off")
	require.Equal(t, []string{"second"}, w.heard())

	require.NoError(t, w.delete(ann.account))
	require.ElementsMatch(t, []string{"second", "second", "ann"}, w.heard())
}

// A daemon of release 0.7.0 lifts the lock in a restore, and knows nothing of the notes.
func TestADeletionThatHasLostItsLockEnds(t *testing.T) {
	for _, pause := range []time.Duration{0, 10 * time.Second} {
		w := newWorld(t, accounts.Config{})
		ann := w.member("ann")
		w.insert(&Hero{Account: ann.account, Clan: w.clan, Motto: "second"})
		w.deleteStuck(ann)

		change(w, ann.account, func(a *auth.Account) { a.Roles = []string{"player"} })
		w.Advance(pause)
		require.Equal(t, pause > 0, len(w.leftovers()) == 0)

		clear(w.broken)
		require.NoError(t, w.delete(ann.account))
		require.ElementsMatch(t, []string{"second", "second", "ann"}, w.heard())
	}
}

func TestAnAccountThatLosesItsLockWhileItsHookRunsIsKept(t *testing.T) {
	w := newWorld(t, accounts.Config{})
	ann := w.member("ann")
	w.broken[ann.hero] = true
	w.Expect(errBroken.Error())
	result := start(w, &w.auth.DeleteAccount, ann.account)
	w.Advance(500 * time.Millisecond)

	change(w, ann.account, func(a *auth.Account) { a.Roles = []string{"player"} })
	clear(w.broken)
	w.Advance(10 * time.Second)
	require.ErrorContains(t, *result, "called off")
	require.NotNil(t, load[Hero](w, ann.hero))
}

func TestASoldObjectGetsNoHook(t *testing.T) {
	w := newWorld(t, accounts.Config{})
	ann, bob := w.member("ann"), w.member("bob")
	w.deleteStuck(ann)

	change(w, ann.hero, func(h *Hero) { h.Account = bob.account })
	clear(w.broken)
	w.Advance(30 * time.Second)

	require.False(t, w.exists(ann.account))
	require.NotNil(t, load[Hero](w, ann.hero))
	require.Empty(t, w.heard())
}

func TestTheContentsOfASoldObjectLoseTheirHooks(t *testing.T) {
	w := newWorld(t, accounts.Config{})
	ann, bob := w.member("ann"), w.member("bob")
	cottage, cat := w.build(ann.account)
	w.deleteStuck(member{ann.account, cat})

	change(w, cottage, func(c *Cottage) { c.Account = bob.account })
	w.Advance(10 * time.Second)
	require.False(t, w.exists(ann.account))

	clear(w.broken)
	w.Advance(time.Minute)
	require.NotContains(t, w.heard(), "cat")
	require.NotNil(t, load[Cat](w, cat))
}

// guests stores abandoned guests, and returns their heroes.
func (w *world) guests(n int) (heroes []do.ID) {
	w.Do(w.tool, func(context.Context) error {
		for i := range n {
			guest := &auth.Account{Name: fmt.Sprint(auth.GuestPrefix, i), Created: w.tool.Now().AddDate(-1, 0, 0)}
			account, err := ai.Insert(w.tool, guest)
			require.NoError(w.t, err)
			hero, err := ai.Insert(w.tool, &Hero{Account: account, Clan: w.clan})
			require.NoError(w.t, err)
			heroes = append(heroes, hero)
		}
		return nil
	})
	return heroes
}

func TestStuckHooksDoNotHoldUpTheExpiryOfOtherGuests(t *testing.T) {
	w := newWorld(t, accounts.Config{ExpireGuests: time.Hour})
	for i, hero := range w.guests(120) {
		w.broken[hero] = i%2 == 0
	}
	w.Expect(errBroken.Error())

	w.Advance(time.Minute + 3*time.Second)
	require.Equal(t, 60, count[auth.Account](w))
	require.Len(t, w.heard(), 60)
	require.NotContains(t, w.log.String(), "WARN")
}

func TestAHookThatNoDeletionWouldSendIsRefused(t *testing.T) {
	r := do.NewRegistry()
	require.NoError(t, errors.Join(auth.Register(r), accounts.Register(r)))
	require.NoError(t, r.Behave(func() *hookedClanAI { return nil }))
	w := otpdtest.New(t, r)

	w.AI("auth", func(_ context.Context, repo *ai.Repository) error {
		_, err := accounts.Serve(repo, accounts.Config{})
		require.ErrorContains(t, err, "Clan has OnBeforeErase, but never belongs to an account")

		all := func(_ context.Context, _ auth.Identity, rows []do.ID) ([]do.ID, error) { return rows, nil }
		_, err = accounts.Serve(repo, accounts.Config{Belongings: all})
		return err
	})
}

type hookedClanAI struct{ Clan }

func (*hookedClanAI) OnBeforeErase() {}
