package logins

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
	"github.com/otpd/otpd/wire"
)

func (w *world) tryEnter(subject string) error {
	p := w.connect()
	return try(p, &p.auth.Enter, ticket(subject))
}

func (w *world) ban(p *player, term time.Duration) {
	must(w.t, w.game, &w.auth.Ban, auth.BanRequest{Name: p.who.Name, Reason: "cheating", For: term})
}

func (w *world) mute(account do.ID, reason string, term time.Duration) (err error) {
	w.Do(w.game, func(ctx context.Context) error {
		err = accounts.Mute(ctx, w.game, account, reason, term)
		return nil
	})
	return err
}

func (w *world) muted(ids ...do.ID) (muted map[do.ID]accounts.MuteTerms) {
	w.Do(w.game, func(ctx context.Context) (err error) {
		muted, err = accounts.Muted(ctx, w.game, ids...)
		return err
	})
	return muted
}

func TestABanHoldsForUnlinkedLogins(t *testing.T) {
	w := newWorld(t, linking())
	p := w.member("cheat")
	for _, subject := range []string{"before", "after", "sold"} {
		require.NoError(t, p.link(subject, ""))
	}
	require.NoError(t, p.unlink("before"))
	require.NoError(t, p.unlink("sold"))
	buyer := w.enter("sold")

	w.ban(p, 0)
	must(t, w.game, &w.logins.Detach, p.change("after"))
	for _, subject := range []string{"before", "after"} {
		require.ErrorContains(t, w.tryEnter(subject), "banned: cheating")
		require.ErrorIs(t, w.guest().link(subject, "move"), wire.CodeDenied)
	}
	require.Equal(t, buyer.who.Account, w.enter("sold").who.Account)
	must(t, w.game, &w.logins.Attach, p.change("after"))

	must(t, w.game, &w.auth.Unban, "cheat")
	require.NoError(t, w.tryEnter("before"))
}

func TestABanOutlastsADeletionUntilItsOwnEnd(t *testing.T) {
	for name, cfg := range map[string]accounts.Config{"with Logins": linking(), "without": {}} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, linking())
			p, honest := w.enter("first"), w.enter("honest")
			subjects := []string{"first", "second", "third", "former"}
			for _, subject := range subjects {
				require.NoError(t, p.link(subject, ""))
			}
			require.NoError(t, p.unlink("former"))
			w.Kill("auth")
			w.serve("next", cfg)

			w.ban(p, time.Minute)
			must(t, w.game, &w.auth.DeleteAccount, p.who.Account)
			must(t, w.game, &w.auth.DeleteAccount, honest.who.Account)
			for _, subject := range subjects {
				require.ErrorContains(t, w.tryEnter(subject), "cheating", subject)
			}
			require.Zero(t, count[auth.Account](w))
			require.NoError(t, w.tryEnter("honest"))

			w.Advance(time.Minute + time.Second)
			require.NoError(t, w.tryEnter("first"))
		})
	}
}

func TestAGameMutes(t *testing.T) {
	w := newWorld(t, linking())
	rude, polite := w.guest().who.Account, w.guest().who.Account
	require.ErrorIs(t, w.mute(rude, "", 0), wire.CodeValue)
	require.ErrorIs(t, w.mute(rude, "spam", -1), wire.CodeValue)
	require.ErrorIs(t, w.mute(do.NewID(1, 1, 1), "spam", 0), wire.CodeNoObject)

	require.NoError(t, w.mute(rude, "insults", 0))
	require.NoError(t, w.mute(rude, "spam", time.Minute))
	require.Equal(t, map[do.ID]accounts.MuteTerms{rude: {Reason: "insults"}}, w.muted(rude, polite))

	w.Do(w.game, func(ctx context.Context) error { return accounts.Unmute(ctx, w.game, rude) })
	require.Empty(t, w.muted(rude))
}

// Tavern is an UberDOG that nobody serves.
type Tavern struct {
	do.Object
	Say do.Call[string, struct{}] `do:"clsend,chat,max=100"`
}

func TestTheAgentEnforcesAGamesMute(t *testing.T) {
	r, id := do.NewRegistry(), do.WellKnown(7)
	require.NoError(t, errors.Join(
		auth.Register(r), accounts.Register(r), auth.RegisterLogins(r), r.UberDOG(id, Tavern{}, true),
	))
	w := &world{World: otpdtest.New(t, r), t: t}
	w.game = w.serve("auth", accounts.Config{})

	p := w.guest()
	var tavern *Tavern
	w.Do(p, func(context.Context) (err error) {
		tavern, err = client.UberDOG[Tavern](p.Repository, id)
		return err
	})

	require.NoError(t, w.mute(p.who.Account, "spam", 0))
	require.ErrorContains(t, try(p, &tavern.Say, "hello"), "you are muted: spam")

	w.Do(w.game, func(ctx context.Context) error { return accounts.Unmute(ctx, w.game, p.who.Account) })
	require.ErrorIs(t, try(p, &tavern.Say, "hello"), wire.CodeNoAI)
}

func TestAMuteKeepsLoginsWhereTheyAre(t *testing.T) {
	w := newWorld(t, linking())
	p := w.member("rude")
	require.NoError(t, p.link("rude", ""))
	require.NoError(t, w.mute(p.who.Account, "insults", time.Minute))

	require.ErrorIs(t, w.guest().link("rude", "move"), wire.CodeUnique)
	require.ErrorContains(t, p.unlink("rude"), "you are muted")

	w.Advance(time.Minute + time.Second)
	require.NoError(t, w.guest().link("rude", "move"))
}
