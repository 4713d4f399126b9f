package messagedirector

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// A session is about to move when its daemon dies. The kick that has waited for the next agent reaches the heir.
func TestOrdersForASessionOnTheMoveReachItsHeir(t *testing.T) {
	all, cut := cuttable(t, time.Second, 3)
	session, agent := do.Session(do.NewID(0, 1, 1)), do.ControlOf(do.RoleClientAgent, do.WellKnown(1))
	game, heir, old := all[0].director.Join("game"), all[1].director.Join("heir"), all[2].director.Join("old")
	heir.Route([]wire.Message{subscribe(agent)})
	require.NoError(t, heir.Sync(t.Context()))
	will := wire.Message{To: []do.Channel{agent}, From: session, Body: &wire.AdoptSession{Session: wire.SessionImage{Session: session.ID}}}
	old.Route([]wire.Message{subscribe(session), control(&wire.AddPostRemove{Key: session, Message: will})})
	require.NoError(t, old.Sync(t.Context()))
	require.NoError(t, old.DepartFrom(t.Context(), []do.Channel{session}))
	kick := &wire.Eject{Reason: wire.ReasonKicked}
	game.Route([]wire.Message{{To: []do.Channel{session}, From: do.AI(do.WellKnown(2)), Body: kick}})

	cut(all[2])
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	await := func(want wire.Type) {
		var got []wire.Message
		for !slices.ContainsFunc(got, func(m wire.Message) bool { return m.Body.Type() == want }) {
			var err error
			got, err = heir.Inbox().Wait(ctx, new([]wire.Message))
			require.NoError(t, err, "no %v", want)
		}
	}
	await(will.Body.Type())
	heir.Route([]wire.Message{subscribe(session)})
	await(kick.Type())
}

// A login kicks its account while the old session moves, and is complete before that has arrived.
func TestAKickThatHasWaitedSparesTheNextLogin(t *testing.T) {
	all := daemons(t, 2)
	session, account := do.Session(do.NewID(0, 1, 1)), do.Account(do.NewID(1, 1, 2))
	game, next, old := all[0].director.Join("game"), all[0].director.Join("next"), all[1].director.Join("old")
	old.Route([]wire.Message{subscribe(session, account)})
	require.NoError(t, old.Sync(t.Context()))
	require.NoError(t, old.DepartFrom(t.Context(), []do.Channel{session, account}))
	game.Route([]wire.Message{{To: []do.Channel{account}, From: do.AI(do.WellKnown(2)), Body: &wire.Eject{Reason: wire.ReasonLoggedInElsewhere}}})
	next.Route([]wire.Message{subscribe(account), subscribe(session)})

	got := received(t, next)
	i := slices.IndexFunc(got, func(m wire.Message) bool { return m.Body.Type() == new(wire.Eject).Type() })
	require.GreaterOrEqual(t, i, 0)
	require.Equal(t, []do.Channel{session}, got[i].To)
}
