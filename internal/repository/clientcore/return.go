package clientcore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/rules/resend"
	"github.com/otpd/otpd/wire"
)

// A session outlives its connection. While there is none, requests wait, and what the game sees stands still. On the next
// connection each side sends the frames that the other has not received, and the session goes on. If the agent does not know
// the session any more, a game with a Login gets a new one: its interests are opened again, under the same handles.

// returning is what lets a client come back to its session.
type returning struct {
	unread   resend.Buffer // frames that the agent has not acknowledged
	sent     uint64        // frames sent on the stream
	token    []byte        // to return with; nil: the agent cannot take the session up again
	linger   int64         // how long the agent keeps the session, nanoseconds
	awayFrom int64         // when the connection was lost; 0: there is one, or none yet
	asks     bool          // for the session, on a new connection
}

// graceAway is how much longer than the agent a client believes in its session: their clocks begin at different times.
const graceAway = int64(5 * time.Second)

// wakeForElsewhere has whoever drives the client ask for Elsewhere in time.
func (l *agentLink) wakeForElsewhere() { l.timers.Add(l.timers.Now()+elsewhereAfter, 0, func() {}) }

// away reports whether the connection was lost.
func (l *agentLink) away() bool { return l.awayFrom != 0 }

// lose notes that the connection is lost.
func (l *agentLink) lose() {
	if !l.away() {
		l.awayFrom = l.timers.Now()
	}
	if l.doubtful {
		l.doublings = min(l.doublings+1, mostDoublings)
	}
	l.stop()
	l.wakeForElsewhere()
	l.asks, l.doubtful = false, false
	l.partial, l.uncounted, l.out.Datagrams = nil, nil, nil
}

// comeBack asks for the session on a new connection.
func (l *agentLink) comeBack(f *wire.ClientReturn) {
	f.Token, f.Frames = l.token, l.frames
	l.uncounted = wire.AppendFrame(nil, f)
	l.asks, l.waiting, l.doubtful = true, 0, false
	l.expect()
}

// returned takes up the stream where the agent has it.
func (l *agentLink) returned(f *wire.ClientReturned) error {
	l.frames-- // receive counts this frame, which is no part of the stream
	missing, err := l.unread.After(f.Frames)
	if err != nil {
		return err
	}
	l.uncounted = append(l.uncounted, missing...)
	l.token, l.awayFrom, l.asks = slices.Clone(f.Token), 0, false
	l.start()
	return nil
}

// Doubtful reports whether the agent does not answer. Another connection may reach it sooner than this one recovers.
func (c *Client) Doubtful() bool {
	return c.failure == nil && c.link.doubtful && (c.link.token != nil || c.sessions > 0)
}

// Away reports whether the client needs another connection: to return to its session, or for a new one.
func (c *Client) Away() bool { return c.failure == nil && c.link.away() && !c.link.asks }

// Returns reports whether the client goes back to its session, which is where it was. A new one can begin elsewhere.
func (c *Client) Returns() bool { return c.link.token != nil }

// ReturnTo is the address of the agent to which the session has moved; empty: it has not.
func (c *Client) ReturnTo() string { return c.returnTo }

// elsewhereAfter is how long the client tries to reach its session before it would rather begin a new one with another server.
const elsewhereAfter = int64(3 * time.Second)

// Elsewhere reports whether the client may ask any server, and begin a new session there, because it cannot reach its own.
func (c *Client) Elsewhere() bool {
	l := c.link
	return c.Config.Login != nil && (l.away() || l.doubtful) && c.Now()-cmp.Or(l.awayFrom, l.waiting) >= elsewhereAfter
}

// MoveTo is the address at which a new session can begin, as the server said that was about to end; empty: it named none.
func (c *Client) MoveTo() string { return c.moveTo }

// Refusals is how often in a row the client was not let in. It should ask less often then.
func (c *Client) Refusals() int { return c.refusals }

// Lost tells that the connection is gone.
func (c *Client) Lost(err error, now int64) {
	c.Advance(now)
	var eject *EjectError
	switch {
	case errors.Is(err, loop.ErrClosed):
		c.fail(err)
	case c.Away(): // so there was none to lose
	case c.link.asks && (!c.link.doubtful || errors.As(err, &eject)): // an agent that knows of the session answers with a frame; this one was too busy, or ended
		c.refusals++
		c.link.lose()
	case errors.As(err, &eject):
		c.end(err)
	case c.link.token == nil:
		c.end(fmt.Errorf("repository: %w: %w", &wire.Error{Code: wire.CodeLinkLost}, err))
	case !c.link.away():
		c.leaveConnection(err)
		c.tellConnected(false)
	default:
		c.link.lose() // the next connection is lost, too
	}
}

// leaveConnection leaves the session without a connection. It ends if there is no other one in time.
func (c *Client) leaveConnection(why error) {
	c.link.lose()
	c.Timers.Add(c.Now()+c.link.linger+graceAway, 0, c.giveUp(c.link, why))
}

