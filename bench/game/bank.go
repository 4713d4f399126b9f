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

// openAccounts stores and activates all accounts, many at a time.
func (g *gateAI) openAccounts() (err error) {
	const atOnce = 200
	for range atOnce {
		err = errors.Join(err, g.repo.Do(func(ctx context.Context) error {
			for range world.Accounts / atOnce {
				a := do.New[world.Account]()
				a.Balance = opening
				id, err := g.repo.CreateStored(ctx, a, ai.Place{At: zone(1)})
				if err == nil {
					_, err = ai.Activate[world.Account](ctx, g.repo, id, ai.Place{At: zone(1)})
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

func (g *gateAI) OnTransfer(ctx context.Context, o world.Order) (bool, error) {
	if n := uint32(len(g.accounts)); o.From >= n || o.To >= n || o.From == o.To || o.Amount <= 0 {
		return false, errors.New("no such transfer")
	}
	from, to := ai.Find[world.Account](g.repo, g.accounts[o.From]), ai.Find[world.Account](g.repo, g.accounts[o.To])
	if from.Balance < o.Amount {
		return false, nil
	}
	from.Balance -= o.Amount
	to.Balance += o.Amount
	return true, from.Commit(ctx)
}

func (g *gateAI) OnAudit(ctx context.Context, _ bool) (bool, error) {
	sum := int64(0)
	for row, err := range ai.List[world.Account](ctx, g.repo) {
		if err != nil || ai.Find[world.Account](g.repo, row.ID).Balance != row.Object.Balance {
			return false, err
		}
		sum += row.Object.Balance
	}
	return sum == world.Accounts*opening, nil
}
