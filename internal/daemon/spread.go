package daemon

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon/placement"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/sys/sleep"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/wire"
)

// spreader carries out spread_roles: it connects a placement.Spreader with the bus and with the games in this process.
// Each daemon of a cluster has one, because any of them may lead. docs/development/consistency.md has the steps.
type spreader struct {
	// Set before run, then read-only.
	d    *Daemon
	life context.Context // ends when the daemon begins to stop

	// Owned by run.
	core    placement.Spreader
	part    *messagedirector.Participant // nil without spread_roles
	offered map[string]bool              // the roles whose spreadChannel is subscribed
}

const (
	// spreadEvery is the time between two looks at the roles.
	spreadEvery = 500 * time.Millisecond
	// roleMoveTime is how long the leader waits for one move, including the start of the game at its new daemon.
	roleMoveTime = time.Minute
)

var errTakesNoRole = errors.New("the game there does not take the role now")

// spreadChannel is subscribed by the daemons that would take a role, or give it up. Nothing is sent there.
func spreadChannel(role string) do.Channel {
	return do.ControlOf(do.RoleDatabase, aicore.RoleChannel(role).ID)
}

// spreadRoles runs this daemon's spreader until ctx ends.
func (c *cluster) spreadRoles(ctx context.Context) error {
	s := &spreader{d: c.d, life: ctx, offered: map[string]bool{}}
	if c.d.cfg.SpreadRoles && len(c.d.ais) > 0 {
		s.part = c.d.director.Join("roles")
		defer s.part.Leave()
		defer s.inherit(nil)
	}

	c.spreader.Store(s)
	s.run()
	return nil
}

func (s *spreader) run() {
	for start := time.Now(); sleep.For(s.life, spreadEvery); {
		leads := s.d.node.Leads() != 0
		if !leads && s.part == nil {
			continue
		}

		view := s.refresh()
		if !leads {
			continue
		}

		move, ok := s.core.Next(time.Since(start), view)
		if !ok {
			continue
		}
		if err := s.move(move); err != nil && s.life.Err() == nil {
			s.d.log.Warn("cluster: a role has not moved, and is tried again later",
				"role", move.Role, "to", s.d.cluster.names.of(move.To), "err", err)
		}
	}
}

// refresh brings this daemon's offers and its claims as an heir up to date, and returns the present view.
func (s *spreader) refresh() placement.RoleView {
	for _, a := range s.d.ais {
		s.offer(a.Role, s.spreads(a))
	}

	view := s.view()
	s.inherit(view.Heirs())
	return view
}

// spreads reports whether a game here would take its role now, or give it up.
func (s *spreader) spreads(a *runningAI) bool {
	d := s.d
	if !d.cfg.SpreadRoles || !a.Restartable || a.Role == "" || d.draining.Load() != nil {
		return false
	}
	if _, holds := d.director.Subscribers(aicore.RoleChannel(a.Role)); holds {
		return a.yield.Load() != nil
	}
	return d.cluster.pinger.silence() < placement.DoubtTime // a game may need the database to start
}

func (s *spreader) offer(role string, on bool) {
	if on == s.offered[role] {
		return
	}
	s.offered[role] = on

	channels := []do.Channel{spreadChannel(role)}
	var change wire.Body = &wire.RemoveChannels{Channels: channels}
	if on {
		change = &wire.AddChannels{Channels: channels}
	}
	s.part.Route([]wire.Message{{To: []do.Channel{do.Control(do.RoleDirector)}, Body: change}})
}

func (s *spreader) inherit(heirs map[string]do.ID) {
	for _, a := range s.d.ais {
		a.heir.Store(heirs[a.Role] == s.d.node.ID())
	}
}

func (s *spreader) view() placement.RoleView {
	d := s.d
	daemons, complete := d.node.Daemons()
	v := placement.RoleView{Settled: complete && len(d.cluster.vacant(daemons)) == 0}
	for _, o := range daemons {
		v.Daemons = append(v.Daemons, o.ID)
		v.Settled = v.Settled && o.Connected
		if len(d.cluster.placer.shards) == 1 && len(o.Hosts) > 0 {
			v.Owner = o.ID
		}
	}
	slices.SortFunc(v.Daemons, do.ID.Compare)

	ranks := map[do.ID]string{}
	newest := map[string]string{} // by role. A free role goes to a process with this rank
	inDaemons := map[string]bool{}
	self := messagedirector.PeerStats{Node: d.node.ID(), Role: d.game.roles(), Program: d.game.release}
	for _, p := range append(d.director.Stats().Peers, self) {
		ranks[p.Node] = p.Program.Rank
		isDaemon := slices.Contains(v.Daemons, p.Node)
		for role := range strings.SplitSeq(p.Role, roleSeparator) {
			newest[role] = max(newest[role], p.Program.Rank)
			if isDaemon && role != "" {
				inDaemons[role] = true
			}
		}
	}

	for _, name := range slices.Sorted(maps.Keys(inDaemons)) {
		v.Roles = append(v.Roles, s.role(name, func(id do.ID) bool { return ranks[id] == newest[name] }))
	}
	return v
}

