package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"

	"github.com/otpd/otpd/client"
)

// SeenBell is a bell as a player sees and hears it.
type SeenBell struct {
	Bell
	out io.Writer
}

func (b *SeenBell) OnRing(who string) { fmt.Fprintln(b.out, "ding, says", escaped(who)) }
func (b *SeenBell) OnRings(old int64) { fmt.Fprintln(b.out, "rung", b.Rings, "times") }

// ring runs a player, who enters the square and rings each bell there.
func ring(ctx context.Context, addr, name string, cfg client.Config, out io.Writer) (err error) {
	if cfg.Registry, err = classes(); err != nil {
		return err
	}
	if err := cfg.Registry.Behave(func() *SeenBell { return &SeenBell{out: out} }); err != nil {
		return err
	}
	c, err := client.Dial(ctx, addr, cfg)
	if err != nil {
		return err
	}
	visit := func(ctx context.Context) error {
		gate, err := client.UberDOG[Gate](c, gateID())
		if err != nil {
			return err
		}
		if _, err := gate.Enter.Call(ctx, name); err != nil {
			return err
		}
		view, err := c.AddInterest(square().Parent, square().Zone)
		if err != nil {
			return err
		}
		if err := view.Wait(ctx); err != nil {
			return err
		}
		for _, bell := range client.FindAll[SeenBell](c) {
			if err := bell.Ring.Send(name); err != nil {
				return err
			}
		}
		return nil
	}
	var failed error
	err = c.Do(func(ctx context.Context) error {
		if failed = visit(ctx); failed != nil {
			c.Goodbye()
		}
		return nil
	})
	if err != nil {
		c.Close()
		return err
	}
	err = c.Run(ctx)
	return errors.Join(failed, err)
}

// escaped makes another player's text safe to print: a terminal would obey control codes in it.
func escaped(text string) string {
	quoted := strconv.Quote(text)
	return quoted[1 : len(quoted)-1]
}
