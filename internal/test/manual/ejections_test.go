package manual

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/wire"
)

// secrets.md: an ejected player gets none of the handler's values, but its earlier events and the answer to the call.

var dealAces = assign(func(g *cardGame) { g.hand.Open = "four aces" })

func announce(text string) cardStep {
	return func(_ context.Context, g *cardGame) error { return g.hand.Shown.Send(text) }
}

func whisper(text string) cardStep {
	return func(_ context.Context, g *cardGame) error { return g.hand.Shown.SendTo(g.session().Channel(), text) }
}

func TestAnEjectedPlayerGetsTheEventsBeforeEject(t *testing.T) {
	hide := assign(func(g *cardGame) { g.hand.Hidden = true })
	move := func(_ context.Context, g *cardGame) error { return g.hand.Move(g.in(tableZone)) }

	for name, script := range map[string][]cardStep{
		"to all":             {dealAces, announce("goodbye"), eject, announce("four aces")},
		"to the player":      {dealAces, whisper("goodbye"), eject, whisper("four aces")},
		"and the hand hides": {announce("goodbye"), dealAces, eject, announce("four aces"), hide},
		"and the hand stays": {announce("goodbye"), dealAces, move, eject},
	} {
		for _, inTick := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/tick %v", name, inTick), func(t *testing.T) {
				g := newCardGame(t, 1, 0)
				g.show(cardRights["Eject"])
				g.run(inTick, script...)

				saw := g.Saw("spectator")
				require.Contains(t, saw, "goodbye")
				require.ErrorContains(t, g.client.Err(), "dismissed")
				require.NotContains(t, saw, "four aces")
			})
		}
	}
}

func TestAnEventBeforeEjectTakesNoValueAlong(t *testing.T) {
	for name, right := range cardRights {
		if !strings.HasPrefix(name, "Eject") {
			continue
		}

		deal := assign(func(g *cardGame) { *right.field(g.hand) = "four aces" })
		ofAvatar := func(_ context.Context, g *cardGame) error { return g.avatar.Shown.Send("goodbye") }
		for _, event := range []cardStep{announce("goodbye"), whisper("goodbye"), ofAvatar} {
			for _, inTick := range []bool{false, true} {
				eachCardGame(t, name, func(t *testing.T, g *cardGame) {
					g.show(right)
					g.run(inTick, deal, event, right.withdraw)
					require.NotContains(t, g.Saw("spectator"), "four aces")
					require.ErrorContains(t, g.client.Err(), "dismissed")
				})
			}
		}
	}
}

func TestAnEventForTheEjectedPlayerArrivesWithSeveralShards(t *testing.T) {
	eachCardGame(t, "", func(t *testing.T, g *cardGame) {
		g.show(cardRights["Eject"])
		g.run(false, dealAces, whisper("goodbye"), eject)
		require.Contains(t, g.Saw("spectator"), "goodbye")
	})
}

// The hand's events are moved ahead of its changes, so that it does not hide before them. They must not pass Eject.
func TestAnEventOfAnObjectThatHidesStaysBehindEject(t *testing.T) {
	g := newCardGame(t, 1, 0)
	g.show(cardRights["Eject"])
	save := func(_ context.Context, g *cardGame) error { return g.hand.Save() }
	hide := assign(func(g *cardGame) { g.hand.Hidden = true })

	g.run(false, dealAces, save, eject, announce("four aces"), hide)
	require.NotContains(t, g.Saw("spectator"), "four aces")
}

func TestEachEjectKeepsItsPlaceAmongTheEvents(t *testing.T) {
	g := newCardGame(t, 1, 0)
	g.show(cardRights["Eject"])
	sessions := []ai.Session{g.session()}
	for _, name := range []string{"second", "third"} {
		session := g.repo.Session(g.Client(name, g.LetIn).Session().Channel())
		g.Do(g.repo, func(ctx context.Context) error { return session.Interest(ctx, 1, g.casino.ID(), tableZone) })
		sessions = append(sessions, session)
	}

	hide := assign(func(g *cardGame) { g.hand.Hidden = true })
	ejectSecond := func(context.Context, *cardGame) error { return sessions[1].Eject(500, "dismissed") }
	g.run(false, announce("one"), eject, announce("two"), ejectSecond, announce("three"), hide)

	first, second, third := g.Saw("spectator"), g.Saw("second"), g.Saw("third")
	require.Contains(t, first, `"one"`)
	require.NotContains(t, first, `"two"`)
	require.Contains(t, second, `"two"`)
	require.NotContains(t, second, `"three"`)
	require.Contains(t, third, `"three"`)
}

func TestAnEjectedPlayerDoesNotSeeWhatEntersWithAnEvent(t *testing.T) {
	g := newCardGame(t, 1, 0)
	g.show(cardRights["Eject"])
	g.run(false, func(_ context.Context, g *cardGame) error {
		g.bag.Open = "four aces"
		return errors.Join(g.bag.Move(g.in(tableZone)), g.bag.Shown.Send("here I am"))
	}, eject)
	require.NotContains(t, g.Saw("spectator"), "four aces")
}

