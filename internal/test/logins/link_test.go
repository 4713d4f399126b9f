package logins

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
	"github.com/otpd/otpd/wire"
)

func linking() accounts.Config {
	decide := func(_ context.Context, c accounts.Conflict) (bool, error) {
		if c.Choice == "ask" {
			return false, errors.New("that is " + c.Other.Name)
		}
		return c.Choice == "move", nil
	}
	return accounts.Config{Logins: &accounts.LoginsConfig{Linking: true, Conflict: decide}}
}

// upgraded returns a world with an account for each subject, as a process without Config.Logins stores it.
func upgraded(t *testing.T, subjects ...string) (*world, []*player) {
	w := newWorld(t, accounts.Config{}, otpdtest.Shards(3))
	var old []*player
	for _, subject := range subjects {
		old = append(old, w.enter(subject))
	}
	require.Zero(t, count[auth.AccountLogin](w))

	w.Kill("auth")
	w.serve("next", linking())
	return w, old
}

func TestAGuestLinksALogin(t *testing.T) {
	w := newWorld(t, linking())
	phone := w.guest()
	require.NoError(t, phone.link("ann", ""))
	require.NoError(t, phone.link("ann", ""), "it can be repeated")
	require.NoError(t, try(phone, &phone.auth.Enter, ticket("ann")))
	require.ErrorIs(t, try(phone, &phone.auth.Enter, ticket("bob")), wire.CodeDenied)

	desktop := w.enter("ann")
	require.Equal(t, phone.who, desktop.who)
	list := must(t, desktop, &desktop.logins.List, struct{}{})
	require.Len(t, list.External, 1)
	require.Equal(t, issuer+" ann", list.External[0].Issuer+" "+list.External[0].Subject)

	require.NoError(t, desktop.unlink("ann"))
	require.NoError(t, desktop.unlink("ann"), "it can be repeated")
	require.NotEqual(t, phone.who.Account, w.enter("ann").who.Account)
	require.NoError(t, w.resume(phone.token))
}

func TestOldAccountsKeepTheirLogins(t *testing.T) {
	long := strings.Repeat("é", 300)
	w, old := upgraded(t, "a/nn", "bob", long, "idle")
	require.Equal(t, old[3].who, w.enter("idle").who)

	for i, subject := range map[int]string{1: "bob", 2: long} {
		must(t, old[i], &old[i].auth.SignUp, auth.Login{Name: fmt.Sprint("name", i), Password: password})
		require.Equal(t, old[i].who.Account, w.enter(subject).who.Account)
		require.NoError(t, w.signIn(fmt.Sprint("name", i), password))
	}

	ann := old[0]
	require.ErrorContains(t, ann.unlink("a/nn"), "last login")
	require.NoError(t, ann.link("second", ""))
	require.NoError(t, ann.unlink("a/nn"))
	require.NotEqual(t, ann.who.Account, w.enter("a/nn").who.Account)
	require.Equal(t, ann.who.Account, w.enter("second").who.Account)
}

func TestTheGameDecidesAConflict(t *testing.T) {
	w, old := upgraded(t, "ann", "cheat")
	must(t, w.game, &w.auth.Ban, auth.BanRequest{Name: old[1].who.Name})

	p := w.guest()
	require.ErrorIs(t, p.link("ann", ""), wire.CodeUnique)
	require.ErrorContains(t, p.link("ann", "ask"), "that is "+old[0].who.Name)
	require.ErrorIs(t, p.link("cheat", "move"), wire.CodeUnique)
	require.ErrorIs(t, try(w.game, &w.logins.Attach, p.change("ann")), wire.CodeUnique)

	require.NoError(t, p.link("ann", "move"))
	require.Empty(t, must(t, old[0], &old[0].logins.List, struct{}{}).External)
	require.Equal(t, p.who, w.enter("ann").who)
}

