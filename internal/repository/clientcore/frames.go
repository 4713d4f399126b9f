package clientcore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/evolve"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// Receive handles bytes of the stream, in any pieces, or one datagram. It keeps nothing of b. An error is the agent's fault,
// or due to a newer protocol, and ends the session.
func (c *Client) Receive(b []byte, datagram bool, now int64) error {
	c.Advance(now)
	if c.failure != nil {
		return c.failure
	}
	if datagram && c.link.asks {
		return nil // it has overtaken the answer, which may give other aliases
	}
	if err := c.link.receive(b, datagram); datagram && err != nil {
		c.Report(fmt.Errorf("repository: datagram: %w", err)) // the session continues
	} else if err != nil {
		c.fail(fmt.Errorf("repository: receive: %w", err))
		return c.failure
	}
	c.Scheduler.RunDue()
	return nil
}

// takeFrame handles the frame at the front of b. What handlers do about it is done before the next frame.
func (c *Client) takeFrame(b []byte, datagram bool) (int, error) {
	n, err := c.parseFrame(b, datagram)
	if err == nil {
		c.Scheduler.Drain()
	}
	return n, err
}

// parseFrame parses a frame and handles it. Frames about moving objects are parsed without allocation.
func (c *Client) parseFrame(b []byte, datagram bool) (int, error) {
	t, err := wire.PeekFrame(b)
	if err != nil {
		return 0, err
	}
	switch t {
	case wire.FrameClientUpdate:
		f, n, err := wire.ParseClientUpdate(b)
		if err == nil {
			err = c.receiveUpdate(f.Alias, f.Field, f.Value)
		}
		return n, err
	case wire.FrameClientLatest:
		f, n, err := wire.ParseClientLatest(b)
		if err == nil {
			c.receiveLatest(&f)
		}
		return n, err
	case wire.FrameClientLatestBatch:
		f, n, err := wire.ParseClientLatestBatch(b)
		if err == nil {
			err = c.receiveLatestBatch(&f)
		}
		return n, err
	case wire.FrameClientSmall:
		f, n, err := wire.ParseClientSmall(b)
		if err == nil {
			err = c.receiveSmall(&f, datagram)
		}
		return n, err
	case wire.FrameClientEnters:
		if datagram {
			break
		}
		f, n, err := wire.ParseClientEnters(b)
		if err == nil {
			err = c.receiveEnters(&f)
		}
		return n, err
	}
	f, n, err := wire.NextFrame(b)
	if err != nil {
		return 0, err
	}
	if _, pong := f.(*wire.ClientPong); datagram && !pong {
		if _, ack := f.(*wire.ClientLatestDone); !ack {
			return 0, fmt.Errorf("frame %d: %w", t, wire.ErrUnknown)
		}
	}
	return n, c.receiveFrame(f)
}

func (c *Client) receiveUpdate(alias uint32, n fields.Number, value []byte) error {
	o := c.senderOf(alias)
	if o == nil {
		return nil
	}
	c.traffic.Updates++
	return c.receiveField(o, n, value)
}

// senderOf returns the object that an update is about. An UberDOG may send before the game has asked for it.
func (c *Client) senderOf(alias uint32) *Object {
	if o := c.byAlias[alias]; o != nil || alias < wire.UberDOGAliases {
		return o
	}
	// Without a Go type for it, the event is ignored.
	o, _ := c.ReachUberDOG(do.WellKnown(uint64(alias - wire.UberDOGAliases)))
	return o
}

// receiveField applies one field of an update. It skips latest fields: they follow the update a second time with their
// serial, which shows whether a datagram has brought a newer value.
func (c *Client) receiveField(o *Object, n fields.Number, value []byte) (err error) {
	f := o.Class.Field(n)
	if f == nil || (f.Kind == do.FieldState || f.Kind == do.FieldMolecular) && f.Keywords.Has(fields.Latest) {
		return nil
	}
	if f.Patchable() {
		if value, err = wholeValue(o, f, value); err != nil {
			return err
		}
	}
	o.updateField(n, value)
	return nil
}

// receiveLatest applies a latest value, unless the alias is unknown or the value is old.
func (c *Client) receiveLatest(f *wire.ClientLatest) {
	if o := c.byAlias[f.Alias]; o == nil || !c.updateLatest(o, f.Field, f.Serial, f.Value) {
		c.traffic.Stale++
		return
	}
	c.traffic.Updates++
}

// receiveLatestBatch handles values one by one. What handlers do about one is done before the next.
func (c *Client) receiveLatestBatch(f *wire.ClientLatestBatch) error {
	r := f.Reader()
	for c.failure == nil && r.Next() {
		c.receiveLatest(&r.Latest)
		c.Scheduler.Drain()
	}
	return r.Err()
}

