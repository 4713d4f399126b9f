package daemon

import (
	"cmp"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync/atomic"

	"github.com/otpd/otpd/clientagent"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/admin/moderation"
	"github.com/otpd/otpd/internal/transport"
)

const (
	// maxWorkers is the limit of the setting workers.
	maxWorkers = 16
	// maxDefaultWorkers is the limit of its default. Each worker handles all updates of the zones that its sessions
	// see, so further ones gain less and less.
	maxDefaultWorkers = 4
)

// workersOn returns how many workers each agent has in a process with so many cores.
func (c *Config) workersOn(cores int) int {
	if c.Workers > 0 {
		return c.Workers
	}
	return min(max(cores/2/c.Agents, 1), maxDefaultWorkers)
}

// workers returns the workers of all agents.
func (d *Daemon) workers() (all []*clientagent.Agent) {
	for _, agent := range d.agents {
		all = append(all, agent.Workers()...)
	}
	return all
}

// startAgents starts the workers of an agent on each set of sockets.
func (d *Daemon) startAgents() error {
	s, ctx := d.begin()
	if d.sockets == nil {
		if err := d.bind(); err != nil {
			return err
		}
	}
	reset, err := resetKey(d.cfg.Data)
	if err != nil {
		return err
	}

	places := transport.NewPlaces()
	for i, sockets := range d.sockets {
		var served atomic.Pointer[clientagent.Pool]
		l, err := transport.Listen(transport.ListenConfig{
			Sockets: sockets, TLS: d.serving(), ResetKey: reset, Places: places, Web: d.web(&served),
			MaxPendingTCP: maxPendingTCP,
		})
		if err != nil {
			return fmt.Errorf("listen: %w", err)
		}

		cfg, err := d.agentConfig(i, l)
		if err != nil {
			return errors.Join(err, l.Close())
		}
		agent, err := d.newAgent(cfg, &served)
		if err != nil {
			return errors.Join(err, l.Close())
		}

		served.Store(agent)
		d.agents = append(d.agents, agent)
		for _, worker := range agent.Workers() {
			d.serve(s, ctx, cfg.Name, worker.Run)
		}
	}
	return nil
}

// agentConfig returns what the workers of the agent with index i have in common.
func (d *Daemon) agentConfig(i int, l transport.Listener) (clientagent.AgentConfig, error) {
	cfg := clientagent.AgentConfig{
		Config: clientagent.Config{
			Workers:    d.cfg.workersOn(runtime.GOMAXPROCS(0)),
			Version:    d.cfg.Version,
			Heartbeat:  cmp.Or(d.cfg.Heartbeat, -1),
			Linger:     cmp.Or(d.cfg.Linger, -1),
			NoRelocate: d.cfg.NoRelocate,
			Dev:        d.cfg.Dev,
			Superseded: d.superseded,
		},
		Name:       fmt.Sprintf("clientagent-%d", i+1),
		Director:   d.director,
		Listener:   l,
		Log:        d.log,
		FlushMost:  d.cfg.FlushMost,
		PerAddress: d.cfg.PerAddress,
	}
	cfg.Restrictions = moderation.Orders(sqldb.Restrictions{}, d.restrictions, d.director.Now())
	if err := cfg.Interests.UnmarshalText([]byte(d.cfg.Interests)); err != nil {
		return cfg, fmt.Errorf("interests: %w: %w", err, ErrConfig)
	}
	cfg.BeatAbove, cfg.Beat, _ = parseBeat(d.cfg.Beat) // the settings were checked
	cfg.Budget, cfg.FindBudgets, _ = parseBudget(d.cfg.Budget)

	switch {
	case d.game.Heirs != nil:
		cfg.Address, cfg.Daemon = d.game.Heirs[i], newID()
		if d.game.AIsAt != nil {
			cfg.LocalAIs = func() []do.Channel { return d.game.AIsAt(i) }
		}
	case d.cluster != nil:
		cfg.Address, cfg.Daemon = d.publicAddr(i, l.Addr()), d.node.ID()
		if d.cfg.SpreadRoles {
			cfg.LocalAIs = d.localAIs
		}
	}
	return cfg, nil
}

// newAgent makes an agent whose workers each have an id, a recording and an observer. served will point to the agent.
func (d *Daemon) newAgent(
	shared clientagent.AgentConfig, served *atomic.Pointer[clientagent.Pool],
) (*clientagent.Pool, error) {
	configs := slices.Repeat([]clientagent.AgentConfig{shared}, shared.Workers)
	for i := range configs {
		cfg := &configs[i]
		cfg.Instance = newID()
		cfg.Worker = i
		cfg.Observer = d.traces.worker(served, i)

		faults, err := newFaults(d.log)
		if err != nil {
			return nil, err
		}
		faults.configure(&cfg.Config)
		cfg.Listener = faults.listener(cfg.Listener)
		cfg.Lose = faults.lose()

		rec, err := d.records.open(cfg.Name, "clientagent", cfg.Text())
		if err != nil {
			return nil, err
		}
		cfg.Record = rec.input()
	}
	return clientagent.NewPool(configs)
}
