package clientcore

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// Config configures a Client.
type Config struct {
	// Registry has the game's classes and behaviours. Objects of unknown classes are kept as values, without a Go
	// object.
	Registry *do.Registry
	// Mirror is set in a client without Go types.
	Mirror Mirror
	// Report receives errors that nobody waits for: of handlers, refused sets, and malformed values. It may be nil.
	Report func(err error)
	// Heard, if set, receives events of objects before their handlers run.
	Heard func(h repository.Heard)
	// Sent, if set, is repository.Host.Sent.
	Sent func(by loop.Handler, f *do.Field, value []byte)
	// Timeout limits calls and requests whose context has no deadline. 0: 10 s.
	Timeout time.Duration
	// Cache is how many Cacheable Go objects are kept when they leave the view. 0: DefaultCache; below 0: none.
	Cache int
	// GenerateEvery is the least time between two Deferrable objects' OnGenerate. 0: no limit.
	GenerateEvery time.Duration
	// Dev checks that objects are used on the loop only.
	Dev bool
	// Now is the loop's clock. With it, deadlines of contexts from elsewhere are converted. nil: they are used as they
	// are.
	Now func() int64
	// OnMachine is that of loop.Config.
	OnMachine func(deadline int64) time.Time

	Version   string // of the game, compared by the agent when it has one
	Meta      string // free text: platform, build
	Datagrams bool   // the connection carries datagrams
	Returns   bool   // there will be another connection if this one is lost
	Small     bool   // the client asks for small values
	// CaughtUp runs as a handler after the client did not read for so long that the agent stopped sending changes, and has now
	// sent the present view. nil: missed events are reported.
	CaughtUp func(ctx context.Context, missed uint64) error
	// Draining is a handler for when the agent tells that its server will end, and where the player can go on. nil: it is not told.
	Draining func(ctx context.Context, until time.Time, to string) error
	// Connected is a handler for when the connection is lost, and when the session goes on with another one, or anew.
	Connected func(ctx context.Context, connected bool) error
	// Login is a handler for the beginning of each session. With it, a session that is lost is followed by another one.
	Login func(ctx context.Context) error

	// OneSession says that no connection can follow the first, so that the end of the session is final even with a
	// Login.
	OneSession bool

	// Maintenance asks the agent for wire.ReasonMaintenance. Without it, such a session ends with wire.ReasonKicked.
	Maintenance bool
	// Visit answers an invitation to another agent, and must not keep its ticket. nil: the client gets none.
	Visit func(*wire.ClientInvite)
}