func TestRefusedLinks(t *testing.T) {
	w := newWorld(t, linking())
	require.ErrorContains(t, w.connect().link("ann", ""), "login required")

	ann := w.member("ann")
	require.ErrorContains(t, try(ann, &ann.logins.Link, auth.LinkRequest{Ticket: ticket("ann")}), "password")
	require.ErrorContains(t, try(ann, &ann.logins.Unlink, auth.UnlinkRequest{}), "password")
	require.ErrorContains(t, try(ann, &ann.logins.Link, auth.LinkRequest{Password: password}), "ticket is not valid")

	for i := range 16 {
		must(t, w.game, &w.logins.Attach, ann.change(fmt.Sprint(i)))
	}
	require.ErrorContains(t, ann.link("more", ""), "at most 16")

	must(t, w.game, &w.auth.SetRoles, auth.RoleChange{Name: "ann", Roles: []string{"builder"}})
	require.ErrorContains(t, try(w.game, &w.logins.Detach, ann.change("0")), "has roles")

	must(t, w.game, &w.auth.DeleteAccount, ann.who.Account)
	require.Zero(t, count[auth.AccountLogin](w))
}

func TestEverythingIsOffByDefault(t *testing.T) {
	w := newWorld(t, accounts.Config{Logins: &accounts.LoginsConfig{}})
	p := w.enter("ann")
	for _, err := range []error{
		p.link("bob", ""),
		p.unlink("bob"),
		try(p, &p.auth.SignUp, auth.Login{Name: "ann", Password: password}),
		try(p, &p.logins.ForgotPassword, "ann"),
		try(w.game, &w.logins.Attach, p.change("bob")),
		try(w.game, &w.logins.IssueCode, auth.CodeRequest{Account: w.member("bob").who.Account}),
	} {
		require.ErrorIs(t, err, wire.CodeDenied)
	}
}

func TestDetachLocksOut(t *testing.T) {
	w := newWorld(t, linking())
	guest, member := w.guest(), w.member("ann")
	for _, p := range []*player{guest, member} {
		require.NoError(t, p.link("thief", ""))
		require.Empty(t, must(t, w.game, &w.logins.Detach, p.change("thief")).External)
		require.False(t, w.isOnline(p))
	}

	require.ErrorIs(t, w.resume(member.token), wire.CodeDenied)
	require.NoError(t, w.resume(guest.token), "it has no other way in")
}

func TestALoginOfADeletedAccountIsFree(t *testing.T) {
	w := newWorld(t, linking())
	first := w.enter("ann")
	w.Do(w.game, func(ctx context.Context) error { return w.game.DeleteDisk(ctx, first.who.Account) })

	require.NotEqual(t, first.who.Account, w.enter("ann").who.Account)
	require.Equal(t, 1, count[auth.AccountLogin](w))
}

// Two guests link a login while a third session enters by it, with each head start.
func TestALoginLeadsToOneAccount(t *testing.T) {
	cfg := linking()
	cfg.Sessions = accounts.AllowMany
	w := newWorld(t, cfg)
	w.serve("second", cfg)
	w.SetDatabaseLink(otpdtest.Link{RoundTrip: 2 * time.Millisecond})

	links := 0
	for lead := range 12 {
		subject := fmt.Sprint("ann", lead)
		guests, third := []*player{w.guest(), w.guest()}, w.connect()

		var results []*error
		for _, p := range guests {
			results = append(results, begin(t, p, &p.logins.Link, auth.LinkRequest{Ticket: ticket(subject)}))
		}
		w.Advance(time.Duration(lead) * time.Millisecond)
		entered := must(t, third, &third.auth.Enter, ticket(subject))
		w.Advance(time.Second)

		require.Equal(t, entered, w.enter(subject).who)
		for i, p := range guests {
			if p.who.Account == entered.Account {
				require.NoError(t, *results[i])
				links++
			} else {
				require.ErrorIs(t, *results[i], wire.CodeUnique)
			}
		}
	}
	require.NotZero(t, links)
}

