package accounts_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/test/testcluster"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
	"github.com/otpd/otpd/wire"
)

// Hero belongs to an account by its field, and Sword only through a Hero.
type Hero struct {
	do.Object
	Account do.ID `do:"required,db,index"`
}

type Sword struct {
	do.Object
	Hero do.ID `do:"required,db,index"`
}

// Diary cannot be found by its account.
type Diary struct {
	do.Object
	Account do.ID `do:"required,db"`
}

// HeroAI stores a Sword at the last moment.
type HeroAI struct {
	Hero
	game *managed
}

func (h *HeroAI) OnDelete(ctx context.Context) error {
	_, err := h.game.repo.CreateStored(ctx, &Sword{Hero: h.ID()}, ai.Place{})
	return err
}

// managed is a game whose process also calls Auth as an operator would.
type managed struct {
	*cluster
	repo *ai.Repository
	auth *auth.Auth
}

func newManaged(t *testing.T, configure func(*managed) accounts.Config, classes ...any) *managed {
	g := &managed{cluster: &cluster{testcluster.New(t), t}}
	registry := do.NewRegistry()
	require.NoError(t, errors.Join(auth.Register(registry), accounts.Register(registry), registry.Class(Sword{})))
	require.NoError(t, registry.Behave(func() *HeroAI { return &HeroAI{game: g} }))
	for _, c := range classes {
		require.NoError(t, registry.Class(c))
	}
	var err error
	g.repo, err = ai.Connect(t.Context(), ai.Config{Director: g.Director, Registry: registry, Log: g.Log, Timeout: limit})
	require.NoError(t, err)
	cfg := configure(g)
	cfg.Params, cfg.Log = accounts.Cheap(), g.Log
	u, err := accounts.Serve(g.repo, cfg)
	require.NoError(t, err)
	g.auth = &u.Auth
	g.RunAI(g.repo)
	return g
}

func plain(*managed) accounts.Config { return accounts.Config{} }

func operate[Req, Res any](g *managed, c *do.Call[Req, Res], req Req) (res Res, err error) {
	err = g.repo.DoWait(g.t.Context(), func(ctx context.Context) (err error) {
		res, err = c.Call(ctx, req)
		return err
	})
	return res, err
}

func rowsOf[T any](g *managed) (rows []ai.Row[T]) {
	require.NoError(g.t, g.repo.DoWait(g.t.Context(), func(ctx context.Context) (err error) {
		rows, err = ai.Select[T](ctx, g.repo, ai.Order{}, nil, 1000)
		return err
	}))
	return rows
}

func (p *player) ejection() *client.EjectError {
	select {
	case err := <-p.ended:
		e, ok := errors.AsType[*client.EjectError](err)
		require.True(p.t, ok, "%v", err)
		return e
	case <-time.After(limit):
		require.FailNow(p.t, "the session goes on")
		return nil
	}
}

func (p *player) ban(b auth.BanRequest) error {
	_, err := call(p, func(a *auth.Auth) *do.Call[auth.BanRequest, auth.Identity] { return &a.Ban }, b)
	return err
}

func TestBansByPlayers(t *testing.T) {
	t.Parallel()
	g := newManaged(t, plain)
	for name, roles := range map[string][]string{"boss": {auth.RoleAdmin}, "warden": {auth.RoleModerator}, "flippy": {"tester"}} {
		_, err := operate(g, &g.auth.CreateAccount, auth.NewAccount{Login: auth.Login{Name: name, Password: secret}, Roles: roles})
		require.NoError(t, err)
	}
	flippy, warden := g.player(), g.player()
	_, err := flippy.login("flippy", secret)
	require.NoError(t, err)
	token, err := flippy.token()
	require.NoError(t, err)
	_, err = warden.login("warden", secret)
	require.NoError(t, err)

	require.ErrorIs(t, flippy.ban(auth.BanRequest{Name: "warden"}), wire.CodeDenied)
	require.ErrorContains(t, warden.ban(auth.BanRequest{Name: "boss"}), "only an admin can ban an admin")
	require.ErrorIs(t, warden.ban(auth.BanRequest{Name: "flippy", For: -time.Hour}), wire.CodeValue)

	reason := strings.Repeat("spam ", 40)
	require.NoError(t, warden.ban(auth.BanRequest{Name: "flippy", Reason: reason}))
	require.Equal(t, &client.EjectError{Reason: wire.ReasonKicked, Text: "this account is banned: " + reason}, flippy.ejection())
	_, err = g.player().resume(token)
	require.ErrorContains(t, err, "this account is banned: "+reason)

	// A person is told that the ban stays.
	err = warden.ban(auth.BanRequest{Name: "flippy", Reason: "appeal granted", For: time.Hour})
	require.ErrorIs(t, err, wire.CodeConflict)
	require.ErrorContains(t, err, "call Unban first")

	boss := g.player()
	_, err = boss.login("boss", secret)
	require.NoError(t, err)
	setRoles := func(roles ...string) error {
		field := func(a *auth.Auth) *do.Call[auth.RoleChange, auth.Identity] { return &a.SetRoles }
		_, err := call(boss, field, auth.RoleChange{Name: "flippy", Roles: roles})
		return err
	}
	require.NoError(t, setRoles("vip"))
	require.NoError(t, setRoles("tester", auth.RoleBanned))
	err = setRoles("tester")
	require.ErrorIs(t, err, wire.CodeConflict)
	require.ErrorContains(t, err, "call Unban")

	// A ban with a time ends by itself.
	_, err = call(warden, func(a *auth.Auth) *do.Call[string, auth.Identity] { return &a.Unban }, "flippy")
	require.NoError(t, err)
	require.NoError(t, warden.ban(auth.BanRequest{Name: "flippy", Reason: "cool down", For: time.Millisecond}))
	flippy = g.player()
	who, err := flippy.resume(token)
	for end := time.Now().Add(limit); err != nil && time.Now().Before(end); who, err = flippy.resume(token) {
		require.ErrorContains(t, err, " UTC: cool down")
		time.Sleep(300 * time.Millisecond) // within the call's rate
	}
	require.NoError(t, err)
	require.Equal(t, []string{"tester"}, who.Roles)
}

