package clientcore

import (
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/resend"
	"github.com/otpd/otpd/wire"
)

// When the agent dies, another one adopts the session. The game keeps its objects and interests, which the new agent brings up to date.
// Only the answers to open requests are lost.

// failover is what a client needs in order to outlive its agent.
type failover struct {
	heirs      []string     // where the session goes on then
	failedOver bool         // it has happened
	unanswered map[any]bool // writes and calls that went to the dead agent. They fail when the view is current, so that the game can check them
}

// errAgentDied fails the requests that a dead agent has not answered. For those that were sent it also matches wire.CodeUnknown.
var errAgentDied = fmt.Errorf("repository: %w", &wire.Error{Code: wire.CodeLinkLost, Text: "the session's daemon has failed"})

// Heirs returns the addresses at which the session is found if its agent has died.
func (c *Client) Heirs() []string { return c.heirs }

// receiveAdopted continues the session with an heir.
func (c *Client) receiveAdopted(f *wire.ClientAdopted) error {
	l := c.link
	l.unread, l.sent, l.out, l.frames = resend.Buffer{}, 0, repository.Output{}, 0
	c.beforeLogin.held, c.failedOver, c.unanswered = nil, true, map[any]bool{}
	for _, request := range c.Requests.Open {
		c.unanswered[request] = true
	}
	if err := c.receiveReturned(&wire.ClientReturned{Token: f.Token}); err != nil {
		return err
	}
	c.keepObjects(f.Objects)
	c.latest.sendAgain()
	c.askAgain()
	return nil
}

// keepObjects gives the objects the aliases of the new agent, and drops those that it does not name.
func (c *Client) keepObjects(list []wire.KeptObject) {
	kept := make(map[do.ID]wire.KeptObject, len(list))
	for _, k := range list {
		kept[k.DO] = k
	}
	var all []*repository.Object
	for _, o := range c.Sorted() {
		if !o.UberDOG {
			all = append(all, o)
			delete(c.byAlias, o.Alias)
		}
	}
	c.latest.forgetAllAliases()
	for _, o := range all {
		if o.Alias = kept[o.ID].Alias; o.Alias != 0 {
			c.byAlias[o.Alias] = o
		}
	}
	for _, o := range all {
		k := kept[o.ID]
		if o.Owned && !k.Owned {
			o.OwnerView.End(repository.Disable)
			c.disown(o)
		}
		o.Visible, o.Declared = o.Visible && k.Seen, o.Declared && k.Declared
		if !o.Declared || o.Generated {
			c.leave(o, wire.LeaveMoved)
		}
	}
}

// askAgain repeats the operations on interests that have no answer.
func (c *Client) askAgain() {
	for _, context := range repository.SortedKeys(c.Requests.Open) {
		op, ok := c.Requests.Open[context].(*interestOp)
		if !ok {
			continue
		}
		if f, ok := op.frame.(*wire.ClientFollow); ok {
			f.Ref = wire.AliasRef(0) // is refused
			if o := c.Objects[op.h.follows]; o != nil {
				f.Ref = c.ref(o)
			}
		}
		c.sendAfterLogin(op.frame)
	}
}

// loseUnanswered fails what the dead agent was asked.
func (c *Client) loseUnanswered() {
	lost := c.unanswered
	if c.unanswered = nil; lost == nil {
		return
	}
	c.Writes.Lose(errAgentDied, func(w *repository.Write) bool { return lost[w] }, func(w *repository.Waiter) bool { return lost[w] })
}
