package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/boards"
	"github.com/otpd/otpd/ai/jobs"
	"github.com/otpd/otpd/do"
)

func boothID() do.ID { return do.WellKnown(6000) }
func wheelID() do.ID { return do.WellKnown(6001) }

type none = struct{}

// Booth has all that the operator can do.
type Booth struct {
	do.Object
	Open      do.Call[none, none]   `do:"clsend"`
	Build     do.Call[none, none]   `do:"clsend"`
	Compete   do.Call[none, none]   `do:"clsend"`
	Retire    do.Call[none, none]   `do:"clsend"`
	Standings do.Call[none, string] `do:"clsend"`
}

// BoothUD serves the booth.
type BoothUD struct {
	Booth
	game *game
}

func (g *game) fish() boards.Board { return boards.Named(g.repo, "fish") }
func (g *game) laps() boards.Board { return boards.Named(g.repo, "laps", boards.LowPointsWin) }

// OnOpen makes three anglers with scores on both boards, and closes one board. Bert and cleo differ only in their
// tiebreak.
func (b *BoothUD) OnOpen(none) (none, error) {
	g := b.game
	for _, score := range []boards.Score{
		{Name: "anna", Points: -5},
		{Name: "bert", Points: 1 << 40, Tiebreak: 1},
		{Name: "cleo", Points: 1 << 40, Tiebreak: 2},
	} {
		id, err := ai.Insert(g.repo, &Angler{Name: score.Name})
		if err != nil {
			return none{}, err
		}

		err = errors.Join(g.fish().Set(id, score), g.laps().Set(id, score))
		if err == nil && score.Name == "anna" {
			err = g.promise(id)
		}
		if err != nil {
			return none{}, err
		}
	}
	return none{}, g.laps().Close()
}

// promise gives an angler messages, alarms and jobs of each fate. Each that pays has its own digit of the gold.
func (g *game) promise(id do.ID) error {
	angler, wheel, now := ai.To[Angler](g.repo, id), ai.To[Wheel](g.repo, wheelID()), g.repo.Now()
	if _, err := angler.Pay.SendAt(now.Add(century), 1_000_000); err != nil {
		return err
	}

	for _, name := range []string{"greet", "spoil", "prize"} {
		if _, err := jobs.Insert(g.repo, name, "anna", id, time.Time{}); err != nil {
			return err
		}
	}

	return errors.Join(
		angler.Pay.Send(1), angler.Refund.Send(10), angler.Retire.Set(now.Add(century)),
		wheel.Tip.Send(id), wheel.Draw.Set(now),
	)
}

// OnBuild creates the wheel.
func (b *BoothUD) OnBuild(ctx context.Context, _ none) (none, error) {
	return none{}, b.game.repo.CreateWait(ctx, &WheelAI{game: b.game}, ai.Place{ID: wheelID()})
}

// OnCompete adds to anna's points on both boards.
func (b *BoothUD) OnCompete(ctx context.Context, _ none) (none, error) {
	anna, err := b.game.anna(ctx)
	if err != nil {
		return none{}, err
	}

	score := boards.Score{Name: "anna", Points: 1 << 41}
	return none{}, errors.Join(b.game.fish().Add(anna, score), b.game.laps().Add(anna, score))
}

// OnRetire moves anna's alarm to now.
func (b *BoothUD) OnRetire(ctx context.Context, _ none) (none, error) {
	anna, err := b.game.anna(ctx)
	if err != nil {
		return none{}, err
	}
	return none{}, ai.To[Angler](b.game.repo, anna).Retire.Set(b.game.repo.Now())
}

// OnStandings returns the entries of both boards.
func (b *BoothUD) OnStandings(ctx context.Context, _ none) (string, error) {
	var lines []string
	for _, board := range []boards.Board{b.game.fish(), b.game.laps()} {
		page, err := board.Top(ctx, "", 10)
		if err != nil {
			return "", err
		}

		for _, e := range page.Entries {
			lines = append(lines, fmt.Sprintf("%d/%d %s %d", e.Rank, page.Total, e.Name, e.Points))
		}
	}
	return strings.Join(lines, ", "), nil
}