// Client is the repository of a game's client: a session with an agent. It has the objects, interests and calls of the session,
// and exchanges frames by its link. It is driven by Receive and Tick, and TakeOutput returns what it wants to send, so it works in a
// simulation as well as behind a real connection.
type Client struct {
	loop.Timers
	Scheduler     loop.Scheduler
	Config        Config
	ClusterSchema *do.Schema // nil before the welcome
	GameSchema    *do.Schema // of a game without Go types; nil: that of the Registry counts

	link    *agentLink
	small   wire.SmallDecoder
	latest  latestSender
	traffic Traffic

	// Objects.
	Objects   map[do.ID]*Object
	everOwned objectSet
	types     types
	cache     targetCache
	deferred  deferredObjects
	arrivals  repository.Arrivals

	// Handlers, and what they have sent.
	spare     []*handler // to be used again
	untracked untracked
	builder   fields.MapBuilder
	Requests  repository.Requests
	lastWrite uint64 // the number of the last write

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
	loginRun    *handler // of this session's Login, whose own requests do not wait
	failover

	firstLoginUntil int64 // when the first Login is no longer repeated; 0: no outage has failed it

	// What the session sees.
	byAlias map[uint32]*Object
	handles
	owned

	knowsIntervals bool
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
func NewClient(cfg Config) *Client {
	if cfg.Timeout <= 0 {
		cfg.Timeout = repository.DefaultTimeout
	}
	if cfg.Registry != nil {
		binding.ExpectClients(cfg.Registry)
	}

	c := &Client{
		Config: cfg, Objects: make(map[do.ID]*Object), byAlias: make(map[uint32]*Object), everOwned: make(objectSet),
		types: newTypes(cfg.Registry), cache: targetCache{size: cmp.Or(cfg.Cache, DefaultCache)},
		arrivals: make(repository.Arrivals), Requests: repository.Requests{Open: make(map[uint32]any)},
	}
	c.Scheduler.Init(&c.Timers, loop.Config{Timeout: cfg.Timeout, Dev: cfg.Dev, Now: cfg.Now, OnMachine: cfg.OnMachine})
	c.handles = handles{c: c, interests: make(map[uint16]*Handle)}
	c.owned.c = c
	c.untracked.c = c
	c.begin()
	return c
}

// Report passes on an error that nobody waits for. It ignores nil.
func (c *Client) Report(err error) {
	if err != nil && c.Config.Report != nil {
		c.Config.Report(err)
	}
}

// Schema returns the cluster's schema, nil before it is known.
func (c *Client) Schema() *do.Schema { return c.ClusterSchema }

// Next returns when Tick has to be called at the latest, unix nanoseconds, or 0.
func (c *Client) Next() int64 { return c.Scheduler.Next() }

// Quiet reports whether no write is open, and no handler waits.
func (c *Client) Quiet() bool {
	return len(repository.RequestsOf[*write](&c.Requests)) == 0 &&
		!c.Scheduler.Waits(func(loop.Handler) bool { return true })
}

// Close ends all waits with ErrClosed, and their handlers with that. Handlers that have not begun do not run, except
// for those of an object's life, so that each OnGenerate has its OnDisable or OnDelete.
func (c *Client) Close() {
	for _, r := range c.Scheduler.Close() {
		switch h, _ := r.Start.Handler().(*handler); {
		case h == nil:
		case h.ofLife:
			h.runAfterClose()
		case h.after != nil:
			h.after(loop.ErrClosed)
		}
	}
	c.Timers = loop.Timers{}

	for _, w := range repository.RequestsOf[*write](&c.Requests) {
		if done := w.done; done != nil {
			w.done = nil
			done(repository.ClosedError(w.delivery))
		}
	}
}

// begin makes what each session has anew.
func (c *Client) begin() {
	c.beforeLogin, c.loginRun, c.unanswered = beforeLogin{}, nil, nil
	c.latest = latestSender{c: c, departed: make(map[do.ID]*Object), formerAliases: make(map[uint32]*Object)}
	c.link = &agentLink{
		timers: &c.Timers, take: c.takeFrame, answers: c.tellConnected, datagrams: c.Config.Datagrams,
		traffic: &c.traffic,
	}
}

// Start says hello.
func (c *Client) Start(now int64) {
	c.Advance(now)
	c.hello(false)
}

func (c *Client) hello(early bool) {
	s := c.gameSchema()
	if c.cluster != nil {
		s = c.cluster
	}
	sum := s.Fingerprint()
	reads := wire.ReadsAll | wire.ReadsPatches | wire.ReadsLatestBatch | wire.ReadsTiming | wire.ReadsRest
	if c.Config.Small {
		reads |= wire.ReadsSmall
	}
	if c.Config.Returns {
		reads |= wire.ReadsToken | wire.ReadsMoving | wire.ReadsTo | wire.ReadsHeirs
	}
	if c.Config.Draining != nil {
		reads |= wire.ReadsDraining
	}
	if c.Config.Returns && c.Config.Visit != nil {
		reads |= wire.ReadsInvite
	}
	if c.Config.Maintenance {
		reads |= wire.ReadsMaintenance
	}
	c.link.send(&wire.ClientHello{
		Version: c.Config.Version, Schema: sum[:], Meta: c.Config.Meta, Early: early, Enters: true, Reads: reads,
	})
}

// Goodbye ends the session, after what the running handler has changed so far. The connection is to be closed after the
// next output was written.
func (c *Client) Goodbye() {
	if h, err := c.Scheduler.Handler(); err == nil && c.failure == nil {
		c.Report(h.SavePoint())
	}

	if c.failure == nil {
		for _, o := range c.latest.unacknowledged {
			if !o.Gone {
				c.latest.useStream(o) // nothing could repeat a lost datagram later
			}
		}
		c.link.send(&wire.ClientDisconnect{})
		c.lastWords = c.awaitsAgent() && !c.link.away() && !c.link.doubtful
	}
	if c.lastWords && len(c.beforeLogin.held) == 0 {
		c.leaveWritesToServer()
	}
	c.fail(loop.ErrClosed)
}

// awaitsAgent reports whether a request or a latest value has no answer yet.
func (c *Client) awaitsAgent() bool {
	inFlight := func(o *Object) bool { return len(o.latestOut.Sent) > 0 }
	return len(c.Requests.Open) > 0 || slices.ContainsFunc(c.latest.unacknowledged, inFlight)
}

// LastWords reports whether requests were on their way at Goodbye. They may be lost if the client closes the connection
// before the agent does.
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
	c.Scheduler.RunDue()
}

