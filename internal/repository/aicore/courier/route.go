package courier

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/messagekind"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/stored/messagerow"
	"github.com/otpd/otpd/wire"
)

// route says which method gets a message.
type route struct {
	claim     string
	class     *do.Class           // of the method's receiver; nil: the target is gone, or its class is unknown
	behaviour *binding.Behaviour  // with method
	method    *messagekind.Method // nil: this program has none

	// What the message becomes without a method. Gone also says that the method is the one for that case.
	state messagerow.State
	cause error
}

// isUnknown reports whether the target exists, and this program has no method for the message.
func (r route) isUnknown() bool { return r.method == nil && r.state == messagerow.Unknown }

// routeOf finds the method of a message whose target has been located.
func (c *Courier) routeOf(at place, m *messagerow.Row) route {
	r := route{state: messagerow.Unknown}
	switch at.whereabouts {
	case nowhere:
		return c.goneRoute(m, errNoTarget)
	case inProcess:
		r.class, r.behaviour = at.object.Class, at.object.Behaviour
	default:
		r.class = cmp.Or(c.repo.ClusterSchema.ByNumber(at.row.Class), c.repo.NewestSchema().ByNumber(at.row.Class))
		if r.class == nil {
			r.cause = errors.New("this program does not know the class of its target")
			return r
		}
		r.behaviour = c.behaviourOf(r.class)
	}

	r.claim, r.method = claimOf(r.class.Name(), m.Kind), c.methodOf(r.behaviour, m)
	if r.method != nil {
		return r
	}
	if !c.isFormerName(m.TargetClass) && !repository.IsA(r.class, m.TargetClass) {
		return c.goneRoute(m, fmt.Errorf("the object with that id is a %s", r.class))
	}
	r.cause = fmt.Errorf("this program has no method On%s for a %s", m.Kind, r.class)
	return r
}

var errNoTarget = errors.New("there is no such object")

// methodOf returns the On method of a message, or nil. b may be nil. A class has only one message with a name, so the
// stored name of the class only serves to notice a wrong id.
func (c *Courier) methodOf(b *binding.Behaviour, m *messagerow.Row) *messagekind.Method {
	if b == nil {
		return nil
	}

	methods := b.Messages().Methods
	for i, x := range methods {
		named := x.Name == m.Kind || x.Was == m.Kind
		if named && (x.Class == m.TargetClass || x.ClassWas == m.TargetClass || c.isFormerName(m.TargetClass)) {
			return &methods[i]
		}
	}
	return nil
}

// passOn leaves the target to another process, if that is to deliver its next message. The later ones wait for it.
func (v *visit) passOn(ctx context.Context, at place, m *messagerow.Row, r route) (passed bool, err error) {
	c := v.c
	if o := c.repo.Objects[v.target]; o.TakesMessages() {
		if r.method != nil || !c.isClaimed(r.claim) || !fitsRow(o) {
			return false, nil
		}
		return v.invite(ctx, r.claim)
	}

	switch {
	case at.whereabouts == inProcess: // it has just left
		return false, errStartAnew
	case at.only != "":
		passed = r.claim != at.only
	case r.method != nil:
		passed = !c.leads[r.claim]
	default:
		passed = c.isClaimed(r.claim) && !c.leads[r.claim]
	}

	// Without progress there is nothing new to tell, and two processes that wait for a third would call each other.
	if passed && (v.progress || v.resumes || (at.only != "" && v.forward)) {
		v.forward = false
		c.notify(wire.DueTarget{DO: v.target, Class: m.TargetClass})
	}
	return passed, nil
}

// invite is that of the courier, if the target has a row.
func (v *visit) invite(ctx context.Context, claim string) (invited bool, err error) {
	_, err = v.activeRow(ctx)
	switch {
	case !v.c.repo.Objects[v.target].TakesMessages(): // it has left meanwhile, which says nothing about its row
		return false, errStartAnew
	case hasNoRow(err):
		return false, nil
	case err != nil:
		return false, err
	}

	v.c.invite(v.target, claim)
	return true, nil
}
