// Command fair is a game with leaderboards, alarms, durable messages and jobs, as its author wrote it for the release
// 0.7.0: see package compat. An operator plays it, with otpd object call.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/boards"
	"github.com/otpd/otpd/ai/jobs"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/server"
	"github.com/otpd/otpd/uberdog"
)

// century is how long this game keeps what would expire: the tests open its stored worlds for years to come.
const century = 100 * 365 * 24 * time.Hour

func main() {
	flags := flag.NewFlagSet("fair", flag.ExitOnError)
	g := &game{}
	flags.BoolVar(&g.fixed, "fixed", false, "accept refunds, and hand out prizes")

	server.Main(server.Game{Name: "fair", Classes: g.classes, Start: g.start, Flags: flags})
}

type game struct {
	repo  *ai.Repository
	fixed bool
}

func (g *game) classes(r *do.Registry) error {
	return errors.Join(
		boards.Register(r), jobs.Register(r),
		r.Class(Angler{}), r.Class(Wheel{}), r.UberDOG(boothID(), Booth{}, false),
		r.Behave(func() *AnglerAI { return &AnglerAI{game: g} }),
		r.Behave(func() *WheelAI { return &WheelAI{game: g} }),
		r.Behave(func() *BoothUD { return &BoothUD{game: g} }),
	)
}

func (g *game) start(repo *ai.Repository) error {
	g.repo = repo

	worker, err := jobs.NewWorker(repo, jobs.Config{Poll: 100 * time.Millisecond, Keep: century})
	if err != nil {
		return err
	}

	names := []string{"greet", "spoil"}
	if g.fixed {
		names = append(names, "prize")
	}
	for _, name := range names {
		if err := jobs.Handle(worker, name, jobs.Policy{}, g.runJob); err != nil {
			return err
		}
	}
	worker.Start()

	if err := uberdog.Serve(repo, boothID(), &BoothUD{game: g}); err != nil {
		return err
	}

	fmt.Println("the fair stands")
	return nil
}

func (g *game) runJob(_ context.Context, t jobs.Task, angler do.ID) error {
	fmt.Println("ran", t.Name)

	switch t.Name {
	case "spoil":
		return jobs.ErrPermanent
	case "prize":
		return g.pay(angler, 10_000)
	}
	return nil
}

func (g *game) pay(angler do.ID, gold int32) error {
	return ai.To[Angler](g.repo, angler).Pay.Send(gold)
}
