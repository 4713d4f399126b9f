package clientcore

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// beforeLogin keeps a game's requests from overtaking the Login of a session: the agent would eject the client for them (rule 86).
type beforeLogin struct {
	done bool         // the session is established, or Login has succeeded
	held []wire.Frame // in order
}

// sendAfterLogin sends a frame that needs a login, or holds it until Login has got that far.
func (c *Client) sendAfterLogin(f wire.Frame) {
	betweenSessions := c.link.away() && c.link.token == nil // Connected fails what is sent then
	if c.cc.Login == nil || c.beforeLogin.done || betweenSessions || c.inLogin() {
		c.link.send(f)
		return
	}
	c.beforeLogin.held = append(c.beforeLogin.held, f)
}

// inLogin reports whether the running handler is the game's Login.
func (c *Client) inLogin() bool {
	run, _ := c.Scheduler.Handler()
	return run != nil && run == c.loginRun
}

// sendAbout sends a frame about an object. Of the UberDOGs, only anonymous ones can be reached before the login.
func (c *Client) sendAbout(o *repository.Object, f wire.Frame) {
	if c.beforeLogin.done || !o.UberDOG || slices.ContainsFunc(c.ClusterSchema.UberDOGs(), func(b do.Binding) bool { return b.ID == o.ID && b.Anonymous }) {
		c.link.send(f)
		return
	}
	c.sendAfterLogin(f)
}

// loggedIn sends what was held.
func (c *Client) loggedIn() {
	for _, f := range c.beforeLogin.held {
		c.link.send(f)
	}
	c.beforeLogin = beforeLogin{done: true}
}
