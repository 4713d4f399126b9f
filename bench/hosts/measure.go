//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"text/tabwriter"
	"time"

	"github.com/otpd/otpd/bench/realms"
	"github.com/otpd/otpd/internal/sys/sleep"
)

const (
	warmUp = 3 * time.Second
	// followTime lets the last sessions follow their maps.
	followTime = 5 * time.Second
)

// cost is what a host has used: since its start, or in one second.
type cost struct {
	cpu, messages float64
	bytes         [networks]traffic
	sessions      float64 // at the end
}

// sample has the counters of the whole cluster, or their rates.
type sample struct {
	at                          time.Time
	inputs, cellChanges, trades float64
	hosts                       map[*host]cost
}

func (c *cluster) sample(ctx context.Context) (s sample, err error) {
	s = sample{
		at:          time.Now(),
		inputs:      float64(c.crowd.Inputs.Load()),
		cellChanges: float64(c.crowd.CellChanges.Load()),
		trades:      float64(c.crowd.Trades.Load()),
		hosts:       map[*host]cost{},
	}

	for _, h := range c.all {
		metrics, err := h.metrics(ctx)
		if err != nil {
			return s, err
		}

		used := cost{messages: metrics["otpd_routed_total"], sessions: metrics["otpd_sessions"]}
		if used.cpu, err = h.cpuSeconds(); err != nil {
			return s, err
		}
		if used.bytes, err = h.traffic(); err != nil {
			return s, err
		}
		s.hosts[h] = used
	}
	return s, nil
}

// rates returns what one second costs while the players have the given habits.
func (c *cluster) rates(ctx context.Context, habits realms.Habits) (sample, error) {
	c.crowd.SetHabits(habits)
	sleep.For(ctx, warmUp)
	before, err := c.sample(ctx)
	if err != nil {
		return before, err
	}
	sleep.For(ctx, c.time)
	s, err := c.sample(ctx)
	if err != nil {
		return s, err
	}

	toRate := func(count *float64, earlier float64) { *count = (*count - earlier) / s.at.Sub(before.at).Seconds() }
	toRate(&s.inputs, before.inputs)
	toRate(&s.cellChanges, before.cellChanges)
	toRate(&s.trades, before.trades)
	for h, used := range s.hosts {
		earlier := before.hosts[h]
		toRate(&used.cpu, earlier.cpu)
		toRate(&used.messages, earlier.messages)
		for n := range networks {
			toRate(&used.bytes[n].in, earlier.bytes[n].in)
			toRate(&used.bytes[n].out, earlier.bytes[n].out)
		}
		s.hosts[h] = used
	}
	return s, nil
}

// measure prints what each host pays while the players stand, and while they walk and trade.
func (c *cluster) measure(ctx context.Context) error {
	if !c.stay {
		sleep.For(ctx, followTime)
	}

	before, err := c.layout(ctx)
	if err != nil {
		return err
	}
	idle, err := c.rates(ctx, realms.Habits{})
	if err != nil {
		return err
	}
	busy, err := c.rates(ctx, realms.Habits{Walk: true, Trade: 20 * time.Second})
	if err != nil {
		return err
	}
	after, err := c.layout(ctx)
	if err != nil {
		return err
	}

	if !before.equal(after) {
		return errors.New("a map or the shard has moved during the measurement: try fewer -players")
	}
	if sent := float64(c.size * c.players * realms.InputRate); busy.inputs < 0.9*sent {
		return fmt.Errorf("only %.0f of %.0f inputs a second were applied: try fewer -players", busy.inputs, sent)
	}
	fmt.Printf("\n%d sessions have followed their maps.\n", c.followed(ctx))
	return c.report(after, idle, busy)
}

func (c *cluster) report(l layout, idle, busy sample) error {
	fmt.Printf("%d maps with %d players each. In one second: %.0f inputs, %.1f changes of cell, %.1f trades\n",
		c.size, c.players, busy.inputs, busy.cellChanges, busy.trades)

	jobs := map[*host]string{l.owner: "owner", l.standby: "standby", c.bystander: "bystander"}
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(table, "\t\tmaps\tsessions\tcores\tmessages\tbus kB in\tout\tplayers kB\tdatabase kB\t"+
		"idle: messages\tbus kB\t")
	for _, h := range c.all {
		b, i := busy.hosts[h], idle.hosts[h]
		fmt.Fprintf(table, "%s\t%s\t%d\t%.0f\t%.3f\t%.0f\t%.1f\t%.1f\t%.1f\t%.1f\t%.0f\t%.1f\t\n",
			h.name, jobs[h], l.mapsOn(h), b.sessions, b.cpu, b.messages,
			b.bytes[busNet].in/1e3, b.bytes[busNet].out/1e3,
			b.bytes[playerNet].sum()/1e3, b.bytes[databaseNet].sum()/1e3, i.messages, i.bytes[busNet].sum()/1e3)
	}
	if err := table.Flush(); err != nil {
		return err
	}

	owner := busy.hosts[l.owner].bytes[busNet]
	fmt.Printf("For each input, the owner sends %.0f bus bytes and receives %.0f.\n",
		owner.out/busy.inputs, owner.in/busy.inputs)
	if h := c.bystander; h != nil {
		more := busy.hosts[h].bytes[busNet].in - idle.hosts[h].bytes[busNet].in
		fmt.Printf("For each change of cell, the bystander receives %.0f bytes more than in an idle world.\n",
			more/busy.cellChanges)
	}
	return nil
}
