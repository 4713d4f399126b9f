package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/bench/world"
	"github.com/otpd/otpd/do"
)

// opening is the first balance of each account.
const opening = 1_000_000_000

// BookedAccount is an Account whose changes are kept in the ledger. Only a game with --ledger has the class.
type BookedAccount struct {
	do.Object
	Balance int64 `do:"required,db,ledger"`
}

// asAccount returns an *Account or a *BookedAccount as the former. They differ only in a tag.
func asAccount(a any) *world.Account {
	if booked, ok := a.(*BookedAccount); ok {
		return (*world.Account)(booked)
	}
	return a.(*world.Account)
}

func (g *gateAI) account(id do.ID) *world.Account {
	if g.ledger {
		return asAccount(ai.Find[BookedAccount](g.repo, id))
	}
	return ai.Find[world.Account](g.repo, id)
}

func (g *gateAI) openAccounts() error {
	if g.ledger {
		return openAll[BookedAccount](g)
	}
	return openAll[world.Account](g)
}

// openAll stores and activates all accounts, many at a time.
func openAll[T any](g *gateAI) (err error) {
	const atOnce = 200
	for range atOnce {
		err = errors.Join(err, g.repo.Do(func(ctx context.Context) error {
			for range world.Accounts / atOnce {
				a := do.New[T]()
				asAccount(a).Balance = opening
				id, err := g.repo.CreateStored(ctx, a, ai.Place{At: zone(1)})
				if err == nil {
					_, err = ai.Activate[T](ctx, g.repo, id, ai.Place{At: zone(1)})
				}
				if err != nil {
					return err
				}
				if g.accounts = append(g.accounts, id); len(g.accounts) == world.Accounts {
					fmt.Println("READY")
				}
			}
			return nil
		}))
	}
	return err
}

func (g *gateAI) OnTransfer(o world.Order) (bool, error) {
	if n := uint32(len(g.accounts)); o.From >= n || o.To >= n || o.From == o.To || o.Amount <= 0 {
		return false, errors.New("no such transfer")
	}
	from, to := g.account(g.accounts[o.From]), g.account(g.accounts[o.To])
	if from.Balance < o.Amount {
		return false, nil
	}
	from.Balance -= o.Amount
	to.Balance += o.Amount
	return true, nil
}

func (g *gateAI) OnAudit(ctx context.Context, _ bool) (bool, error) {
	if g.ledger {
		return audit[BookedAccount](ctx, g)
	}
	return audit[world.Account](ctx, g)
}

func audit[T any](ctx context.Context, g *gateAI) (bool, error) {
	sum := int64(0)
	for row, err := range ai.List[T](ctx, g.repo) {
		if err != nil || g.account(row.ID).Balance != asAccount(row.Object).Balance {
			return false, err
		}
		sum += asAccount(row.Object).Balance
	}
	return sum == world.Accounts*opening, nil
}