// receiveSmall is receiveLatestBatch for small values.
func (c *Client) receiveSmall(f *wire.ClientSmall, datagram bool) error {
	c.small.Begin(f, datagram)
	for c.failure == nil && c.small.Next() {
		c.receiveLatest(&c.small.Latest)
		c.Scheduler.Drain()
	}
	return c.small.Err()
}

// updateLatest applies a latest value if it is newer than the present one. The parts of a molecular are compared one by one,
// since they are also sent alone.
func (c *Client) updateLatest(o *Object, n fields.Number, serial uint16, value []byte) bool {
	if m := o.Class.Field(n); m != nil && m.Kind == do.FieldMolecular {
		return o.updateMolecular(m, value, func(part *do.Field) bool { return o.Serials.Accept(part.Number, serial) })
	}
	if !o.Serials.Accept(n, serial) {
		return false
	}
	o.updateField(n, value)
	return true
}

// receiveFrame handles all other frames.
func (c *Client) receiveFrame(f wire.Frame) error {
	switch f := f.(type) {
	case *wire.ClientWelcome:
		return c.receiveWelcome(f)
	case *wire.ClientSchema:
		return c.receiveSchema(f)
	case *wire.ClientToken:
		c.link.token, c.link.linger = slices.Clone(f.Token), int64(f.Linger)*int64(time.Millisecond)
	case *wire.ClientReturned:
		c.noteQueuedSent()
		return c.receiveReturned(f)
	case *wire.ClientAdopted:
		return c.receiveAdopted(f)
	case *wire.ClientHeirs:
		c.heirs, c.link.hasHeir = f.To, len(f.To) > 0
	case *wire.ClientInvite:
		if c.Config.Returns && c.Config.Visit != nil {
			c.Config.Visit(f)
		}
	case *wire.ClientMoving:
		c.receiveMoving(f)
	case *wire.ClientAliases:
		return c.receiveAliases(f)
	case *wire.ClientEject:
		c.end(&EjectError{Reason: f.Reason, Text: f.Text, To: c.moveTo})
	case *wire.ClientState:
		if f.State < c.state {
			c.loggedOut()
		}
		if c.state, c.account = f.State, f.Account; c.state == wire.StateEstablished {
			c.loggedIn()
		}
		c.changed()
	case *wire.ClientEnter:
		return c.receiveEnter(f)
	case *wire.ClientEnterOwner:
		return c.receiveEnterOwner(f)
	case *wire.ClientLeave:
		c.small.Forget(f.Alias)
		c.receiveLeave(f.Alias, f.Reason, func(o *Object) { o.Visible = false })
	case *wire.ClientLeaveOwner:
		if o := c.byAlias[f.Alias]; o != nil {
			o.ownerView.end(lifeOf(f.Reason))
		}
		c.receiveLeave(f.Alias, f.Reason, c.disown)
	case *wire.ClientDeclare:
		return c.receiveDeclare(f.Alias, f.DO, f.Class)
	case *wire.ClientUndeclare:
		c.receiveLeave(f.Alias, wire.LeaveMoved, func(o *Object) { o.Declared = false })
	case *wire.ClientUpdates:
		if o := c.senderOf(f.Alias); o != nil {
			c.traffic.Updates++
			for it := f.Fields.Iter(); it.Next(); {
				if err := c.receiveField(o, it.Number(), it.Value()); err != nil {
					return err
				}
			}
		}
	case *wire.ClientValues:
		if o := c.byAlias[f.Alias]; o != nil {
			o.Serials.Reset(f.Serial, false)
			keepBases(o, f.Fields)
			o.applyEntry(repository.Entry{Fields: f.Fields, As: fields.Views, Again: true})
		}
	case *wire.ClientLocation:
		if o := c.byAlias[f.Alias]; o != nil {
			o.setLocation(f.Location)
			o.tell(repository.Moved, nil, nil, nil)
		}
	case *wire.ClientDone:
		c.receiveDone(f)
	case *wire.ClientLatestDone:
		if o := c.latest.objectOfAlias(f.Alias); o != nil {
			c.latest.done(o, f.Serial, f.Now)
		}
	case *wire.ClientRefused:
		c.receiveRefused(f)
	case *wire.ClientReply:
		c.answer(f.Call, bytes.Clone(f.Result), repository.CallError(f.Code, f.Text))
	case *wire.ClientCalled:
		c.receiveCalled(f)
	case *wire.ClientInterestDone:
		c.handles.done(f)
	case *wire.ClientInterestOpened:
		c.handles.opened(f)
	case *wire.ClientGround:
		return c.receiveGround(f)
	case *wire.ClientPong:
		c.link.pong(f)
	case *wire.ClientCaughtUp:
		c.receiveCaughtUp(f)
	case *wire.ClientDraining:
		c.receiveDraining(f)
	case *wire.ClientIntervals:
		c.receiveIntervals(f)
	case *wire.ClientInputsWait:
		c.receiveInputsWait(f)
	case *wire.ClientProbe:
		c.link.probed = true
	case *wire.ServerHeartbeat:
		c.link.unread.Ack(f.Frames)
	default:
		return fmt.Errorf("frame %d is not for clients: %w", f.FrameType(), wire.ErrUnknown)
	}
	return nil
}

