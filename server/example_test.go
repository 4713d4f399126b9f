package server_test

import (
	"context"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/server"
)

type Meadow struct{ do.Object }

// The smallest server has one object. Main does not return.
func ExampleMain() {
	server.Main(server.Game{
		Name:    "meadow",
		Classes: func(r *do.Registry) error { return r.Class(Meadow{}) },
		Restore: func(ctx context.Context, repo *ai.Repository) error {
			if ai.Find[Meadow](repo, do.WellKnown(1)) != nil {
				return nil
			}
			return repo.CreateWait(ctx, do.New[Meadow](), ai.Place{ID: do.WellKnown(1)})
		},
	})
}
