package clientcore

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// ClientConfig is what a Client is made with, besides Config.
type ClientConfig struct {
	Version   string // of the game, compared by the agent when it has one
	Meta      string // free text: platform, build
	Datagrams bool   // the connection carries datagrams
	Returns   bool   // there will be another connection if this one is lost
	// CaughtUp runs as a handler after the client did not read for so long that the agent stopped sending changes, and has now
	// sent the present view. nil: missed events are reported.
	CaughtUp func(ctx context.Context, missed uint64) error
	// Draining is a handler for when the agent tells that its server will end, and where the player can go on. nil: it is not told.
	Draining func(ctx context.Context, until time.Time, to string) error
	// Connected is a handler for when the connection is lost, and when the session goes on with another one, or anew.
	Connected func(ctx context.Context, connected bool) error
	// Login is a handler for the beginning of each session. With it, a session that is lost is followed by another one.
	Login func(ctx context.Context) error
}

// Client is the repository of a game's client: a session with an agent. It has the objects, interests and calls of the session,
// and exchanges frames by its link. It is driven by Receive and Tick, and TakeOutput returns what it wants to send, so it works in a
// simulation as well as behind a real connection.
type Client struct {
	repository.State
	cc      ClientConfig
	link    *agentLink
	latest  latestSender
	traffic Traffic

	// The session.
	cluster *do.Schema // as the agent told it, if it differs from the game's
	session
	sessions  int    // how many there were before
	refusals  int    // how often it was not let in since the last of them
	moveTo    string // the address at which the next one can begin; empty: the server named none
	returnTo  string // the address to which this one has moved; empty: it has not
	connected bool
	lastWords bool // see LastWords

	beforeLogin beforeLogin
	loginRun    *repository.Activity // of this session's Login, whose own requests do not wait
	failover

	// What the session sees.
	byAlias map[uint32]*repository.Object
	handles
	owned
}

// EjectError is the end of a session by the agent.
type EjectError struct {
	Reason wire.Reason
	Text   string
	To     string // where the player can go on, if the server ends and has said so
}

// Error is the reason's number and text.
func (e *EjectError) Error() string {
	if e.Text == "" {
		return fmt.Sprintf("ejected: %d %s", uint16(e.Reason), e.Reason)
	}
	return fmt.Sprintf("ejected: %d %s: %s", uint16(e.Reason), e.Reason, e.Text)
}

// NewClient makes a Client. Start sends its first message.
func NewClient(cfg repository.Config, cc ClientConfig) *Client {
	c := &Client{cc: cc, byAlias: make(map[uint32]*repository.Object)}
	c.handles, c.owned.c = handles{c: c, interests: make(map[uint16]*Handle)}, c
	c.begin()
	cfg.Cache = cmp.Or(cfg.Cache, repository.DefaultCache)
	c.Setup(cfg, c)
	if cfg.Registry != nil {
		cfg.Registry.Clients()
	}
	return c
}

// begin makes what each session has anew.
func (c *Client) begin() {
	c.beforeLogin, c.loginRun, c.unanswered = beforeLogin{}, nil, nil
	c.latest = latestSender{c: c, departed: make(map[do.ID]*repository.Object), formerAliases: make(map[uint32]*repository.Object)}
	c.link = &agentLink{timers: &c.Timers, take: c.takeFrame, answers: c.tellConnected, datagrams: c.cc.Datagrams, traffic: &c.traffic}
}

// Start says hello.
func (c *Client) Start(now int64) {
	c.Advance(now)
	c.hello(false)
}

func (c *Client) hello(early bool) {
	s := c.Config.Registry.Schema()
	if c.cluster != nil {
		s = c.cluster
	}
	sum := s.Fingerprint()
	reads := wire.ReadsAll | wire.ReadsPatches | wire.ReadsLatestBatch
	if c.cc.Returns {
		reads |= wire.ReadsToken | wire.ReadsMoving | wire.ReadsTo | wire.ReadsHeirs
	}
	if c.cc.Draining != nil {
		reads |= wire.ReadsDraining
	}
	c.link.send(&wire.ClientHello{Version: c.cc.Version, Schema: sum[:], Meta: c.cc.Meta, Early: early, Enters: true, Reads: reads})
}

// Goodbye ends the session. The connection is to be closed after the next output was written.
func (c *Client) Goodbye() {
	if c.failure == nil {
		c.link.send(&wire.ClientDisconnect{})
		for _, o := range c.Objects {
			c.lastWords = c.lastWords || o.SetsOnStream > 0 && !c.link.away() && !c.link.doubtful
		}
	}
	c.fail(repository.ErrClosed)
}

// LastWords reports whether sets or events were on their way at Goodbye. They may be lost if the client closes the connection before
// the agent does.
func (c *Client) LastWords() bool { return c.lastWords }

// fail ends the session: all open requests fail, and all objects leave the view.
func (c *Client) fail(err error) {
	if c.failure != nil {
		return
	}
	c.failure = err
	c.loseSession(err)
	c.Scheduler.Drain()
	c.changed()
}

