// Command post is a game with durable messages and a pool, as its author wrote it for the release a3b2e087: see package
// compat. When a change breaks it, fix the change and not the game. An operator plays it, with otpd object call.
package main

import (
	"errors"
	"flag"
	"fmt"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/server"
	"github.com/otpd/otpd/uberdog"
)

func main() {
	flags := flag.NewFlagSet("post", flag.ExitOnError)
	fixed := flags.Bool("fixed", false, "accept refunds")

	office, caves := &game{fixed: fixed}, &game{fixed: fixed}
	server.Main(server.Game{
		Name: "office", Classes: office.classes, Start: office.startOffice, Flags: flags,
		OtherRoles: []server.Game{
			{Name: "caves", Classes: caves.classes, Start: caves.start, AI: ai.Config{Pool: true}},
		},
	})
}

type none = struct{}

type game struct {
	repo  *ai.Repository
	fixed *bool
}

func (g *game) classes(r *do.Registry) error {
	return errors.Join(
		r.Class(Hero{}), r.Class(Depot{}), r.Class(Cave{}), r.UberDOG(officeID(), Office{}, false),
		r.Behave(func() *HeroAI { return &HeroAI{game: g} }),
		r.Behave(func() *DepotAI { return &DepotAI{game: g} }),
		r.Behave(func() *CaveAI { return &CaveAI{} }),
		r.Behave(func() *OfficeUD { return &OfficeUD{game: g} }),
	)
}

func (g *game) start(repo *ai.Repository) error {
	g.repo = repo
	fmt.Println("the post stands")
	return nil
}

func (g *game) startOffice(repo *ai.Repository) error {
	if err := uberdog.Serve(repo, officeID(), &OfficeUD{game: g}); err != nil {
		return err
	}
	return g.start(repo)
}
