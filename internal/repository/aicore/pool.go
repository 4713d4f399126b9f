package aicore

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

const (
	// poolProtocol is the first bus protocol with pools.
	poolProtocol = 5
	// loadEvery is how often a process of a pool reports its load.
	loadEvery = time.Second
	// passingPatience is how long messages wait for the end of a Passing, which is lost if its State dies.
	passingPatience = 3 * time.Second
)

var errNoPools = errors.New("repository: this daemon is too old for pools: upgrade it")

// pool makes this process one of several that run at once. Each has a role of its own, its seat: the first free one,
// counting from the role that has the pool's name.
type pool struct {
	a *AI

	passing  int               // how many States are sending the objects of another seat
	gathered []wire.Message    // all that has arrived since the first of them began
	timer    *repository.Timer // of passingPatience
}

// tryNextSeat asks for the seat after the one that was refused.
func (p *pool) tryNextSeat() {
	a, r := p.a, &p.a.role
	leave := r.postRemove(a.ac.Grace) // an earlier question may still be waiting there
	a.out.Send(leave.To, leave.From, leave.Body)
	a.control(&wire.ClearPostRemoves{Key: leave.From})

	number := r.ai.ID[len(r.ai.ID)-2:]
	binary.BigEndian.PutUint16(number, binary.BigEndian.Uint16(number)+1)
	a.leaveOrders()
	r.join(false)
}

// begin starts the reports, if this process belongs to a pool.
func (p *pool) begin() {
	if a := p.a; a.ac.Pool {
		p.report()
		a.Timers.Add(a.Now()+int64(loadEvery), int64(loadEvery), p.report)
	}
}

// report tells the State of the seats how much this process runs.
func (p *pool) report() {
	a := p.a
	if !a.role.taken || a.failure != nil || a.Scheduler.Closed.Load() || !a.Shards.Since(poolProtocol) {
		return
	}

	load := new(wire.PoolLoad)
	for _, o := range a.Objects {
		if !o.Runs || o.UberDOG {
			continue
		}
		load.Objects++
		if parent := a.Objects[o.At.Parent]; parent == nil || !parent.Runs {
			load.Instances++
		}
	}
	a.send(do.ObjectChannel(a.channel.ID), load)
}

// receive dispatches a message, or keeps it while the objects of another seat are arriving.
func (p *pool) receive(m wire.Message) {
	mark, isMark := m.Body.(*wire.Passing)
	switch {
	case !isMark && p.passing == 0:
		p.a.dispatch(m)
	case !isMark:
		p.gathered = append(p.gathered, m)
	case !mark.Done:
		p.passing++
		p.a.Timers.Stop(p.timer)
		p.timer = p.a.Timers.After(passingPatience, p.takeIn)
	case p.passing > 1:
		p.passing--
	default:
		p.takeIn()
	}
}

// takeIn dispatches the gathered messages, and only then lets their handlers run.
func (p *pool) takeIn() {
	a, gathered := p.a, p.gathered
	p.forget()

	wasPaused := a.Scheduler.Paused
	a.Scheduler.Paused = true
	for _, m := range gathered {
		a.dispatch(m)
		a.Scheduler.Drain()
	}
	if !wasPaused {
		a.Scheduler.Release()
	}
	a.Scheduler.Drain()
}

// forget drops the gathered messages.
func (p *pool) forget() {
	p.a.Timers.Stop(p.timer)
	p.passing, p.gathered, p.timer = 0, nil, nil
}

// LeastLoaded waits for the AI of a pool that is to get the next instance.
func (a *AI) LeastLoaded(ctx context.Context, name string) (do.Channel, error) {
	if a.Shards.Before(poolProtocol) {
		return do.Channel{}, errNoPools
	}

	first, what := RoleChannel(name), fmt.Sprintf("place in pool %q", name)
	b, err := a.Request(ctx, what, do.ObjectChannel(first.ID), func(c uint32) wire.Body {
		return &wire.PickAI{Context: c, Pool: first}
	})
	if err != nil {
		return do.Channel{}, err
	}

	picked, ok := b.(*wire.GetAIResp)
	if !ok {
		return do.Channel{}, fmt.Errorf("repository: %s: unexpected %s", what, b.Type())
	}
	return picked.AI, nil
}
