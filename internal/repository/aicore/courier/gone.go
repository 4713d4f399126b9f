package courier

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/messagekind"
	"github.com/otpd/otpd/internal/stored/messagerow"
	"github.com/otpd/otpd/wire"
)

// goneMethod is the method that gets a kind of message if its target is gone.
type goneMethod struct {
	behaviour *binding.Behaviour
	method    *messagekind.Method
}

// learnGone notes such a method. Nothing tells which subclass the target had, so that of the declaring class wins. A
// present name also wins against the earlier name of another class.
func (c *Courier) learnGone(b *binding.Behaviour, m *messagekind.Method) {
	for class, kind := range namesOf(m.Kind) {
		_, taken := c.gone[class+"."+kind]
		if !taken {
			q := c.queue(class)
			q.claims = append(q.claims, goneClaimOf(class, kind))
		}
		if !taken || b.Class().Name() == class {
			c.gone[class+"."+kind] = goneMethod{b, m}
		}
	}
}

// goneRoute returns the route of a message without a target.
func (c *Courier) goneRoute(m *messagerow.Row, cause error) route {
	found, claim := c.gone[m.Name()], goneClaimOf(m.TargetClass, m.Kind)
	if found.method == nil && !c.isClaimed(claim) {
		claim = dropClaimOf(m.TargetClass, m.Kind)
	}
	return route{claim: claim, behaviour: found.behaviour, method: found.method, state: messagerow.Gone, cause: cause}
}

// endsWithTarget reports whether a kind of message is simply removed if its target is gone: it has no argument, and no
// Gone method. Only a process with its On method can tell, once it has heard what the other programs have.
func (c *Courier) endsWithTarget(class, kind string) bool {
	name := claimOf(class, kind)
	return c.empty[name] && c.gone[name].method == nil && !c.heard[goneClaimOf(class, kind)]
}

// mayDrop reports whether a message whose target is gone can be removed without a method. An earlier release may have
// sent it with an argument.
func (c *Courier) mayDrop(m *messagerow.Row) bool {
	return c.endsWithTarget(m.TargetClass, m.Kind) && m.JSON() == "{}"
}

// drop removes such a message, unless it has changed since it was read.
func (v *visit) drop(ctx context.Context, m *messagerow.Row) error {
	removal := wire.DBWrite{Kind: wire.DBWriteDelete, DO: m.ID, Class: wire.AnyClass, Row: m.Version}
	err := v.c.ask(ctx, do.ObjectChannel(m.ID), func(context uint32) wire.Body {
		return &wire.Bundle{Context: context, DO: m.ID, Rows: []wire.DBWrite{removal}}
	})
	if isRace(err) {
		return errStartAnew
	}

	v.progress = v.progress || err == nil
	return err
}

// ClearAlarms adds to the running handler the removal of the alarms that end with a row which it removes. Any others
// that are left behind, as by a Delete that does not wait for the database, are removed when they are due.
func (c *Courier) ClearAlarms(of do.ID, class *do.Class) error {
	if c.since == 0 || c.untilPeersAreKnown() > 0 || of.IsWellKnown() { // the alarms of a root wait until it is back
		return nil
	}
	b := c.behaviourOf(class)
	if b == nil {
		return nil
	}

	for _, kind := range b.Messages().Kinds {
		if !kind.Alarm || !c.endsWithTarget(kind.Class, kind.Name) {
			continue
		}
		if err := c.changeAlarm(of, kind, messagekind.ClearAlarm, time.Time{}); err != nil {
			return err
		}
	}
	return nil
}

var errOnlyRows = errors.New("the target of the message is gone, and this method runs in any process, " +
	"so it may only send and cancel messages, and insert and remove rows")

// runWithoutTarget calls the methods on a Go object that has nothing but the id of the target.
func (b *batch) runWithoutTarget(ctx context.Context) error {
	in, err := b.c.repo.NewInstance(b.behaviour)
	if err != nil {
		return err
	}
	b.c.repo.AttachCopy(in, b.visit.target, nil)
	in.MarkSaved()

	return b.runMethods(ctx, in, in, func() (more bool, err error) {
		in.EachChanged(func(f *do.Field, _ []byte, _ error) {
			err = fmt.Errorf("repository: set %s: %w", f, errOnlyRows)
		})
		if err != nil {
			return false, err
		}
		return true, b.handler.CheckOnlyRows(errOnlyRows)
	})
}
