package aicore

import (
	"encoding/binary"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/rules/knowledge"
	"github.com/otpd/otpd/wire"
)

// loadEvery is how often a process of a pool reports its load.
const loadEvery = time.Second

// pool makes this process one of several that run at once. Each has a role of its own, its seat: the first free one,
// counting from the role that has the pool's name.
type pool struct {
	s *State

	returning *loop.Timer // see awaitLosses; nil: it does not wait
}

// tryNextSeat asks for the seat after the one that was refused.
func (p *pool) tryNextSeat() {
	s, r := p.s, &p.s.role
	leave := r.postRemove(s.ac.Grace) // an earlier question may still be waiting there
	s.out.Send(leave.To, leave.From, leave.Body)
	s.control(&wire.ClearPostRemoves{Key: leave.From})

	number := r.ai.ID[len(r.ai.ID)-2:]
	binary.BigEndian.PutUint16(number, binary.BigEndian.Uint16(number)+1)
	s.leaveOrders()
	r.join(false)
}

// awaitLosses is called when a process that was cut off has its seat and its objects again. Those that have not come
// may run in an heir by now, so handlers stay paused until their States have said so.
func (p *pool) awaitLosses() {
	p.returning = p.s.Timers.After(passingPatience, p.resume)
}

// resumeIfCertain is called after each message.
func (p *pool) resumeIfCertain() {
	if p.returning != nil && p.s.LinksLost == 0 {
		p.resume()
	}
}

func (p *pool) resume() {
	p.stopWaiting()
	p.s.Scheduler.Release()
}

func (p *pool) stopWaiting() {
	p.s.Timers.Stop(p.returning)
	p.returning = nil
}

// begin starts the reports, if this process belongs to a pool.
func (p *pool) begin() {
	if s := p.s; s.ac.Pool {
		p.report()
		s.Timers.Add(s.Now()+int64(loadEvery), int64(loadEvery), p.report)
	}
}

// report tells the State of the seats how much this process runs.
func (p *pool) report() {
	s := p.s
	if !s.role.taken || s.failure != nil || s.Scheduler.Closed.Load() {
		return
	}

	load, classes := new(wire.PoolLoad), p.classes()
	for _, o := range s.Objects {
		if !o.Runs || o.UberDOG {
			continue
		}

		load.Objects++
		if parent := s.Objects[o.At.Parent]; parent == nil || !parent.Runs {
			load.Instances++
			classes.Movable = classes.Movable || o.HasRunHook()
			classes.Unknown = classes.Unknown || o.Behaviour == nil
		}
	}

	s.send(do.ObjectChannel(s.channel.ID), classes)
	s.send(do.ObjectChannel(s.channel.ID), load)
}

// classes returns what this process knows of the cluster's classes.
func (p *pool) classes() *wire.PoolClasses {
	registry, b := p.s.Config.Registry, new(wire.PoolClasses)
	known := knowledge.Of(registry.Schema())
	for _, c := range p.s.ClusterSchema.Classes() {
		b.Sizes = append(b.Sizes, known[c.Name()])
		behaviour := binding.BehaviourFor(registry, c.Name(), do.SideAI)
		if behaviour != nil && behaviour.HearsRunHere() {
			b.Hooked = append(b.Hooked, c.Number())
		}
	}
	return b
}

// release gives up an instance, for a process with less load.
func (p *pool) release(b *wire.ReleaseTrees) {
	s := p.s
	s.Timers.After(0, func() { // the handlers of earlier messages may not have run yet
		s.releases.begin(b.Tops, func(answer *wire.ReleaseTrees) { s.send(do.ObjectChannel(s.channel.ID), answer) })
	})
}
