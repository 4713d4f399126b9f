package clientcore

import (
	"bytes"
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

// ClientConfig is what a Client is made with, besides Config.
type ClientConfig struct {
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

	// Maintenance asks the agent for wire.ReasonMaintenance. Without it, such a session ends with wire.ReasonKicked.
	Maintenance bool
	// Visit answers an invitation to another agent, and must not keep its ticket. nil: the client gets none.
	Visit func(*wire.ClientInvite)
}

// Client is the repository of a game's client: a session with an agent. It has the objects, interests and calls of the session,
// and exchanges frames by its link. It is driven by Receive and Tick, and TakeOutput returns what it wants to send, so it works in a
// simulation as well as behind a real connection.
type Client struct {
	repository.State
	GameSchema *do.Schema // of a game without Go types; nil: that of the Registry counts

	cc      ClientConfig
	link    *agentLink
	small   wire.SmallDecoder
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
	loginRun    *repository.Handler // of this session's Login, whose own requests do not wait
	failover

	firstLoginUntil int64 // when the first Login is no longer repeated; 0: no outage has failed it

	// What the session sees.
	byAlias map[uint32]*repository.Object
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
func NewClient(cfg repository.Config, cc ClientConfig) *Client {
	c := &Client{cc: cc, byAlias: make(map[uint32]*repository.Object)}
	c.handles, c.owned.c = handles{c: c, interests: make(map[uint16]*Handle)}, c
	c.begin()
	cfg.Cache = cmp.Or(cfg.Cache, repository.DefaultCache)
	c.Setup(cfg, c)
	if cfg.Registry != nil {
		binding.ExpectClients(cfg.Registry)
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
	s := c.gameSchema()
	if c.cluster != nil {
		s = c.cluster
	}
	sum := s.Fingerprint()
	reads := wire.ReadsAll | wire.ReadsPatches | wire.ReadsLatestBatch | wire.ReadsTiming | wire.ReadsRest
	if c.cc.Small {
		reads |= wire.ReadsSmall
	}
	if c.cc.Returns {
		reads |= wire.ReadsToken | wire.ReadsMoving | wire.ReadsTo | wire.ReadsHeirs
	}
	if c.cc.Draining != nil {
		reads |= wire.ReadsDraining
	}
	if c.cc.Returns && c.cc.Visit != nil {
		reads |= wire.ReadsInvite
	}
	if c.cc.Maintenance {
		reads |= wire.ReadsMaintenance
	}
	c.link.send(&wire.ClientHello{Version: c.cc.Version, Schema: sum[:], Meta: c.cc.Meta, Early: early, Enters: true, Reads: reads})
}

// Goodbye ends the session, after what the running handler has changed so far. The connection is to be closed after the
// next output was written.
func (c *Client) Goodbye() {
	if _, err := c.CurrentHandler(); err == nil && c.failure == nil {
		if err := c.SendTransaction("goodbye"); err != nil {
			c.Report(err)
		}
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
	c.fail(loop.ErrClosed)
}

// awaitsAgent reports whether a request or a latest value has no answer yet.
func (c *Client) awaitsAgent() bool {
	inFlight := func(o *repository.Object) bool { return len(o.LatestOut.Sent) > 0 }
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
func (c *Client) ref(o *repository.Object) wire.Ref {
	if o.UberDOG {
		return wire.UberDOGRef(o.ID.Number())
	}
	return wire.AliasRef(o.Alias)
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
func (c *Client) ReachUberDOG(id do.ID) (*repository.Object, error) {
	o, err := c.UberDOGRecord(id, c.Config.Side)
	if err != nil {
		return nil, err
	}
	c.byAlias[wire.UberDOGAlias(id)] = o // it can send events to this client (rule 171)
	return o, nil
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
func (c *Client) Delivery(do.Channel) loop.Delivery {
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
	if c.cc.Login == nil || c.beforeLogin.done || betweenSessions || c.inLogin() {
		c.link.send(f)
		return
	}
	c.beforeLogin.held = append(c.beforeLogin.held, f)
}

// inLogin reports whether the running handler is the game's Login.
func (c *Client) inLogin() bool {
	run, _ := c.CurrentHandler()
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

// Clock estimates a server's clock, and how wrong the estimate may be. Each exchange of four timestamps gives an interval
// for the difference of the clocks: NTP's formula gives the middle (RFC 5905, section 8), half of the round trip extends to
// either side. Intervals are intersected, so the shortest round trips decide, and they widen with time by Drift. If the
// intersection is empty, one of the clocks has jumped, and the newest sample counts (rule 166, with tighter numbers: a tenth
// of a millisecond on a local link, not a second).
type Clock struct {
	lo, hi int64 // bounds of the server's clock minus the local one, at time at
	at     int64 // local
	known  bool
	trip   int64 // of the newest sample
}

// Drift is how far two clocks may drift apart, in nanoseconds per second (50 ppm, the worst of a quartz).
const Drift = 50_000

// Sample adds an exchange: the request was sent at t1 and its answer received at t4 by our clock, received at t2 and
// answered at t3 by the server's. Impossible values are ignored.
func (c *Clock) Sample(t1, t2, t3, t4 int64) {
	if t4 < t1 || t3 < t2 || t4-t1 < t3-t2 {
		return
	}
	// Neither request nor answer can take less than no time: t2-t1 >= offset >= t3-t4.
	lo, hi := t3-t4, t2-t1
	if c.known {
		wide := c.widened(t4)
		a, b := max(lo, c.lo-wide), min(hi, c.hi+wide)
		if a <= b {
			lo, hi = a, b
		}
	}
	c.lo, c.hi, c.at, c.known = lo, hi, t4, true
	c.trip = t4 - t1 - (t3 - t2)
}

// widened returns by how much the bounds have grown at a local time.
func (c *Clock) widened(local int64) int64 {
	return max(0, local-c.at) / 1000 * Drift / 1_000_000
}

// Time returns the server's time at a local time, and the bound of its error, both in nanoseconds. Before the first sample
// known is false.
func (c *Clock) Time(local int64) (server, bound int64, known bool) {
	if !c.known {
		return local, 0, false
	}
	return local + c.lo + (c.hi-c.lo)/2, (c.hi-c.lo)/2 + c.widened(local) + 1, true
}

// RoundTrip returns the nanoseconds that the newest exchange took, without the time at the server. Before the first sample known is false.
func (c *Clock) RoundTrip() (ns int64, known bool) { return c.trip, c.known }

// owned lets handlers wait for objects that this client owns.
type owned struct {
	c       *Client
	waiting loop.Waitlist // handlers in AwaitOwned
}

// AwaitOwned waits until this client owns an object for whose Go object wanted returns true. Of several it returns the one with
// the lowest id. It is a save point.
func (ow *owned) AwaitOwned(ctx context.Context, what string, wanted func(target any) bool) (found any, err error) {
	err = ow.waiting.Until(&ow.c.Scheduler, ctx, "wait for "+what, func() bool {
		if found = ow.FindOwned(wanted); found == nil {
			ow.generate(wanted)
		}
		return found != nil
	})
	return found, err
}

// FindOwned returns the wanted own object with the lowest id, or nil.
func (ow *owned) FindOwned(wanted func(target any) bool) any {
	for _, o := range ow.c.EverOwned.Sorted() {
		if o.Owned && o.Generated && o.Instance != nil && !o.Deferred && wanted(o.Instance.Target()) {
			return o.Instance.Target()
		}
	}
	return nil
}

// generate generates deferred objects at once that a handler waits for.
func (ow *owned) generate(wanted func(target any) bool) {
	for _, o := range ow.c.EverOwned.Sorted() {
		if o.Owned && o.Deferred && wanted(o.Instance.Target()) {
			o.GenerateNow()
			ow.wake()
		}
	}
}

// wake wakes the handlers in AwaitOwned, after the fields of a new object were applied.
func (ow *owned) wake() {
	ow.c.Scheduler.Enqueue(loop.Runnable{Step: func() { ow.waiting.Wake(&ow.c.Scheduler) }})
}

// receiveCalled runs the handler of a call to an object's owner. Every call gets exactly one answer, after what the handler
// set.
func (c *Client) receiveCalled(f *wire.ClientCalled) {
	in := &repository.Incoming{Context: f.Call, Field: f.Field, Session: c.sessions}
	if f.Timeout > 0 {
		in.Deadline = c.Now() + int64(f.Timeout)*int64(time.Millisecond)
	}
	o := c.byAlias[f.Alias]
	if code, text := c.Answerable(o, f.Field, f.Args, in.Deadline); code != wire.CodeOK {
		c.AnswerCall(in, wire.CallReply{Context: f.Call, Code: code, Text: text})
		return
	}
	o.GenerateNow()
	o.Tell(repository.Called, o.Class.Field(f.Field), nil, f.Args)
	in.ID = o.ID
	if m := c.Config.Mirror; m != nil {
		m.Answer(o, in, f.Args)
		return
	}
	c.Spawn(&repository.Handler{
		Object: o, OwnerView: o.Answering(f.Field), Field: o.Class.Field(f.Field), Arg: bytes.Clone(f.Args),
		Call: in,
	})
}

// AnswerCall answers a call. After the end of the session the agent does that, and in a later one the number means another call.
func (c *Client) AnswerCall(in *repository.Incoming, r wire.CallReply) {
	if c.failure == nil && in.Session == c.sessions {
		if err := fits(len(r.Text) + len(r.Result)); err != nil {
			r.Code, r.Text, r.Result = wire.CodeHandler, err.Error(), nil
		}
		c.link.send(&wire.ClientAnswer{Call: in.Context, Code: r.Code, Text: r.Text, Result: r.Result})
	}
}

// The agent may send a patch in the place of a map or list. Its base is the last value of the field that came on the stream, whatever
// the client has written since.

// keepBases keeps the values of an entry that can be the bases of patches.
func keepBases(o *repository.Object, entry fields.Map) {
	for it := entry.Iter(); o.Class.Patchable() && it.Next(); {
		if f := o.Class.Field(it.Number()); f != nil && f.Patchable() {
			keepBase(o, f, it.Value())
		}
	}
}

func keepBase(o *repository.Object, f *do.Field, value []byte) {
	if len(value) < fields.MinPatchBase {
		delete(o.Bases, f.Number)
		return
	}
	if o.Bases == nil {
		o.Bases = make(map[fields.Number][]byte)
	}
	o.Bases[f.Number] = append(o.Bases[f.Number][:0], value...)
}

// wholeValue returns the value that an update has for a patchable field, which is the next base.
func wholeValue(o *repository.Object, f *do.Field, value []byte) (_ []byte, err error) {
	if f.Type.IsPatch(value) {
		if value, err = f.Type.Patch(o.Bases[f.Number], value); err != nil {
			return nil, fmt.Errorf("%s of %s: %w", f, o.ID, err)
		}
	}
	keepBase(o, f, value)
	return value, nil
}