// TakeOutput returns what there is to send; the bytes are the caller's.
func (c *Client) TakeOutput() repository.Output { return c.link.takeOutput() }

// SilentSince is when the agent was last heard, if it does not answer; 0: it does.
func (c *Client) SilentSince() int64 {
	if !c.link.silent || c.failure != nil {
		return 0
	}
	return c.link.heard
}

// Clock is what is known of the server's time (rule 166).
func (c *Client) Clock() Clock { return c.link.clock }

// Traffic counts what was sent and received so far.
func (c *Client) Traffic() Traffic { return c.traffic }

// maxContent is how many bytes of values a frame may have. The rest is for its other parts.
const maxContent = wire.MaxClientFrame - 64

// fits returns an error for more bytes than a frame may have, for which the agent would end the session.
func fits(n int) error {
	if n > maxContent {
		return fmt.Errorf("%w: %d bytes, at most %d", repository.ErrTooLarge, n, maxContent)
	}
	return nil
}

// Tick advances the clock and runs what is due.
func (c *Client) Tick(now int64) {
	c.Advance(now)
	c.RunDue()
}

// ref returns the reference by which the agent knows an object.
func (c *Client) ref(o *repository.Object) wire.Ref {
	if o.UberDOG {
		return wire.UberDOGRef(o.ID.Number())
	}
	return wire.AliasRef(o.Alias)
}

// UberDOG returns the Go object of an UberDOG, of the class that the schema binds to the id.
func (c *Client) UberDOG(id do.ID) (any, error) {
	o, err := c.UberDOGRecord(id, c.Config.Side)
	if err != nil {
		return nil, err
	}
	c.byAlias[wire.UberDOGAlias(id)] = o // it can send events to this client (rule 171)
	return o.Instance.Target(), nil
}

// Allow notes that the client may set fields of an object beyond their keywords (rule 90). The agent checks that.
func (c *Client) Allow(x *do.Object, names ...string) error {
	o, err := c.Record(x, "allow")
	if err != nil {
		return err
	}
	for _, n := range names {
		f := o.Class.FieldByName(n)
		if f == nil {
			return fmt.Errorf("repository: allow %s of %s: %w", n, o.ID, do.ErrNoField)
		}
		o.Grants = append(o.Grants, f.Number)
	}
	return nil
}

// What follows makes a Client the port of its State.

func (c *Client) Bundles() bool { return false }

func (c *Client) MaySet(o *repository.Object, f *do.Field) bool {
	if f.OwnerAnswers() {
		return false // AIs call it
	}
	return f.Keywords.SettableBy(o.Relation()) || slices.Contains(o.Grants, f.Number)
}

func (c *Client) SendWrite(w *repository.Write) {
	if c.failure != nil {
		c.Writes.Refuse(w, repository.Refusal{Err: c.failure})
		return
	}
	if err := fits(w.Size()); err != nil {
		c.Writes.Refuse(w, repository.Refusal{Err: err})
		return
	}
	if onlyLatest(w) {
		c.latest.send(w)
		return
	}
	var m fields.Map
	var to *do.Location
	o := w.Ops[0].Object
	for i := range w.Ops {
		switch p := &w.Ops[i]; p.Kind {
		case repository.OpMove:
			to = &p.To
		default:
			m = p.Fields
		}
	}
	c.latest.useStream(o)
	o.SetsOnStream++
	w.Release = func() { o.SetsOnStream-- }
	if to != nil {
		c.link.send(&wire.ClientMove{Context: w.Context, Ref: c.ref(o), Location: *to, Fields: m})
		return
	}
	c.sendAbout(o, &wire.ClientSet{Context: w.Context, Ref: c.ref(o), Fields: m})
}

func (c *Client) SendCall(context uint32, o *repository.Object, f *do.Field, arg []byte, deadline int64) error {
	if c.failure != nil {
		return c.failure
	}
	if o.Gone {
		return fmt.Errorf("repository: call %s of %s: %w", f, o.ID, repository.ErrNoObject)
	}
	if !c.MaySet(o, f) {
		return fmt.Errorf("repository: call %s of %s: %w", f, o.ID, repository.ErrDenied)
	}
	if err := fits(len(arg)); err != nil {
		return fmt.Errorf("repository: call %s of %s: %w", f, o.ID, err)
	}
	left := max(1, (deadline-c.Now())/int64(time.Millisecond))
	c.sendAbout(o, &wire.ClientCall{Call: context, Ref: c.ref(o), Field: f.Number, Timeout: uint32(min(left, 1<<31)), Args: arg})
	return nil
}

// Delivery implements port. Between two sessions, Connected drops what was to be sent.
func (c *Client) Delivery(do.Channel) repository.Delivery {
	switch {
	case c.failure != nil, c.link.away() && c.link.token == nil:
		return repository.NotSent
	case c.link.away():
		return repository.Queued
	}
	return repository.Sent
}
