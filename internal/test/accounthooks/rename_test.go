package accounthooks

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/operator/belongings"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
	"github.com/otpd/otpd/wire"
)

func (w *world) rename(account do.ID, name string) {
	require.NoError(w.t, w.RenameAccount(account, name))
}

func TestOtpdtestRefusesTheRenamesThatAnOperatorCannotMake(t *testing.T) {
	w := newWorld(t, accounts.Config{})
	ann, bob := w.member("ann"), w.member("bob")

	require.ErrorIs(t, w.RenameAccount(bob.account, "Ann"), wire.CodeUnique)
	require.ErrorIs(t, w.RenameAccount(ann.hero, "anna"), wire.CodeNoObject)
	require.Error(t, w.RenameAccount(ann.account, ""))
	require.Empty(t, w.names(ann.hero))
}

func (w *world) names(hero do.ID) []string {
	w.Advance(time.Second)
	return load[Hero](w, hero).Names
}

func TestAGuestsObjectsHearOfItsSignUp(t *testing.T) {
	w := newWorld(t, accounts.Config{})
	ann, p := w.member("ann"), w.player()
	login, err := otpdtest.Call(p, &p.auth.Guest, auth.Resumption{})
	require.NoError(t, err)
	owner := login.Identity.Account
	heroes := []do.ID{w.insert(&Hero{Account: owner}), w.insert(&Hero{Account: owner})}

	_, err = otpdtest.Call(p, &p.auth.SignUp, auth.Login{Name: "Ann", Password: password})
	require.ErrorIs(t, err, wire.CodeUnique)
	require.Empty(t, w.names(heroes[0]))

	for range 2 { // as after a lost answer
		who, err := otpdtest.Call(p, &p.auth.SignUp, auth.Login{Name: "Zoë", Password: password})
		require.NoError(t, err)
		require.Equal(t, "zoë", who.Name)
	}
	for _, hero := range heroes {
		require.Equal(t, []string{"zoë"}, w.names(hero))
	}
	require.Empty(t, w.names(ann.hero))

	again := w.player()
	_, err = otpdtest.Call(again, &again.auth.SignIn, auth.Login{Name: "Zoë", Password: password})
	require.NoError(t, err)
}

func TestAFailedRenameHookNeverOvertakesANewerOne(t *testing.T) {
	w := newWorld(t, accounts.Config{})
	ann := w.member("ann")
	w.broken[ann.hero] = true
	w.Expect(errBroken.Error())
	w.rename(ann.account, "anna")
	w.Advance(10 * time.Second)

	clear(w.broken)
	w.rename(ann.account, "annabel")
	w.Advance(time.Minute)
	require.Equal(t, []string{"annabel"}, w.names(ann.hero))
	require.Empty(t, w.leftovers())
}

func TestTwoRenamesEndWithTheNewestName(t *testing.T) {
	w := newWorld(t, accounts.Config{}, otpdtest.Shards(3))
	ann := w.member("ann")
	w.slowDown()
	for delay := range 30 {
		w.rename(ann.account, "anna")
		w.Advance(time.Duration(delay) * latency / 2)
		w.rename(ann.account, "annabel")

		names := w.names(ann.hero)
		require.Contains(t, [][]string{{"annabel"}, {"anna", "annabel"}}, names)
		change(w, ann.hero, func(h *Hero) { h.Names = nil })
	}
}

// A courier that is late may still hold the first hook, and removes a row by its id and its version.
func TestASecondRenameHookCannotBeTakenForTheFirst(t *testing.T) {
	w := newWorld(t, accounts.Config{})
	ann := w.member("ann")
	w.Kill("game")
	w.rename(ann.account, "anna")
	first := w.leftovers()[0]
	w.asOperator(func(world *belongings.World) error { return world.DropMessages(first) })

	w.rename(ann.account, "annabel")
	w.asOperator(func(world *belongings.World) error {
		require.ErrorIs(t, world.DropMessages(first), wire.CodeConflict)
		return nil
	})
}

func TestASoldOrDeletedObjectGetsNoName(t *testing.T) {
	w := newWorld(t, accounts.Config{})
	ann, bob := w.member("ann"), w.member("bob")
	doomed := w.insert(&Hero{Account: ann.account})
	w.Kill("game")
	w.rename(ann.account, "anna")
	require.Len(t, w.leftovers(), 2)

	change(w, ann.hero, func(h *Hero) { h.Account = bob.account })
	w.Do(w.tool, func(ctx context.Context) error { return w.tool.DeleteDisk(ctx, doomed) })
	w.startGame()
	w.Advance(10 * time.Second)

	require.Empty(t, w.names(ann.hero))
	require.Empty(t, w.leftovers())
}
