package courier

import (
	"context"
	"errors"
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/messagekind"
	"github.com/otpd/otpd/internal/stored/messagerow"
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
	found := c.gone[m.Name()]
	return route{
		claim: goneClaimOf(m.TargetClass, m.Kind), behaviour: found.behaviour, method: found.method,
		state: messagerow.Gone, cause: cause,
	}
}

var errOnlyRows = errors.New("the target of the message is gone, and this method runs in any process, " +
	"so it may only send and cancel messages, and insert and remove rows")

// runWithoutTarget calls the methods on a Go object that has nothing but the id of the target.
func (b *batch) runWithoutTarget(ctx context.Context) error {
	in, err := b.c.repo.NewInstance(b.behaviour)
	if err != nil {
		return err
	}
	b.c.host.AttachCopy(in, b.visit.target, nil)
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
