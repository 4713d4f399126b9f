package logins

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/groups"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/accountrow"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
	"github.com/otpd/otpd/wire"
)

func TestNewGuestsHaveTheirOwnLimit(t *testing.T) {
	w := newWorld(t, accounts.Config{AddressBurst: 3, AddressInterval: time.Hour})
	w.member("ann")
	w.guest()
	last := w.guest()

	for range 5 {
		p := w.connect()
		require.ErrorIs(t, try(p, &p.auth.Guest, auth.Resumption{}), wire.CodeRate)
	}
	require.NoError(t, w.signIn("ann", password))
	require.NoError(t, w.resume(last.token))
}

func TestAbandonedGuestsExpire(t *testing.T) {
	cfg := linking()
	cfg.TokenLife = 10 * time.Second
	w := newWorld(t, cfg)

	stay := map[string]*player{"member": w.member("ann"), "external": w.enter("ann")}
	for _, why := range []string{"linked", "unlinked lately", "staff", "paying", "linked during the search"} {
		stay[why] = w.guest()
	}
	require.NoError(t, stay["linked"].link("bob", ""))
	require.NoError(t, stay["unlinked lately"].link("cat", ""))
	must(t, w.game, &w.auth.SetRoles, auth.RoleChange{Name: stay["staff"].who.Name, Roles: []string{"tester"}})
	for _, p := range stay {
		w.Disconnect(p.name)
	}
	stay["online"] = w.guest()

	// A restore locks its account by a ban. A moderator's ban with the words of a deletion does not begin one.
	locked := []*player{w.guest(), w.guest()}
	require.NoError(t, locked[1].link("eve", ""))
	for i, reason := range []string{accountrow.BeingRestored, accountrow.BeingDeleted} {
		must(t, w.game, &w.auth.Ban, auth.BanRequest{Name: locked[i].who.Name, Reason: reason})
	}

	gone := w.guest()
	w.Disconnect(gone.name)
	w.Do(w.game, func(ctx context.Context) error {
		for i := range 110 { // more than a page
			row := &auth.Account{Name: fmt.Sprint(auth.GuestPrefix, i), Created: w.game.Now()}
			_, err := w.game.CreateStored(ctx, row, ai.Place{})
			require.NoError(t, err)
		}
		guild := groups.Named(w.game, "guild")
		require.NoError(t, guild.Create(ctx, 0))
		return guild.Add(ctx, gone.who.Account)
	})

	// The process that searches does not link logins itself.
	var searcher *ai.Repository
	keep := func(ctx context.Context, who auth.Identity) (bool, error) {
		if late := stay["linked during the search"]; who.Account == late.who.Account {
			logins, err := ai.UberDOG[auth.Logins](searcher, auth.LoginsID())
			require.NoError(t, err)
			_, err = logins.Attach.Call(ctx, late.change("dan"))
			require.NoError(t, err)
		}
		return who.Account == stay["paying"].who.Account, nil
	}
	searcher = w.serve("searcher", accounts.Config{
		TokenLife: cfg.TokenLife, ExpireGuests: 40 * time.Second, KeepGuest: keep,
	})

	w.Advance(40 * time.Second)
	must(t, w.game, &w.logins.Detach, stay["unlinked lately"].change("cat"))
	stay["recent"] = w.guest()
	w.Disconnect(stay["recent"].name)
	w.Advance(time.Minute)

	for why, p := range stay {
		w.Do(w.game, func(ctx context.Context) error {
			who, err := accounts.Of(ctx, w.game, p.who.Account)
			require.NoError(t, err, why)
			require.False(t, who.Has(auth.RoleBanned), why)
			return nil
		})
	}
	require.Equal(t, len(stay)+len(locked), count[auth.Account](w))
	require.Zero(t, count[groups.GroupMember](w))
	require.NotContains(t, w.log.String(), "WARN")
}

func TestExpiryWithoutAUnitKeepsGuests(t *testing.T) {
	for expiry, kept := range map[time.Duration]int{60: 1, time.Second: 0} {
		w := newWorld(t, accounts.Config{TokenLife: 10 * time.Second, ExpireGuests: expiry})
		w.Disconnect(w.guest().name)
		w.Advance(2 * time.Minute)

		require.Equal(t, kept, count[auth.Account](w))
		require.Equal(t, kept, strings.Count(w.log.String(), "ExpireGuests is less than a second"))
	}
}

func (w *world) deleteEmpty(idle time.Duration) (n int) {
	w.Do(w.game, func(ctx context.Context) (err error) {
		n, err = groups.DeleteEmpty(ctx, w.game, "guild/", idle)
		return err
	})
	return n
}

func TestEmptyGroupsExpire(t *testing.T) {
	w, ann := newWorld(t, accounts.Config{}), do.WellKnown(7)
	w.Do(w.game, func(ctx context.Context) error {
		for _, name := range []string{"guild/empty", "guild/full", "guild/visited", "staff"} {
			require.NoError(t, groups.Named(w.game, name).Create(ctx, 0))
		}
		require.NoError(t, groups.Named(w.game, "guild/timed").Create(ctx, time.Hour))
		return groups.Named(w.game, "guild/full").Add(ctx, ann)
	})

	require.Zero(t, w.deleteEmpty(time.Second))
	require.Zero(t, w.deleteEmpty(time.Second))
	w.Do(w.game, func(ctx context.Context) error {
		visited := groups.Named(w.game, "guild/visited")
		require.NoError(t, visited.Add(ctx, ann))
		return visited.Remove(ctx, ann)
	})

	for _, want := range []int{1, 1, 0} {
		w.Advance(time.Second)
		require.Equal(t, want, w.deleteEmpty(time.Second))
	}
	require.Equal(t, 3, count[groups.AccountGroup](w))
}

func TestNobodyJoinsAGroupThatIsDeletedAsEmpty(t *testing.T) {
	w, joined := newWorld(t, accounts.Config{}), 0
	other := w.AI("other")
	w.SetLink("game", otpdtest.Link{RoundTrip: 20 * time.Millisecond}) // a whole Add fits between two of its steps

	const rounds = 20
	for lead := range rounds {
		name := fmt.Sprint("guild/", lead)
		guild := groups.Named(other, name)
		w.Do(other, func(ctx context.Context) error { return guild.Create(ctx, 0) })
		w.deleteEmpty(0)

		require.NoError(t, w.game.Do(func(ctx context.Context) error {
			_, err := groups.DeleteEmpty(ctx, w.game, name, 0)
			return err
		}))
		w.Advance(time.Duration(lead) * 4 * time.Millisecond)
		err := other.DoWait(t.Context(), func(ctx context.Context) error { return guild.Add(ctx, do.WellKnown(7)) })
		w.Advance(time.Second)

		if err == nil {
			joined++
		}
		require.Equal(t, joined, count[groups.AccountGroup](w))
		require.Equal(t, joined, count[groups.GroupMember](w))
	}
	require.NotContains(t, []int{0, rounds}, joined)
}

func TestALinkedGuestKeepsItsTokenAndCountsItsExternalLogins(t *testing.T) {
	cfg := linking()
	cfg.TokenLife, cfg.ExpireGuests = 30*time.Second, 10*time.Second
	w := newWorld(t, cfg)
	guest := w.guest()
	require.NoError(t, guest.link("ann", ""))
	w.Disconnect(guest.name)
	w.Advance(45 * time.Second)

	p := w.enter("ann")
	w.Advance(time.Second)
	require.NoError(t, p.unlink("ann"))
	w.Disconnect(p.name)

	w.Advance(time.Minute) // the search comes a minute after the start
	require.NoError(t, w.resume(guest.token))
}
