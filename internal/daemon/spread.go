package daemon

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon/placement"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/rules/knowledge"
	"github.com/otpd/otpd/internal/sys/sleep"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/wire"
)

// spreader carries out spread_roles: it connects a placement.Spreader with the bus and with the games in this process.
// Each daemon of a cluster has one, because any of them may lead. docs/development/consistency.md has the steps.
type spreader struct {
	// Set before run, then read-only.
	d    *Daemon
	life context.Context              // ends when the daemon begins to stop
	part *messagedirector.Participant // nil without spread_roles

	// Owned by run.
	core    placement.Spreader
	offers  signals
	classes map[string]knowledge.Classes // of the daemons' games, by wire.Program.Schema
}

const (
	// spreadEvery is the time between two looks at the roles.
	spreadEvery = 500 * time.Millisecond
	// roleMoveTime is how long the leader waits for one move, including the start of the game at its new daemon.
	roleMoveTime = time.Minute
)

var (
	errTakesNoRole = errors.New("the game there does not take the role now")
	errCannotStart = errors.New("the game there has failed to start: its log says why")
)

// spreadChannel is subscribed by the daemons that would take a role, or give it up. Nothing is sent there.
func spreadChannel(role string) do.Channel {
	return do.ControlOf(do.RoleDatabase, aicore.RoleChannel(role).ID)
}

// waryChannel is subscribed by the daemons of placement.RoleView.Wary.
func waryChannel() do.Channel { return spreadChannel("") }

// spreadRoles runs this daemon's spreader until ctx ends.
func (c *cluster) spreadRoles(ctx context.Context) error {
	d := c.d
	s := &spreader{d: d, life: ctx, classes: map[string]knowledge.Classes{d.game.release.Schema: d.game.knows()}}
	if d.cfg.SpreadRoles && len(d.ais) > 0 {
		s.part = d.director.Join("roles")
		s.offers.part = s.part
		defer s.part.Leave()
		defer d.bids.observe(d.node.ID(), placement.RoleView{}) // it is nobody's heir

		var surveys sync.WaitGroup
		defer surveys.Wait()
		for _, a := range d.ais {
			surveys.Go(func() { s.survey(a) })
		}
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

// refresh brings this daemon's offers and bids up to date, and returns the present view.
func (s *spreader) refresh() placement.RoleView {
	var offers []do.Channel
	for _, a := range s.d.ais {
		if s.spreads(a) {
			offers = append(offers, spreadChannel(a.Role))
		}
	}
	if s.part != nil && s.d.bids.wary() {
		offers = append(offers, waryChannel())
	}
	s.offers.set(offers)

	view, classesKnown := s.view()
	if s.part != nil && classesKnown {
		s.d.bids.observe(s.d.node.ID(), view)
	}
	for _, a := range s.d.ais {
		contested := func(r placement.Role) bool { return r.Name == a.Role && len(r.Contested()) > 0 }
		a.contested.Store(slices.ContainsFunc(view.Roles, contested))
	}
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
	return d.bids.takes(a.Role) && d.cluster.pinger.silence() < placement.DoubtTime // a start may need the database
}

// signals are subscriptions that only tell the other daemons something.
type signals struct {
	part *messagedirector.Participant
	on   []do.Channel
}

// set subscribes to these channels, and to no others. The last one is the last to come, and the first to go.
func (s *signals) set(channels []do.Channel) {
	without := func(all, some []do.Channel) []do.Channel {
		return slices.DeleteFunc(slices.Clone(all), func(c do.Channel) bool { return slices.Contains(some, c) })
	}
	to := []do.Channel{do.Control(do.RoleDirector)}

	if added := without(channels, s.on); len(added) > 0 {
		s.part.Route([]wire.Message{{To: to, Body: &wire.AddChannels{Channels: added}}})
	}
	if removed := without(s.on, channels); len(removed) > 0 {
		slices.Reverse(removed)
		s.part.Route([]wire.Message{{To: to, Body: &wire.RemoveChannels{Channels: removed}}})
	}
	s.on = channels
}

func (s *spreader) view() (_ placement.RoleView, classesKnown bool) {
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

	roles, classesKnown := s.releases(v.Daemons)
	v.Settled = v.Settled && classesKnown
	v.Wary = s.subscribers(waryChannel())
	for _, name := range slices.Sorted(maps.Keys(roles)) {
		v.Roles = append(v.Roles, s.role(name, roles[name]))
	}
	return v, classesKnown
}

// role adds to a role what the subscriptions say of it.
func (s *spreader) role(name string, r placement.Role) placement.Role {
	r.Name = name
	if holders := s.subscribers(aicore.RoleChannel(name)); len(holders) == 1 {
		r.Holder = holders[0]
		r.Uses = s.uses(r)
	}

	for _, id := range s.subscribers(spreadChannel(name)) {
		if id == r.Holder {
			r.Movable = true
		} else {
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
	if a == nil || !s.d.bids.choose(m.Role) {
		return errTakesNoRole
	}
	defer s.d.bids.abandon(m.Role)

	ctx, cancel := context.WithTimeout(s.life, roleMoveTime)
	defer cancel()
	serves := func() bool { return a.yield.Load() != nil }
	over := func() bool { return serves() || !s.d.bids.chosen(m.Role) }

	// The State does not answer a process that waits. By the second request, it has had a second to get the first.
	before := a.requests.Load()
	if err := pollUntil(ctx, func() bool { return over() || a.requests.Load() >= before+2 }); err != nil {
		return fmt.Errorf("the game there does not ask for the role: %w", err)
	}
	if !over() { // else the old daemon has ended meanwhile
		if err := s.ask(ctx, m.From, order{GiveRole: m}); err != nil {
			return err
		}
	}

	if err := pollUntil(ctx, over); err != nil {
		return fmt.Errorf("the game there has not started: %w", err)
	}
	if !serves() {
		return errCannotStart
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