// receiveReturned continues the session on a new connection.
func (c *Client) receiveReturned(f *wire.ClientReturned) error {
	c.small.Reset()
	if err := c.link.returned(f); err != nil {
		return err
	}
	c.refusals, c.returnTo = 0, ""
	c.tellConnected(true)
	return nil
}

// errMoving says why there was no connection for a session that has moved.
var errMoving = errors.New("the session has moved to another agent, which does not answer")

// movingUntold is how long a move may take before the game is told that there is no connection.
const movingUntold = time.Second

// receiveMoving follows the session to another agent.
func (c *Client) receiveMoving(f *wire.ClientMoving) {
	c.link.frames-- // receive counts this frame, which is no part of the stream
	if c.link.asks {
		c.refusals++ // so that agents which send it to each other are not asked all the time
	}
	c.returnTo = f.To
	c.leaveConnection(errMoving)
	l, since := c.link, c.link.awayFrom
	c.Timers.After(movingUntold, func() {
		if c.failure == nil && c.link == l && l.awayFrom == since {
			c.tellConnected(false)
		}
	})
}

// receiveAliases takes the aliases of another agent over.
func (c *Client) receiveAliases(f *wire.ClientAliases) error {
	c.small.Reset()
	if len(f.Aliases)%2 != 0 {
		return fmt.Errorf("%w: aliases without a pair", wire.ErrMalformed)
	}
	old := c.byAlias
	c.byAlias = make(map[uint32]*Object, len(f.Aliases)/2)
	for alias, o := range old {
		if o.UberDOG {
			c.byAlias[alias] = o
		}
	}
	for pair := range slices.Chunk(f.Aliases, 2) {
		if o := old[pair[0]]; o != nil {
			o.alias = pair[1]
			c.byAlias[o.alias] = o
		}
	}
	c.latest.forgetAllAliases()
	c.link.send(&wire.ClientAliasesTaken{})
	return nil
}

// giveUp ends the session if the client is away when it is called.
func (c *Client) giveUp(l *agentLink, err error) func() {
	since := l.awayFrom
	return func() {
		if c.link == l && l.awayFrom == since {
			c.end(fmt.Errorf("repository: %w: %w", &wire.Error{Code: wire.CodeLinkLost}, err))
		}
	}
}

// Connected tells that there is a connection after Away asked for one.
func (c *Client) Connected(datagrams bool, now int64) {
	c.Advance(now)
	c.link.datagrams = datagrams
	if c.link.token != nil {
		c.link.comeBack(&wire.ClientReturn{Session: c.session.id})
		return
	}
	c.link.awayFrom = 0
	if c.link.sent > 0 { // between two sessions: it cannot come before the hello, and may not be allowed before the login
		c.loseRequests(fmt.Errorf("repository: %w", &wire.Error{Code: wire.CodeLinkLost}))
		c.link.unread, c.link.sent, c.link.out = resend.Buffer{}, 0, repository.Output{}
		for _, h := range c.earlier {
			h.session = c.sessions - 1 // an Alter was dropped with the rest, so reopen must still ask for the interest
		}
	}
	c.hello(false)
}

// tellConnected tells the game of a connection that was lost, or that there is one again.
func (c *Client) tellConnected(connected bool) {
	if c.connected == connected {
		return
	}
	if c.connected = connected; c.Config.Connected != nil {
		c.Spawn("connected", func(ctx context.Context) error { return c.Config.Connected(ctx, connected) })
	}
}

// end ends the session. A game with a Login gets another one, unless the agent's reason says that it must stay away.
func (c *Client) end(err error) {
	var eject *EjectError
	first := !c.ready && c.sessions == 0
	isLast := c.Config.Login == nil || c.Config.OneSession
	if c.failure != nil || isLast || first ||
		errors.As(err, &eject) && eject.Reason.Info().Advice == wire.AdviceStay {
		c.fail(err)
		return
	}
	c.tellConnected(false)
	if c.refusals++; c.ready {
		c.refusals = 0
	}
	c.sessions++
	c.earlier = c.Handles()
	c.loseSession(err)
	c.begin()
	c.link.lose()
	c.ready, c.state, c.account = false, wire.StateNew, do.ID{}
	c.Scheduler.Drain()
	c.changed()
}

// loseSession ends everything that belongs to the session: what waits fails, and all objects leave.
func (c *Client) loseSession(err error) {
	c.link.closed = true
	c.link.stop()
	c.loseRequests(err)
	for _, h := range c.Handles() {
		if h.server {
			h.close()
		}
	}
	for _, o := range c.Sorted() {
		if c.failure != nil || !o.UberDOG {
			delete(c.byAlias, o.alias)
			o.end(repository.Disable)
		}
	}
	c.grids = nil
}

// loseRequests answers all that waits for an answer of the agent.
func (c *Client) loseRequests(err error) {
	c.beforeLogin.held = nil
	c.lose(err, func(any) bool { return true })
	for _, context := range repository.SortedKeys(c.Requests.Open) {
		if op, ok := c.Requests.Open[context].(*interestOp); ok && op.remove {
			c.finishOp(context, nil) // as wished
		} else {
			c.finishOp(context, err)
		}
	}
}

