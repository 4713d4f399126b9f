//go:build linux

package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"syscall"
	"time"

	"github.com/otpd/otpd/bench/realms"
	"github.com/otpd/otpd/internal/sys/sleep"
)

// runRestarts restarts each daemon in turn during a busy game.
func (c *cluster) runRestarts(ctx context.Context) error {
	habits := realms.Habits{Walk: true, Trade: 5 * time.Second, Post: 20 * time.Second, Travel: 20 * time.Second}
	return c.playDuring(ctx, habits, func(ctx context.Context) error {
		for _, h := range c.all {
			began := time.Now()
			if err := c.restart(ctx, h); err != nil {
				return fmt.Errorf("restart %s: %w", h.name, err)
			}
			fmt.Printf("%s has a map again after %.0f s; %v\n", h.name, time.Since(began).Seconds(), &c.connections)
		}

		sleep.For(ctx, c.time)
		fmt.Printf("%v later: %v\n", c.time, &c.connections)
		if err := c.checkMaps(); err != nil {
			return err
		}
		return c.printBypass(ctx)
	})
}

// restart returns when the maps are spread again.
func (c *cluster) restart(ctx context.Context, h *host) error {
	if err := h.process.Cmd.Process.Signal(syscall.SIGTERM); err != nil {
		return err
	}
	if err := h.process.Wait(patience); err != nil {
		return err
	}

	if err := h.start(); err != nil {
		return err
	}
	if _, err := c.awaitSpread(ctx); err != nil {
		return err
	}
	return await(ctx, c.checkMaps)
}

// checkMaps fails unless all daemons are alive, and the game itself says that each map runs once and was never lost.
func (c *cluster) checkMaps() error {
	var logs []byte
	for _, h := range c.all {
		if h.process.Ended() {
			return fmt.Errorf("%s has ended", h.name)
		}

		text, err := os.ReadFile(h.log.Name())
		if err != nil {
			return err
		}
		logs = append(logs, text...)
	}

	for number := range c.crowd.World.Maps {
		count := func(e realms.Event) int { return bytes.Count(logs, []byte(e.Line(number))) }
		if n := count(realms.Started) - count(realms.Stopped); n != 1 {
			return fmt.Errorf("map %d runs %d times", number, n)
		}
		if n := count(realms.Created); n != 1 {
			return fmt.Errorf("map %d was created %d times", number, n)
		}
	}
	return nil
}

func (c *cluster) printBypass(ctx context.Context) error {
	var steps, bypassed float64
	for _, h := range c.all {
		metrics, err := h.metrics(ctx)
		if err != nil {
			return err
		}
		steps += metrics["otpd_ai_steps_total"]
		bypassed += metrics["otpd_ai_steps_bypassed_total"]
	}

	fmt.Printf("%.0f of the running maps' %.0f plain steps took the bypass\n", bypassed, steps)
	return nil
}