// ref returns the reference by which the agent knows an object.
func (c *Client) ref(o *Object) wire.Ref {
	if o.UberDOG {
		return wire.UberDOGRef(o.ID.Number())
	}
	return wire.AliasRef(o.alias)
}

// UberDOG returns the Go object of an UberDOG, of the class that the schema binds to the id.
func (c *Client) UberDOG(id do.ID) (any, error) {
	o, err := c.ReachUberDOG(id)
	if err != nil {
		return nil, err
	}
	return o.Instance.Target(), nil
}

// ReachUberDOG returns the record of an UberDOG.
func (c *Client) ReachUberDOG(id do.ID) (*Object, error) {
	o := c.Objects[id]
	if o == nil || !o.UberDOG {
		class, err := repository.UberDOGClass(c.ClusterSchema, id)
		if err != nil {
			return nil, err
		}

		o = &Object{c: c, Record: repository.NewRecord(id, class)}
		o.UberDOG = true
		o.createTarget()
		if o.Instance == nil && c.Config.Mirror == nil {
			return nil, o.ErrNoGoType()
		}
		c.Objects[id] = o
	}

	c.byAlias[wire.UberDOGAlias(id)] = o // it can send events to this client (rule 171)
	return o, nil
}

// Allow is that of the record, for fields by their names.
func (c *Client) Allow(x *do.Object, names ...string) error {
	o, err := c.recordOf(x, "allow")
	if err != nil {
		return err
	}
	for _, n := range names {
		f := o.Class.FieldByName(n)
		if f == nil {
			return fmt.Errorf("repository: allow %s of %s: %w", n, o.ID, do.ErrNoField)
		}
		o.Allow(f.Number)
	}
	return nil
}

// delivery says how far a request gets if it is sent now. Between two sessions, Connected drops what was to be sent.
func (c *Client) delivery() loop.Delivery {
	switch {
	case c.failure != nil, c.link.away() && c.link.token == nil:
		return loop.NotSent
	case c.link.away():
		return loop.Queued
	}
	return loop.Sent
}

// session is what a client knows of its session with an agent.
type session struct {
	id      do.ID
	account do.ID
	state   wire.SessionState
	ready   bool
	failure error
	onState []func()
}

// Ready reports whether the agent has welcomed this client.
func (s *session) Ready() bool { return s.ready }

// Err returns why the session ended, an *EjectError if the agent ended it, or nil.
func (s *session) Err() error { return s.failure }

// Session returns the id that the agent gave the session.
func (s *session) Session() do.ID { return s.id }

// Account returns the account of the session, zero before login.
func (s *session) Account() do.ID { return s.account }

// SessionState returns the state of the session.
func (s *session) SessionState() wire.SessionState { return s.state }

// OnChange calls fn once, after the next change of readiness, session state or failure.
func (s *session) OnChange(fn func()) { s.onState = append(s.onState, fn) }

// changed calls the functions that wait for a change of the session.
func (s *session) changed() {
	hooks := s.onState
	s.onState = nil
	for _, f := range hooks {
		f()
	}
}

// beforeLogin keeps a game's requests from overtaking the Login of a session: the agent would eject the client for them (rule 86).
type beforeLogin struct {
	done bool         // the session is established, or Login has succeeded
	held []wire.Frame // in order
}

// sendAfterLogin sends a frame that needs a login, or holds it until Login has got that far.
func (c *Client) sendAfterLogin(f wire.Frame) {
	betweenSessions := c.link.away() && c.link.token == nil // Connected fails what is sent then
	if c.Config.Login == nil || c.beforeLogin.done || betweenSessions || c.inLogin() {
		c.link.send(f)
		return
	}
	c.beforeLogin.held = append(c.beforeLogin.held, f)
}

// inLogin reports whether the running handler is the game's Login.
func (c *Client) inLogin() bool {
	h := c.running()
	return h != nil && h == c.loginRun
}

// sendAbout sends a frame about an object. Of the UberDOGs, only anonymous ones can be reached before the login.
func (c *Client) sendAbout(o *Object, f wire.Frame) {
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
