package accounts_test

import (
	"context"
	"log"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

// Letter belongs to a hero, and not directly to an account.
type Letter struct {
	do.Object
	Recipient do.ID `do:"required,db,index"`
}

type game struct{ repo *ai.Repository }

// withLetters adds the letters to an account's heroes to what is exported and deleted with the account.
func (g *game) withLetters(ctx context.Context, _ auth.Identity, rows []do.ID) ([]do.ID, error) {
	all := rows
	for _, id := range rows {
		letters, err := ai.Query[Letter](ctx, g.repo, "Recipient", id, 0)
		if err != nil {
			return nil, err
		}
		for _, l := range letters {
			all = append(all, l.ID)
		}
	}
	return all, nil
}

func ExampleBelongings() {
	var g game // its repo comes from ai.Connect
	if _, err := accounts.Serve(g.repo, accounts.Config{Belongings: g.withLetters}); err != nil {
		log.Fatal(err)
	}
}