// Croupier ejects whoever quits, and keeps the player's stake.
type Croupier struct {
	do.Object
	Stakes int32               `do:"required,db,broadcast"`
	Quit   do.Call[bool, bool] `do:"clsend"`
	Fold   do.Call[bool, bool] `do:"clsend"`
	Tip    do.Event[int32]     `do:"clsend,airecv"`
}

type Receipt struct {
	do.Object
	Stake int32 `do:"required,db"`
}

type CroupierAI struct {
	Croupier
	repo *ai.Repository
}

func (c *CroupierAI) OnTip(n int32) { c.Stakes += n }

func (c *CroupierAI) OnFold(ctx context.Context, _ bool) (bool, error) {
	return true, c.repo.Session(ai.CallerOf(ctx).Channel).Eject(500, "come again")
}

func (c *CroupierAI) OnQuit(ctx context.Context, withReceipt bool) (bool, error) {
	c.Stakes += 777
	if withReceipt {
		if _, err := ai.Insert(c.repo, &Receipt{Stake: 777}); err != nil {
			return false, err
		}
	}
	return true, c.repo.Session(ai.CallerOf(ctx).Channel).Eject(500, "come again")
}

func newCroupier(t *testing.T, options ...otpdtest.Option) (*otpdtest.World, *client.Repository, *Croupier) {
	classes := do.NewRegistry()
	require.NoError(t, errors.Join(classes.Class(Casino{}), classes.Class(Croupier{}), classes.Class(Receipt{})))
	var repo *ai.Repository
	require.NoError(t, classes.Behave(func() *CroupierAI { return &CroupierAI{repo: repo} }))

	w := otpdtest.New(t, classes, options...)
	repo = w.AI("game")
	player := w.Client("player", w.LetIn)

	var id do.ID
	w.Do(repo, func(ctx context.Context) (err error) {
		casino := new(Casino)
		if err := repo.CreateWait(ctx, casino, ai.Place{}); err != nil {
			return err
		}
		if id, err = repo.CreateStored(ctx, new(Croupier), ai.Place{}); err != nil {
			return err
		}
		at := do.Location{Parent: casino.ID(), Zone: tableZone}
		if _, err := ai.Activate[Croupier](ctx, repo, id, ai.Place{At: at}); err != nil {
			return err
		}
		return repo.Session(player.Session().Channel()).Interest(ctx, 1, at.Parent, at.Zone)
	})
	return w, player, client.Find[Croupier](player, id)
}

func TestACallThatEjectsItsCallerIsAnswered(t *testing.T) {
	for _, withReceipt := range []bool{false, true} {
		w, player, croupier := newCroupier(t)
		w.SetDatabaseLink(otpdtest.Link{RoundTrip: 40 * time.Millisecond})

		w.Do(player, func(ctx context.Context) error {
			_, err := croupier.Quit.Call(ctx, withReceipt)
			return err
		})
		w.Advance(100 * time.Millisecond)

		require.ErrorContains(t, player.Err(), "come again")
		require.NotContains(t, w.Saw("player"), "777")
	}
}

// The game's order can overtake that of the State, and with it the answer.
func TestTheAnswerArrivesInAnyOrderOfMessages(t *testing.T) {
	for seed := range uint64(20) {
		w, player, croupier := newCroupier(t, otpdtest.Seed(seed))
		_, err := otpdtest.Call(player, &croupier.Fold, true)
		require.NoError(t, err, "seed %d", seed)

		w.Advance(100 * time.Millisecond)
		require.ErrorContains(t, player.Err(), "come again")
	}
}

func TestARefusedHandlerEjectsNobody(t *testing.T) {
	w, player, croupier := newCroupier(t)
	w.SetDatabaseLink(otpdtest.Link{Loss: 1})
	w.Do(player, func(context.Context) error { return croupier.Tip.Send(1) }) // its write shows the outage
	w.Advance(15 * time.Second)

	w.Do(player, func(ctx context.Context) error {
		_, err := croupier.Quit.Call(ctx, false)
		require.ErrorIs(t, err, wire.CodeAway)
		return nil
	})
	w.Advance(3 * time.Second)
	require.NoError(t, player.Err())
}

// A tick is no transaction, so its Eject counts even if a State refuses its changes.
func TestATickEjectsAlthoughItsObjectHasGone(t *testing.T) {
	g := newCardGame(t, 1, 0)
	g.show(cardRights["Eject"])
	other := g.AI("other")
	g.SetLink("game", otpdtest.Link{RoundTrip: time.Second})

	clearBackZone := func(ctx context.Context) error { return other.DeleteZones(ctx, g.casino.ID(), backZone) }
	require.NoError(t, other.Do(clearBackZone))
	g.run(true, assign(func(g *cardGame) { g.bag.Open = "four aces" }), eject)
	g.Advance(3 * time.Second)
	require.ErrorContains(t, g.client.Err(), "dismissed")
}