func TestAMoveSurvivesTheDeathOfItsProcess(t *testing.T) {
	moved := map[bool]int{}
	for after := range 30 {
		w, old := upgraded(t, "ann")
		p := w.guest()
		w.SetDatabaseLink(otpdtest.Link{RoundTrip: 2 * time.Millisecond})

		begin(t, p, &p.logins.Link, auth.LinkRequest{Ticket: ticket("ann"), Choice: "move"})
		w.Advance(time.Duration(after) * time.Millisecond)
		w.Kill("next")
		w.Advance(100 * time.Millisecond)
		w.serve("last", linking())

		reached := w.enter("ann").who.Account
		require.Contains(t, []do.ID{old[0].who.Account, p.who.Account}, reached)
		moved[reached == p.who.Account]++

		if reached != p.who.Account {
			require.NoError(t, p.link("ann", "move"))
			require.Equal(t, p.who, w.enter("ann").who)
		}
	}
	require.Len(t, moved, 2, "the deaths must span the move")
}

func TestANonceNeedsItsSecret(t *testing.T) {
	cfg := linking()
	cfg.Authenticator = accounts.AuthenticatorFunc(func(ctx context.Context, t auth.Ticket) (accounts.Subject, error) {
		if t.Text != accounts.NonceOf(ctx) {
			return accounts.Subject{}, accounts.ErrTicket
		}
		return trusting(ctx, t)
	})
	w := newWorld(t, cfg)
	first, p := w.connect(), w.connect()
	nonce := must(t, first, &first.logins.Nonce, auth.Resumption{})

	for _, secret := range []string{"", nonce.Value} {
		must(t, p, &p.logins.Nonce, auth.Resumption{Secret: secret})
		require.ErrorIs(t, try(p, &p.auth.Enter, ticket(nonce.Value)), wire.CodeDenied)
	}
	require.ErrorIs(t, try(p, &p.logins.Nonce, auth.Resumption{Secret: "weak"}), wire.CodeValue)

	require.Equal(t, nonce, must(t, p, &p.logins.Nonce, auth.Resumption{Secret: nonce.Secret}))
	must(t, p, &p.auth.Enter, ticket(nonce.Value))
}

func TestTheLogHasNoKeyOfAProvider(t *testing.T) {
	careless := func(_ context.Context, t auth.Ticket) (accounts.Subject, error) {
		err := &url.Error{Op: "Get", URL: "https://HIDDEN@provider.test/check?key=HIDDEN", Err: errors.New("timeout")}
		return accounts.Subject{}, fmt.Errorf("ticket %s: %v", t.Text, err)
	}
	w := newWorld(t, accounts.Config{Authenticator: accounts.AuthenticatorFunc(careless)})
	p := w.connect()

	err := try(p, &p.auth.Enter, ticket("a HIDDEN ticket"))
	require.ErrorIs(t, err, ai.CodeAway)
	require.Regexp(t, "provider.test/check.*timeout", w.log.String())
	require.NotContains(t, w.log.String()+err.Error(), "HIDDEN")
}

func TestAProcessWithoutLoginsFollowsLinks(t *testing.T) {
	w := newWorld(t, linking())
	phone := w.guest()
	require.NoError(t, phone.link("ann", ""))

	w.Kill("auth")
	w.serve("plain", accounts.Config{})

	desktop := w.enter("ann")
	require.Equal(t, phone.who.Account, desktop.who.Account)
	require.NoError(t, try(desktop, &desktop.auth.Enter, ticket("ann")), "it can be repeated")
	require.Equal(t, 1, count[auth.Account](w))
}

func TestDetachStopsLoginsThatAreUnderWay(t *testing.T) {
	for _, policy := range []accounts.Sessions{accounts.KickOld, accounts.AllowMany} {
		t.Run(policy.String(), func(t *testing.T) { detachDuringLogins(t, policy) })
	}
}

func detachDuringLogins(t *testing.T, policy accounts.Sessions) {
	cfg := linking()
	cfg.Sessions = policy
	w := newWorld(t, cfg)

	for lead := range 12 {
		name := fmt.Sprint("ann", lead)
		owner, thief := w.member(name), w.connect()
		require.NoError(t, owner.link(name, ""))
		w.SetLink("auth", otpdtest.Link{RoundTrip: 10 * time.Millisecond})

		begin(t, thief, &thief.auth.Enter, ticket(name))
		w.Advance(time.Duration(lead) * 5 * time.Millisecond)
		must(t, w.game, &w.logins.Detach, owner.change(name))
		w.Advance(time.Second)
		require.False(t, w.isOnline(owner), "lead %d", lead)
	}
}