// Only the agent stands between a player and these calls.
func TestPlayersCannotManageAccounts(t *testing.T) {
	registry := do.NewRegistry()
	require.NoError(t, auth.Register(registry))
	for _, name := range []string{"CreateAccount", "SetPassword", "Belongings", "DeleteAccount"} {
		require.False(t, registry.Schema().Class("Auth").FieldByName(name).Keywords.SettableBy(fields.Views|fields.Owns), name)
	}
}

func TestDeletingAnAccountCanBeRepeated(t *testing.T) {
	t.Parallel()
	var calls, failAt int // Owned by the loop.
	g := newManaged(t, func(g *managed) accounts.Config {
		return accounts.Config{
			Objects: func(ctx context.Context, who auth.Identity) ([]ai.Place, error) {
				id, err := g.repo.CreateStored(ctx, &Hero{Account: who.Account}, ai.Place{})
				return []ai.Place{{ID: id}}, err
			},
			Belongings: func(ctx context.Context, _ auth.Identity, rows []do.ID) ([]do.ID, error) {
				if calls++; calls == failAt {
					return nil, errors.New("interrupted")
				}
				for _, hero := range rows {
					swords, err := ai.Query[Sword](ctx, g.repo, "Hero", hero, 0)
					if err != nil {
						return nil, err
					}
					for _, s := range swords {
						rows = append(rows, s.ID)
					}
				}
				return rows, nil
			},
		}
	})
	other, err := g.player().register("duke")
	require.NoError(t, err)
	p := g.player()
	who, err := p.register("flippy")
	require.NoError(t, err)
	require.NoError(t, g.repo.DoWait(t.Context(), func(ctx context.Context) (err error) {
		for i := 0; i < 120 && err == nil; i++ { // more than a page
			_, err = g.repo.CreateStored(ctx, &Hero{Account: who.Account}, ai.Place{})
		}
		failAt = 3
		return err
	}))

	_, err = operate(g, &g.auth.DeleteAccount, who.Account)
	require.ErrorContains(t, err, "interrupted")
	require.Contains(t, p.ejection().Text, "it is being deleted")
	_, err = g.player().login("flippy", secret)
	require.ErrorContains(t, err, "it is being deleted")

	_, err = operate(g, &g.auth.DeleteAccount, who.Account)
	require.NoError(t, err)
	require.Empty(t, rowsOf[Sword](g), "what OnDelete has stored")
	heroes := rowsOf[Hero](g)
	require.Len(t, heroes, 1)
	require.Equal(t, other.Account, heroes[0].Object.Account)
	require.Len(t, rowsOf[auth.Account](g), 1)
	_, err = operate(g, &g.auth.DeleteAccount, heroes[0].ID)
	require.Error(t, err, "that is no account")
	require.Len(t, rowsOf[Hero](g), 1)
}

// The sword is stored only when the deletion ends the hero, and is found only through the hero's row.
func TestDeletingAnAccountFindsWhatItsLastHandlersStore(t *testing.T) {
	g := newManaged(t, func(g *managed) accounts.Config {
		return accounts.Config{Belongings: func(ctx context.Context, _ auth.Identity, rows []do.ID) ([]do.ID, error) {
			if len(rows) == 0 {
				return nil, nil
			}
			swords, err := ai.Query[Sword](ctx, g.repo, "Hero", rows[0], 0)
			for _, s := range swords {
				rows = append(rows, s.ID)
			}
			return rows, err
		}}
	})
	who, err := g.player().register("flippy")
	require.NoError(t, err)
	require.NoError(t, g.repo.DoWait(t.Context(), func(ctx context.Context) error {
		id, err := g.repo.CreateStored(ctx, &Hero{Account: who.Account}, ai.Place{})
		if err == nil {
			_, err = g.repo.Activate(ctx, id, ai.Place{})
		}
		return err
	}))
	_, err = operate(g, &g.auth.DeleteAccount, who.Account)
	require.NoError(t, err)
	require.Empty(t, rowsOf[Sword](g))
}

func TestDeletingRefusesRowsThatItCannotFind(t *testing.T) {
	t.Parallel()
	g := newManaged(t, plain, Diary{})
	who, err := g.player().register("flippy")
	require.NoError(t, err)
	_, err = operate(g, &g.auth.DeleteAccount, who.Account)
	require.ErrorContains(t, err, "Diary.Account has no index")
	_, err = g.player().login("flippy", secret)
	require.NoError(t, err, "nothing has changed")
}
