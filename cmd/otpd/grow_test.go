package main

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/daemon/migrate"
)

// Stack and Porter are the first version of a game.
type Stack struct{ Count int32 }

type Porter struct {
	do.Object `do:"manualrow"`
	Bag       [2]Stack              `do:"required,db,broadcast,clsend,airecv"`
	Hand      Stack                 `do:"ram,broadcast"`
	Give      do.Call[Stack, Stack] `do:"clsend"`
}

type PorterAI struct{ Porter }

func (p *PorterAI) OnGive(s Stack) (Stack, error) {
	p.Hand.Count += s.Count
	return p.Hand, nil
}

// longerPorter returns the next version, in which both types have grown, and what its clients do: they wear out what a porter has.
func longerPorter(t *testing.T) (r *do.Registry, wear func(c *client.Repository, id do.ID) error) {
	type Stack struct{ Count, Wear int32 }
	type Porter struct {
		do.Object `do:"manualrow"`
		Bag       [3]Stack              `do:"required,db,broadcast,clsend,airecv"`
		Hand      Stack                 `do:"ram,broadcast"`
		Give      do.Call[Stack, Stack] `do:"clsend"`
	}
	return registered(t, Porter{}), func(c *client.Repository, id do.ID) error {
		p := client.Find[Porter](c, id)
		p.Bag[0].Wear, p.Bag[2] = 7, Stack{3, 9}
		return p.Save()
	}
}

// Rows and the world file keep their values when types grow, and programs with the shorter types keep the rest.
func TestTypesGrow(t *testing.T) {
	shorter, logic := registered(t, Porter{}), do.NewRegistry()
	require.NoError(t, logic.Behave(func() *PorterAI { return &PorterAI{} }))
	longer, wear := longerPorter(t)
	e := newEvolving(t, shorter)
	restart := func(between func()) {
		require.NoError(t, e.Stop())
		between()
		var err error
		e.cfg.Schema, e.cfg.Migrate, e.cfg.World = "", "manual", "end"
		e.Daemon, err = daemon.Start(t.Context(), e.cfg, slog.New(slog.DiscardHandler))
		require.NoError(t, err)
	}
	join := func(r *do.Registry) (*ai.Repository, error) {
		return ai.Connect(t.Context(), ai.Config{Director: e.Director(), Registry: r, Role: "game", Log: slog.New(slog.DiscardHandler), Timeout: patience})
	}
	play := func(f func(ctx context.Context, game *ai.Repository) error) (game *ai.Repository, stop func()) {
		game, err := join(logic)
		require.NoError(t, err)
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() { done <- game.Run(ctx) }()
		require.NoError(t, game.DoWait(ctx, func(ctx context.Context) error { return f(ctx, game) }))
		return game, func() { cancel(); <-done }
	}
	restart(func() {})
	var id do.ID
	at := ai.Place{At: do.Location{Parent: dollhouse, Zone: 1}}
	_, stop := play(func(ctx context.Context, game *ai.Repository) (err error) {
		p := do.New[PorterAI]()
		p.Bag, p.Hand = [2]Stack{{1}, {2}}, Stack{5}
		if err = game.CreateWait(ctx, do.New[PorterAI](), ai.Place{ID: dollhouse}); err == nil {
			id, err = game.CreateStored(ctx, p, ai.Place{})
		}
		if err == nil {
			p, err = ai.Activate[PorterAI](ctx, game, id, at)
		}
		if err == nil {
			p.Hand = Stack{5}
		}
		return err
	})
	_, err := join(longer)
	require.ErrorContains(t, err, "otpd migrate up --grow")
	stop()

	restart(func() {
		up := migrateUpCmd{place: place{Data: e.cfg.Data, worldDir: e.cfg.Data, Schema: e.file("longer.dc", string(longer.Schema().Text()))}}
		require.ErrorIs(t, up.Run(io.Discard, io.Discard), migrate.ErrGrow)
		var said strings.Builder
		up.Grow = true
		require.NoError(t, up.Run(&said, io.Discard))
		require.NotContains(t, said.String(), "set aside")
	})
	game, stop := play(func(context.Context, *ai.Repository) error { return nil })
	defer stop()
	modern, old := e.dial(longer, game), e.dial(shorter, game)
	e.shows(modern, id, map[string]string{"Bag": "[{Count:1 Wear:0} {Count:2 Wear:0} {Count:0 Wear:0}]", "Hand": "{Count:5 Wear:0}"})
	require.NoError(t, e.on(modern, func() error { return wear(modern, id) }))
	e.shows(old, id, map[string]string{"Bag": "[{Count:1 Wear:7} {Count:2 Wear:0} {Count:3 Wear:9}]", "Hand": "{Count:5 Wear:0}"})

	require.ErrorContains(t, old.DoWait(t.Context(), func(context.Context) error {
		client.Find[Porter](old, id).Bag[0].Count = 4 // it could be another item, which must not get that wear
		return nil
	}), "has members which this program does not know")
	require.NoError(t, old.DoWait(t.Context(), func(ctx context.Context) error {
		p := client.Find[Porter](old, id)
		p.Bag[1].Count = 4
		hand, err := p.Give.Call(ctx, Stack{1})
		if err == nil && hand != (Stack{6}) {
			err = fmt.Errorf("the answer is %v", hand)
		}
		return err
	}))
	require.NoError(t, game.DoWait(t.Context(), func(ctx context.Context) error {
		p := ai.Find[PorterAI](game, id)
		p.Bag[0], p.Bag[1] = p.Bag[1], p.Bag[0]
		if err := p.Commit(ctx); err != nil {
			return err
		}
		row, err := ai.Load[Porter](ctx, game, id)
		if err == nil && row.Object.Bag != p.Bag {
			err = fmt.Errorf("the row has %v", row.Object.Bag)
		}
		return err
	}))
	e.shows(modern, id, map[string]string{
		"Bag": "[{Count:4 Wear:0} {Count:1 Wear:7} {Count:3 Wear:9}]", "Hand": "{Count:6 Wear:0}",
	})
}
