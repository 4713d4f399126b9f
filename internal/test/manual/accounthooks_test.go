package manual

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

// accounts.md

type Clansman struct {
	do.Object
	Account do.ID  `do:"required,db,index"`
	Name    string `do:"required,db"`
	Clan    do.ID  `do:"required,db"`
}

type ClansmanAI struct {
	Clansman
	repo *ai.Repository
}

func (m *ClansmanAI) OnBeforeErase() error {
	if m.Clan.IsZero() {
		return nil
	}
	return ai.To[Clan](m.repo, m.Clan).Leave.Send(m.ID())
}

func (m *ClansmanAI) OnAccountRenamed(name string) { m.Name = name }

type Clan struct {
	do.Object
	Members []do.ID `do:"required,db"`
	Leave   do.Message[do.ID]
}

type ClanAI struct{ Clan }

// OnLeave removes a member. The first of those who stay leads the clan.
func (c *ClanAI) OnLeave(member do.ID) {
	c.Members = slices.DeleteFunc(c.Members, func(id do.ID) bool { return id == member })
}

func (c *ClanAI) OnLeaveGone(do.ID, do.ID) {}

func TestADeletedMemberLeavesItsClan(t *testing.T) {
	var repo *ai.Repository
	r := do.NewRegistry()
	require.NoError(t, errors.Join(auth.Register(r), accounts.Register(r),
		r.Behave(func() *ClansmanAI { return &ClansmanAI{repo: repo} }),
		r.Behave(func() *ClanAI { return new(ClanAI) })))
	w := otpdtest.New(t, r)
	repo = w.AI("game")

	var clan do.ID
	w.Do(repo, func(ctx context.Context) error {
		service, err := accounts.Serve(repo, accounts.Config{Log: w.Log("accounts")})
		require.NoError(t, err)
		account, err := repo.CreateStored(ctx, &auth.Account{Name: "ann"}, ai.Place{})
		require.NoError(t, err)
		member, err := repo.CreateStored(ctx, &Clansman{Account: account}, ai.Place{})
		require.NoError(t, err)
		clan, err = repo.CreateStored(ctx, &Clan{Members: []do.ID{member}}, ai.Place{})
		require.NoError(t, err)
		_, err = ai.Store(ctx, repo, member, &Clansman{Account: account, Clan: clan}, 0)
		require.NoError(t, err)

		_, err = service.DeleteAccount.Call(ctx, account)
		return err
	})
	w.Advance(time.Second)

	w.Do(repo, func(ctx context.Context) error {
		row, err := ai.Load[Clan](ctx, repo, clan)
		require.Empty(t, row.Object.Members)
		return err
	})
}