func (s *spreader) role(name string, isNewest func(do.ID) bool) placement.Role {
	r := placement.Role{Name: name}
	if holders := s.subscribers(aicore.RoleChannel(name)); len(holders) == 1 {
		r.Holder = holders[0]
	}

	for _, id := range s.subscribers(spreadChannel(name)) {
		if id == r.Holder {
			r.Movable = true
		} else if isNewest(id) {
			r.Takers = append(r.Takers, id)
		}
	}
	return r
}

func (s *spreader) subscribers(c do.Channel) []do.ID {
	nodes, here := s.d.director.Subscribers(c)
	if here {
		nodes = append(nodes, s.d.node.ID())
	}
	return nodes
}

// move is the leader's part of a move. It returns when the game serves at its new daemon, or one of the two is gone.
func (s *spreader) move(m placement.RoleMove) error {
	ctx, cancel := context.WithTimeout(s.life, roleMoveTime)
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- s.ask(ctx, m.To, order{TakeRole: &m}) }()

	for look := time.Tick(spreadEvery); ; {
		select {
		case err := <-done:
			return err
		case <-look:
		}

		if v := s.refresh(); !slices.Contains(v.Daemons, m.From) || !slices.Contains(v.Daemons, m.To) {
			return nil
		}
	}
}

func (s *spreader) ask(ctx context.Context, daemon do.ID, o order) error {
	var done result
	if err := s.d.node.Ask(ctx, daemon, o, &done); err != nil {
		return err
	}
	if done.Error != "" {
		return errors.New(done.Error)
	}
	return nil
}

// game returns the game that would take a role or give it up, or nil. s is nil while the daemon starts.
func (s *spreader) game(role string) *runningAI {
	if s == nil {
		return nil
	}

	for _, a := range s.d.ais {
		if a.Role == role && s.spreads(a) {
			return a
		}
	}
	return nil
}

// take is the new daemon's part of a move.
func (s *spreader) take(m *placement.RoleMove) error {
	a := s.game(m.Role)
	if a == nil || !a.chosen.CompareAndSwap(false, true) {
		return errTakesNoRole
	}
	defer a.chosen.Store(false)

	ctx, cancel := context.WithTimeout(s.life, roleMoveTime)
	defer cancel()
	serves := func() bool { return a.yield.Load() != nil }

	// The State does not answer a process that waits. By the second request, it has had a second to get the first.
	before := a.requests.Load()
	if err := pollUntil(ctx, func() bool { return serves() || a.requests.Load() >= before+2 }); err != nil {
		return fmt.Errorf("the game there does not ask for the role: %w", err)
	}
	if serves() { // the old daemon has ended meanwhile
		return nil
	}

	if err := s.ask(ctx, m.From, order{GiveRole: m}); err != nil {
		return err
	}
	if err := pollUntil(ctx, serves); err != nil {
		return fmt.Errorf("the game there has not started: %w", err)
	}
	return nil
}

// give is the old daemon's part of a move.
func (s *spreader) give(m *placement.RoleMove) error {
	a := s.game(m.Role)
	if a == nil || a.yield.Load() == nil {
		return errKeepsRole
	}

	ctx, cancel := context.WithTimeout(s.life, 2*aicore.MoveTime)
	defer cancel()
	if err := a.mover.Prepare(ctx); err != nil {
		return err
	}

	yield := a.yield.Swap(nil)
	if yield == nil {
		return errKeepsRole
	}
	s.d.log.Info("a role moves to another daemon", "role", m.Role, "to", s.d.cluster.names.of(m.To))
	(*yield)()
	return nil
}

// localAIs returns the channels of the roles that serve here. Sessions follow the avatars of these roles.
func (d *Daemon) localAIs() (all []do.Channel) {
	for _, a := range d.ais {
		if a.Role != "" && a.metrics.Load() != nil {
			all = append(all, aicore.RoleChannel(a.Role))
		}
	}
	return all
}

func pollUntil(ctx context.Context, done func() bool) error {
	for !done() {
		if !sleep.For(ctx, placement.TickEvery) {
			return ctx.Err()
		}
	}
	return nil
}

// preference is the nearness with which a game asks for its role under spread_roles.
func (c *cluster) preference(a *runningAI) string {
	a.requests.Add(1)
	switch {
	case a.chosen.Load():
		return atChosen
	case a.heir.Load():
		return atHeir
	}
	return c.nearness()
}