func (c *Client) receiveDone(f *wire.ClientDone) {
	if w, ok := c.Requests.Open[f.Context].(*write); ok {
		c.acknowledge(w, f)
	}
}

func (c *Client) receiveRefused(f *wire.ClientRefused) {
	if f.Context == 0 {
		if o := c.latest.objectOfAlias(f.Alias); o != nil {
			c.latest.refused(o, f)
			if lateInput(o, f) {
				return
			}
		}
		c.Report(fmt.Errorf("repository: set latest: %w", repository.RequestError(f.Code, f.Text)))
		return
	}

	err := f.Code.Err(f.Text)
	if err == nil {
		err = errors.New("refused without a reason")
	}
	if w, ok := c.Requests.Open[f.Context].(*write); ok {
		c.refuse(w, err, f)
	} else {
		c.answer(f.Context, nil, err)
	}
}

// receiveWelcome begins the session, if the schemas fit.
func (c *Client) receiveWelcome(f *wire.ClientWelcome) error {
	c.small.Reset()
	c.knowsIntervals = false
	own := c.gameSchema()
	for _, s := range []*do.Schema{own, c.cluster} {
		if s == nil {
			continue
		}
		if sum := s.Fingerprint(); bytes.Equal(sum[:], f.Schema) {
			c.ClusterSchema = s
		}
	}
	if c.ClusterSchema == nil {
		return fmt.Errorf("%w: the agent did not say what its schema is", &wire.Error{Code: wire.CodeSchema})
	}
	for _, o := range c.Objects {
		if o.UberDOG { // its record outlives the session, and its types may have grown since
			o.SetClass(c.ClusterSchema.Class(o.Class.Name()))
		}
	}
	c.session.id, c.ready, c.moveTo, c.returnTo, c.refusals = f.Session, true, "", "", 0
	c.state, c.heirs = max(c.state, wire.StateAnonymous), nil
	c.link.welcome(time.Duration(f.Heartbeat) * time.Millisecond)
	if c.sessions == 0 {
		c.connected = true // which the game knows
	}
	c.tellConnected(true)
	c.login()
	c.changed()
	return nil
}

// receiveSchema compares the cluster's schema with the game's, and says hello again with it, or fails with the first
// difference.
func (c *Client) receiveSchema(f *wire.ClientSchema) error {
	s, err := do.ParseSchema(bytes.Clone(f.Text))
	if err != nil {
		return err
	}
	if fit, why := evolve.Compare(s, evolve.Grow(c.gameSchema(), s)); fit == evolve.Incompatible {
		return &wire.Error{Code: wire.CodeSchema, Text: why}
	}
	c.cluster = s
	c.hello(true)
	return nil
}

// receiveCaughtUp tells the game that it missed events, and has the present view again.
func (c *Client) receiveCaughtUp(f *wire.ClientCaughtUp) {
	c.loseUnanswered()
	switch {
	case c.Config.CaughtUp != nil:
		c.Spawn("caught up", func(ctx context.Context) error { return c.Config.CaughtUp(ctx, f.Missed) })
	case f.Missed > 0:
		c.Report(fmt.Errorf("repository: %d events were missed while nothing was read", f.Missed))
	}
}

// receiveDraining tells the game that the server will end, or goes on after all.
func (c *Client) receiveDraining(f *wire.ClientDraining) {
	c.moveTo = f.To
	if c.Config.Draining == nil {
		return
	}
	until := time.Time{}
	if f.Until != 0 {
		until = time.Unix(0, f.Until)
	}
	c.Spawn("draining", func(ctx context.Context) error { return c.Config.Draining(ctx, until, f.To) })
}

// receiveEnter takes an object into view.
func (c *Client) receiveEnter(f *wire.ClientEnter) error {
	e := repository.Entry{
		ID: f.DO, Class: f.Class, At: f.Location, Version: f.Version, Serial: f.Serial, Fields: f.Fields,
		As: fields.Views, Again: true,
	}
	return c.entered(e, f.Alias, func(o *Object) {
		o.Visible = true
		o.Owned = o.Owned || f.Owned
		o.Timing.Interval = 0
	})
}

