package clientcore

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/messagekind"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
)

// A Client is the binding.Link of its Go objects. This file has what games do through those, except for calls.
var (
	_ binding.Link       = (*Client)(nil)
	_ messagekind.Sender = (*Client)(nil)
)

// recordOf returns the record of a Go object that the game wants to use.
func (c *Client) recordOf(x *do.Object, verb string) (*Object, error) {
	if err := c.Scheduler.CheckLoop(); err != nil {
		return nil, fmt.Errorf("repository: %s %s: %w", verb, x.ID(), err)
	}
	if c.Scheduler.Closed.Load() {
		return nil, fmt.Errorf("repository: %s %s: %w", verb, x.ID(), loop.ErrClosed)
	}

	o := c.Objects[x.ID()]
	if o == nil || !o.Holds(x) {
		return nil, fmt.Errorf("repository: %s %s: %w", verb, x.ID(), repository.ErrNoObject)
	}
	return o, nil
}

// MaySet reports whether the client may set, send or call a field.
func (o *Object) MaySet(f *do.Field) bool {
	if f.OwnerAnswers() {
		return false // AIs call it
	}
	return f.Keywords.SettableBy(o.Relation()) || slices.Contains(o.grants, f.Number)
}

// Allow notes that the client may set a field beyond its keywords (rule 90). The agent checks that.
func (o *Object) Allow(n fields.Number) {
	if !slices.Contains(o.grants, n) {
		o.grants = append(o.grants, n)
	}
}

// Save sends what changed on an object. Within a handler that waits until the handler returns nil.
func (c *Client) Save(x *do.Object) error {
	o, err := c.recordOf(x, "save")
	if err != nil {
		return err
	}

	ops, err := o.takeChanges(nil)
	o.addOps(ops)
	return err
}

// Move moves an owned object. Its changes leave with the move (rule 169).
func (c *Client) Move(x *do.Object, to do.Location) error {
	o, err := c.recordOf(x, "move")
	if err != nil {
		return err
	}
	if !o.Owned {
		return fmt.Errorf("repository: move %s: %w: it is not owned", o.ID, repository.ErrDenied)
	}

	if to.IsZero() {
		to = do.Location{} // there are no zones without a parent
	}
	if f := o.Class.Marked(fields.Position); f != nil && o.At != to && o.MaySet(f) {
		o.Instance.Touch(f.Number) // the agent checks the move by the position, even if that has not changed
	}
	ops, err := o.takeChanges(nil)
	if err != nil {
		return err
	}

	if o.At != to {
		ops = append(ops, o.moveTo(to))
	}
	o.addOps(ops)
	return nil
}

// Walk saves an owned object, and moves it if its position has left its grid cell by more than the hysteresis (rule
// 169). Outside the grid nothing is sent, unless the object was there before and has not gone further out.
func (c *Client) Walk(x *do.Object) error {
	o, err := c.recordOf(x, "walk")
	if err != nil {
		return err
	}
	g, ok := c.GridOf(o.At.Parent)
	f := o.Class.Marked(fields.Position)
	if !ok || f == nil || !g.Contains(o.At.Zone) {
		return c.Save(x)
	}
	px, py, ok := o.Instance.Position(f)
	if !ok {
		return c.Save(x)
	}

	zone, inside := g.Next(o.At.Zone, px, py)
	if !inside {
		if err := o.CheckStepOutside(g, f, o.valueBefore(f), px, py); err != nil {
			return err
		}
	}
	if !inside || zone == o.At.Zone { // agents let a client move only to the cell that has its position
		return c.Save(x)
	}

	// The move is checked by the position, so that has to be sent even if it has not changed.
	o.Instance.Touch(f.Number)
	return c.Move(x, do.Location{Parent: o.At.Parent, Zone: zone})
}

// valueBefore returns the value that a field had before the running handler's unsent ops.
func (o *Object) valueBefore(f *do.Field) []byte {
	if h := o.c.running(); h != nil {
		for _, p := range h.ops {
			if old, ok := repository.ValueBefore(p.old, f); ok && p.object == o {
				return old
			}
		}
	}
	return o.Values[f.Slot]
}

// SendEvent sends an event, or a molecular of events or of present values. Changes of the object leave first.
func (c *Client) SendEvent(x *do.Object, f *do.Field, arg []byte, to do.Channel) error {
	o, err := c.recordOf(x, "send "+f.Name+" of")
	if err != nil {
		return err
	}
	if !o.MaySet(f) {
		return fmt.Errorf("repository: send %s of %s: %w", f, o.ID, repository.ErrDenied)
	}
	if !to.IsZero() {
		return fmt.Errorf("repository: send to %s: %w: only AIs can", to, repository.ErrDenied)
	}

	m := fields.MapOf(fields.Pair{Number: f.Number, Value: arg})
	if f.HasValue() {
		p := o.setOf(m)
		o.Instance.MarkSavedField(f.Number) // the parts are sent with it
		o.addOps([]op{p})
		return nil
	}

	ops, err := o.takeChanges(nil)
	if err != nil {
		return err
	}
	o.addOps(append(ops, op{kind: opEvent, object: o, fields: m}))
	return nil
}

// Commit fails, since only AIs commit.
func (c *Client) Commit(_ context.Context, x *do.Object) error { return c.onlyAIs(x, "commit") }

// Delete fails, since only AIs delete.
func (c *Client) Delete(x *do.Object) error { return c.onlyAIs(x, "delete") }

func (c *Client) onlyAIs(x *do.Object, verb string) error {
	if _, err := c.recordOf(x, verb); err != nil {
		return err
	}
	return fmt.Errorf("repository: %s %s: %w: only AIs %s", verb, x.ID(), repository.ErrDenied, verb)
}

// SendMessage fails, since only AIs send durable messages.
func (*Client) SendMessage(_ [16]byte, kind *messagekind.Kind, _ any, _ time.Time) ([16]byte, error) {
	return do.ID{}, fmt.Errorf("repository: send %s: %w: only AIs send messages", kind, repository.ErrDenied)
}

// ChangeAlarm fails, since only AIs set alarms.
func (*Client) ChangeAlarm(_ [16]byte, kind *messagekind.Kind, _ messagekind.AlarmChange, _ time.Time) error {
	return fmt.Errorf("repository: alarm %s: %w: only AIs set alarms", kind, repository.ErrDenied)
}

// NoteFailure returns err. A client's handler is no transaction that could go on after it by mistake.
func (*Client) NoteFailure(_ [16]byte, err error) error { return err }