// loginAgain is after how long a Login runs again for which the cluster was not ready.
const loginAgain = 500 * time.Millisecond

// restoreTries is how often the client tries again what needs an object that is missing: for a minute. The object may be waiting
// for its AI to restore it, or be gone for good.
const restoreTries = int(time.Minute / loginAgain)

// notReady reports whether a Login may succeed in a moment. After a restart or a failover the agent is there before the process
// that serves logins, and that is there before the root of the world is restored.
func notReady(err error) bool {
	return wire.HasCode(err, func(c wire.Code) bool {
		switch c {
		case wire.CodeNoAI, wire.CodeGone, wire.CodeNoParent, wire.CodeClosed: // the game or its world is not back yet
			return true
		case wire.CodeRate: // all players log in at once
			return true
		case wire.CodeEpoch: // the clients in other languages do not wait for it, and all must behave alike
			return false
		}
		return c.Temporary()
	})
}

// missing reports whether a Login failed for lack of an object, or because the agent closed its interest below one.
func missing(err error) bool {
	return errors.Is(err, wire.CodeNoObject) || errors.Is(err, repository.ErrNoObject) || errors.Is(err, loop.ErrClosed)
}

// busy reports whether the server works, and has refused a request because it gets too many.
func busy(err error) bool { return errors.Is(err, wire.CodeRate) || errors.Is(err, wire.CodeOverload) }

// firstLoginPatience is for how long the first Login is repeated, from its first failure on. A failover or an update
// is over by then.
const firstLoginPatience = int64(10 * time.Second)

// waitsForCluster reports whether a Login that has just failed may wait for the cluster. A client that has had a
// session does so without a limit. For a new one, only an outage starts the wait: its player is told of a refusal at
// once.
func (c *Client) waitsForCluster(err error) bool {
	if c.sessions > 0 || c.failedOver {
		return true
	}

	if c.firstLoginUntil == 0 && notReady(err) && !busy(err) {
		c.firstLoginUntil = c.Now() + firstLoginPatience
	}
	return c.Now() < c.firstLoginUntil
}

// login runs the game's Login at the beginning of a session, and then opens again what was open before. It is repeated
// while the cluster is not ready for it.
func (c *Client) login() { c.tryLogin(restoreTries) }

// tryLogin is login. tries is how often an object may still be missing.
func (c *Client) tryLogin(tries int) {
	if c.Config.Login == nil {
		return
	}
	l := c.link
	c.loginRun = &handler{what: "login", task: c.Config.Login, after: func(err error) {
		if c.link != l || c.failure != nil { // that session is over
			return
		}

		waits := c.waitsForCluster(err)
		switch {
		case waits && (notReady(err) || (missing(err) && tries > 0)):
			if !notReady(err) {
				tries--
			}
			c.Timers.After(loginAgain, func() {
				if c.link == l && c.failure == nil {
					c.tryLogin(tries)
				}
			})
		case err != nil:
			c.fail(fmt.Errorf("repository: login: %w", err))
		default:
			c.loggedIn()
			c.reopen()
		}
	}}
	c.spawn(c.loginRun)
}

// reopen opens the interests of the session before. One that followed an object which is not owned now is closed, and so is one
// that the agent no longer allows.
func (c *Client) reopen() {
	c.earlier = nil
	for _, h := range c.Handles() {
		switch o := c.Objects[h.follows]; {
		case h.session == c.sessions: // opened by Login
		case h.follows.IsZero():
			h.ask(h.interest.Parent, h.interest.Zones, wire.ContextReopening)
			c.awaitParent(h, restoreTries)
		case o != nil && o.Owned:
			h.follow(o, wire.ContextReopening)
		default:
			h.close()
		}
	}
}

// awaitParent opens an interest again if it is refused because its parent or its shard is not back yet, unless the game has changed it since.
func (c *Client) awaitParent(h *Handle, tries int) {
	l, asked := c.link, h.newest
	c.Timers.After(loginAgain, func() {
		switch {
		case c.link != l || c.failure != nil || h.interest.IsClosed || h.newest != asked || tries == 0:
		case !h.interest.Completed:
			c.awaitParent(h, tries-1)
		case notReady(h.interest.Err):
			h.ask(h.interest.Parent, h.interest.Zones, wire.ContextReopening)
			c.awaitParent(h, tries-1)
		}
	})
}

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
	var all []*Object
	for _, o := range c.Sorted() {
		if !o.UberDOG {
			all = append(all, o)
			delete(c.byAlias, o.alias)
		}
	}
	c.latest.forgetAllAliases()
	for _, o := range all {
		if o.alias = kept[o.ID].Alias; o.alias != 0 {
			c.byAlias[o.alias] = o
		}
	}
	for _, o := range all {
		k := kept[o.ID]
		if o.Owned && !k.Owned {
			o.ownerView.end(repository.Disable)
			c.disown(o)
		}
		o.Visible, o.Declared = o.Visible && k.Seen, o.Declared && k.Declared
		if !o.Declared || o.generated {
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
	c.lose(errAgentDied, func(request any) bool { return lost[request] })
}