// receiveEnters handles entries one by one. What handlers do about an object is done before the next one enters.
func (c *Client) receiveEnters(f *wire.EntersReader) error {
	for f.Next() {
		if err := c.receiveEnter(&f.Enter); err != nil {
			return err
		}
		if c.Scheduler.Drain(); c.failure != nil {
			return nil
		}
	}
	return f.Err()
}

// receiveEnterOwner makes the client the owner of an object, whether it sees that or not (rule 55).
func (c *Client) receiveEnterOwner(f *wire.ClientEnterOwner) error {
	e := repository.Entry{
		ID: f.DO, Class: f.Class, At: f.Location, Version: f.Version, Serial: f.Serial, Fields: f.Fields,
		Owner: do.Session(c.session.id), As: fields.Owns, Again: c.Owns(f.DO),
	}
	if err := c.entered(e, f.Alias, func(o *Object) { o.Owned = true }); err != nil {
		return err
	}
	if o := c.Objects[e.ID]; o != nil {
		o.enterOwnerView(e)
	}
	return nil
}

func (c *Client) entered(e repository.Entry, alias uint32, mark func(*Object)) error {
	if c.ClusterSchema != nil && c.ClusterSchema.ByNumber(e.Class) == nil {
		return nil // the class is newer than this session, which ignores its objects
	}
	told := c.Objects[e.ID] != nil && c.Objects[e.ID].Declared
	o, err := c.enter(e, mark)
	if err != nil {
		return err
	}
	o.Declared = told // also in its next life
	keepBases(o, e.Fields)
	if o.Owned {
		c.untracked.add(o)
		c.everOwned[o] = struct{}{}
	}
	c.setAlias(o, alias)
	c.traffic.Entered++
	if o.Owned {
		c.owned.wake()
	}
	return nil
}

// setAlias notes the alias by which the agent refers to an object.
func (c *Client) setAlias(o *Object, alias uint32) {
	if o.alias != alias {
		if c.byAlias[o.alias] == o {
			delete(c.byAlias, o.alias)
		}
		o.alias = alias
	}
	c.byAlias[alias] = o
	delete(c.latest.formerAliases, alias)
	c.latest.resume(o)
}

// receiveDeclare makes an object known without being seen (rule 89). The game can send and call through its Go object, which
// has default values. OnGenerate runs when it enters.
func (c *Client) receiveDeclare(alias uint32, id do.ID, class uint32) error {
	o := c.Objects[id]
	if o == nil {
		k, err := repository.ClassOf(c.ClusterSchema, class)
		if err != nil && c.ClusterSchema != nil {
			return nil // as in entered
		}
		if err != nil {
			return err
		}
		o = c.newObject(id, k)
		o.createTarget()
	}
	o.Declared = true
	o.updateTarget()
	c.setAlias(o, alias)
	return nil
}

// receiveLeave takes back the visibility, ownership or declaration of an object, which ends with the last of them. A
// declared object that was seen begins again, unseen.
func (c *Client) receiveLeave(alias uint32, reason wire.LeaveReason, mark func(*Object)) {
	if o := c.byAlias[alias]; o != nil {
		mark(o)
		o.touchMirror()
		c.leave(o, reason)
	}
}

// leave ends an object unless it is still seen or owned.
func (c *Client) leave(o *Object, reason wire.LeaveReason) {
	if o.Related() {
		return
	}
	if o.Declared && !o.generated {
		o.Deferred = false // OnGenerate has not run
		return
	}
	if o.generated {
		c.traffic.Left++
	}
	told, alias := o.Declared, o.alias
	delete(c.byAlias, alias)
	c.latest.rememberDeparted(o)
	o.end(lifeOf(reason))
	if told && c.failure == nil {
		_ = c.receiveDeclare(alias, o.ID, o.Class.Number()) // its class is known
	}
}

// lifeOf returns which handler runs at the end of a life in view.
func lifeOf(reason wire.LeaveReason) repository.Life {
	if reason == wire.LeaveDeleted {
		return repository.Delete
	}
	return repository.Disable
}

// disown ends the ownership. Values that only owners see are not known any more.
func (c *Client) disown(o *Object) {
	o.Owned = false
	o.Owner = do.Channel{}
	for _, f := range o.Class.Stored() {
		if !f.Keywords.ShownTo(fields.Owns) || f.Keywords.ShownTo(fields.Views) {
			continue
		}
		o.Pending = slices.DeleteFunc(o.Pending, func(p repository.Pending) bool { return p.Number == f.Number })
		if o.Values[f.Slot] != nil {
			o.store(f, nil)
		}
	}
	o.updateTarget()
}
