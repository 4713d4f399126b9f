package messagedirector

import (
	"context"
	"fmt"
	"time"

	"github.com/otpd/otpd/messagedirector/registry"
	"github.com/otpd/otpd/messagedirector/worldtime"
)

// The registrar leads the world's time. Each of its answers has a report, so a node has the time before it enters, and
// again with each renewal of its lease. The renewals tell the registrar what the other wall clocks show.

// ErrAhead ends a node, or refuses it, for good: only a new process can join.
var ErrAhead = worldtime.ErrAhead

// timedAnswer is an answer of the registrar as it travels.
type timedAnswer struct {
	registry.Answer
	Time *worldtime.Report `json:"time,omitempty"` // nil up to release 0.6
}

func (k *timekeeper) report() (r worldtime.Report) {
	k.read(func(c *worldtime.Clock) { r = c.Report() })
	return r
}

// running returns the present worldtime.Reading.Ran.
func (k *timekeeper) running() (ran time.Duration) {
	k.read(func(*worldtime.Clock) { ran = k.ran })
	return ran
}

// lead says whether this process is the registrar.
func (k *timekeeper) lead(leads bool) {
	k.read(func(c *worldtime.Clock) { c.Leads, c.Eager = leads, k.eager })
}

// hear takes the report of an answer. unused says that nothing in this process depends on the time yet.
func (k *timekeeper) hear(r *worldtime.Report, asked time.Duration, unused bool) (err error) {
	k.adjust(func(c *worldtime.Clock) {
		// A registrar without reports follows its own clock at once, so this process has to do the same.
		c.Leads, c.Eager = r == nil, r == nil

		switch {
		case r == nil:
			c.Others = nil
		case unused:
			c.Join(*r, asked)
		default:
			err = c.Hear(*r, asked)
		}
	})
	return err
}

// adjust logs if a change moves the time noticeably.
func (k *timekeeper) adjust(change func(*worldtime.Clock)) {
	var moved, ahead time.Duration
	k.read(func(c *worldtime.Clock) {
		before := c.Report().Aim
		change(c)
		moved, ahead = time.Duration(c.Report().Aim-before), c.Ahead()
	})

	switch {
	case moved.Abs() <= worldtime.Tolerance:
	case ahead == 0:
		k.log.Info("the world's time follows the clock", "by", moved.Round(time.Millisecond))
	default:
		k.log.Warn("this machine's clock differs from the world's time, which this process uses instead",
			"ahead", ahead.Round(time.Millisecond))
	}
}

// askTime gives a node that is about to enter the time of its world.
func (n *Node) askTime(ctx context.Context) error {
	d := n.director
	asked := d.time.running()
	a, err := n.registry.exchange(ctx, registry.Request{Op: registry.OpList, Record: &registry.Record{Node: n.id}})
	if err != nil {
		return err
	}

	var taken, unused bool
	n.locked(func() { taken, unused = d.node != nil, d.period.Load() == 0 && len(d.participants) == 0 })
	if taken {
		return ErrNode
	}
	return d.time.hear(a.Time, asked, unused)
}

// timedResult is the result of a keeper's request, with what it says of the time.
type timedResult struct {
	registry.Result
	asked  time.Duration
	report *worldtime.Report
}

// ask sends a request of the core. It runs on a goroutine of its own.
func (k *keeper) ask(ctx context.Context, q registry.Request) timedResult {
	asked := k.node.director.time.running()
	a, err := k.node.registry.exchange(ctx, q)
	return timedResult{registry.Result{Request: q, Answer: a.Answer, Err: err}, asked, a.Time}
}

// answered takes the time from a result, unless that is of a former registrar, and gives the rest to the core.
func (k *keeper) answered(r timedResult) error {
	n := k.node
	if r.Err == nil && k.term == 0 && r.Answer.Term >= r.Request.Term {
		if err := n.director.time.hear(r.report, r.asked, false); err != nil {
			return fmt.Errorf("messagedirector: node %s: %w", label(n.config.Name, n.id), err)
		}
	}
	return k.step(r.Result)
}

// publishTime tells all nodes of a step at once. Their calls would time out until the next renewal.
func (k *keeper) publishTime() {
	if n := k.node; k.term != 0 {
		n.registry.publish(n.registry.subject+timeSteps, n.director.time.report())
	}
}

// overhear takes what publishTime has sent.
func (k *keeper) overhear(r worldtime.Report) {
	if k.term == 0 {
		k.node.director.time.adjust(func(c *worldtime.Clock) { c.Overhear(r) })
	}
}

// pollClocks tells the registrar's clock what those of the other daemons show. Called under the director's mu.
func (k *keeper) pollClocks() {
	if k.term == 0 {
		return
	}

	var others []time.Duration
	for _, p := range k.node.peers {
		if p.daemon {
			others = append(others, p.vitals.ClockAhead)
		}
	}
	k.node.director.time.read(func(c *worldtime.Clock) { c.Others = others })
}
