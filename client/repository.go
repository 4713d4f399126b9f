package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/clientcore"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/sys/sleep"
	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/wire"
)

// Errors, besides those that the cluster answers with (wire.Error, to be compared by wire.Code).
var (
	ErrClosed     = loop.ErrClosed
	ErrNoObject   = repository.ErrNoObject
	ErrNoHandler  = loop.ErrNoHandler
	ErrDenied     = repository.ErrDenied
	ErrOffLoop    = loop.ErrOffLoop
	ErrOnLoop     = loop.ErrOnLoop
	ErrUnanswered = loop.ErrUnanswered
	ErrTooLarge   = repository.ErrTooLarge
	// ErrConfig is wrapped by errors about a Config.
	ErrConfig = errors.New("wrong configuration")
)

// EjectError is the end of a session by the agent, with a numbered reason.
//
//	Reason wire.Reason // Reason.Info says whose fault it was, and whether to connect again
//	Text   string
//	To     string      // where the player can go on, if the server ends and has said so
//
// After wire.ReasonMaintenance, its method Until returns the expected end, or the zero time if that has passed.
type EjectError = clientcore.EjectError

// Interest makes the objects in some zones visible.
//
//	Wait(ctx context.Context) error                 // until the newest operation is complete; returns its error
//	Done() (bool, error)                            // whether it is complete, without waiting
//	Alter(parent do.ID, zones ...do.Zone) error     // changes parent and zones
//	Remove() error                                  // closes the interest
type Interest = repository.Interest

// Timer is returned by After and Every. Its method For ties it to an object: it then stops when the object leaves, and its runs are
// handlers of the object.
//
//	repo.Every(time.Second, torch.flicker).For(&torch.Object)
type Timer = clientcore.Timer

// Dialer is for processes with many sessions, such as bots. Sessions with the same Dialer in their Config share UDP sockets
// and the work of reading them. The zero value is ready. Its Dial(ctx, "host:port", DialConfig{}) returns a [Conn] over QUIC.
type Dialer = transport.Dialer

// DialConfig configures Dialer.Dial. TLS and NoDatagrams are as in [Config]. Leave IdleTimeout, Protocol and Tickets zero.
type DialConfig = transport.DialConfig

// Conn is a connection for [Open]. Get one from a [Dialer], and embed it to watch or delay its traffic. Read, Write, LocalAddr and RemoteAddr
// are those of a net.Conn.
//
//	TryWrite(p []byte) bool                              // writes all of p without blocking, or nothing
//	Datagrams() bool                                     // whether both ends can send them
//	SendDatagram(p []byte) error                         // may lose p, and does not keep it
//	ReceiveDatagram(ctx context.Context) ([]byte, error) // waits for the next one
//	Close(reason wire.Reason, text string) error         // 0 is a goodbye; only the first call counts
type Conn = transport.Conn

// Config configures a client. Only Registry is needed.
type Config struct {
	Registry *do.Registry // the game's classes, UberDOGs and behaviours
	TLS      *tls.Config  // nil: the system's roots
	Version  string       // of the game, compared by the agent when it has one
	Meta     string       // free text for the agent's log, such as platform and build
	Dialer   *Dialer      // nil: Dial opens a socket

	Log         *slog.Logger  // nil: errors of handlers and refused sets go to slog's default
	Timeout     time.Duration // of calls without deadline; 0: 10 s
	NoDatagrams bool          // use the stream for latest values and the clock, too
	Carrier     Carrier       // "": QUIC, and WebSocket where UDP does not get through
	Dev         bool          // check that objects are used on the loop only, and that no handler blocks it for seconds

	Cache         int           // number of Cacheable objects that are kept after they left the view; 0: 10, below 0: none
	GenerateEvery time.Duration // least time between two Deferrable objects' OnGenerate; 0: no limit

	// CaughtUp runs as a handler after the game did not Poll for so long that the agent stopped sending changes, and has now sent
	// the present view. Missed events are not sent. nil: their number is logged. It also runs when another daemon has adopted the session;
	// missed is 0 then, because nobody has counted.
	CaughtUp func(ctx context.Context, missed uint64) error

	// Draining, if set, runs as a handler when the server is about to shut down, so that the game can warn the player. The server waits
	// for players whose games have a Draining, until they have left (Goodbye), and for the others only if its operator says so. Whoever
	// is there at until, a time of Now, is ejected with reason 155. Then one can go on at to, an address that the operator has set, or if
	// it is empty, at the same one, as soon as a server is there again. A client with a Login does so by itself. With a zero until, the
	// server goes on after all.
	Draining func(ctx context.Context, until time.Time, to string) error
	// Connected, if set, runs as a handler when the connection is lost (false), and when the session goes on (true). A session
	// outlives its connection by 30 s, or what the agent allows: the client dials again, and has the same objects, interests and
	// calls. A game may show "reconnecting"; it need not do anything.
	Connected func(ctx context.Context, connected bool) error
	// Login, if set, runs as a handler at the beginning of each session: the first one, and one that takes the place of a session
	// that has ended, because the server was restarted, say, or sends its players to another one. It logs the player in, opens the
	// interests with which the game begins, and waits for them. Then the other interests of the session before are opened again.
	// One that is no longer allowed is closed, and its Done reports CodeDenied. If the parent of an interest that Login has opened is deleted, as when
	// its shard is lost, the client asks for that interest again for a minute. Other interests close with their parent.
	// Without it the end of a session is the end of Run. Functions given to Do do not wait for it, but their requests that need a login
	// do. It is tried again if the cluster is not ready, or if it fails with a *net.OpError or *url.Error: in the first
	// session for 10 s, and in later ones without a limit. Any other error, such as a wrong password, ends Run at once.
	Login func(ctx context.Context, r *Repository) error
}

// Repository has the objects that a client sees or owns. Unless they say otherwise, its methods are called on its loop.
// Methods with a context wait, and are called in handlers.
type Repository struct {
	// Set by Open, then read-only.
	core *clientcore.Client
	loop *loop.Loop
	host repository.Host // of a test's world; nil: none
	log  *slog.Logger

	// The connection. Owned by the loop.
	line    repository.Line
	lines   int                // how many there were
	carrier Carrier            // of this one
	dial    dialFunc           // makes another one; nil: there is no other
	at      string             // the address of this one, as dial takes it
	dialed  []string           // the addresses that the game has dialed
	dialing context.CancelFunc // ends the search for another one; nil: there is none
	work    sync.WaitGroup     // goroutines that search, or close an old one

	visiting context.CancelFunc // ends the last visit; may be nil. Owned by the loop

	timeline *Timeline // nil until the game asks for it. Owned by the loop

	addresses atomic.Pointer[[]string] // where to search, set by the loop

	clock  atomic.Pointer[clientcore.Clock] // a copy for other goroutines
	silent atomic.Int64                     // the same of core.SilentSince

	closing atomic.Bool
}

// Dial connects to an agent (host:port) and waits up to 30 s for its welcome. Nothing runs until Run or Poll is called. With several addresses,
// which are separated by commas, it takes any of them that answers, now and for each later session. It then makes up to eight attempts, which
// wait for the welcome for 3 s, 6 s and so on, up to 30 s. If the server is about to end, and names another one, Dial connects there. If the
// agent is busy, has no schema yet, or is about to be restarted, Dial tries again for some seconds, as long as ctx lasts. Its errors are an
// *EjectError with the agent's reason, a wire.Error with CodeSchema and the first difference if the classes do not fit, or an error of the network.
//
// An address can also be the URL of a reverse proxy, such as https://example.com/game/, which is dialed by WebSocket. WebSockets go through
// the proxy that HTTPS_PROXY names (HTTP_PROXY for an http URL), unless NO_PROXY excludes the host. QUIC uses no proxy.
func Dial(ctx context.Context, addr string, cfg Config) (*Repository, error) {
	for try, ends := 0, false; ; try++ {
		r, err := dial(ctx, addr, cfg, welcomeTime<<try)
		eject, ejected := errors.AsType[*EjectError](err)
		ends = ends || ejected && eject.Reason == wire.ReasonShutdown // then nobody answers until the next server is there
		if err == nil || !ends && !passing(err, strings.Contains(addr, ",")) || try > againTries {
			return r, err
		}
		wait := againWait << try
		if h := repository.HostOf(ctx); h != nil {
			end := h.Now() + int64(wait)
			h.Wait(ctx, func() bool { return h.Now() >= end })
			continue
		}
		if !sleep.For(ctx, wait/2+rand.N(wait)) {
			return nil, err
		}
	}
}

// An agent is tried again after about againWait at first, and twice as long each time.
const (
	againWait  = 50 * time.Millisecond
	againTries = 6
)

// passing reports whether another attempt is likely to succeed soon: a busy agent refuses some connections, and one that has
// just started waits for the schema. If there are others, one that is full, silent or gone does not matter.
func passing(err error, others bool) bool {
	if eject, ok := errors.AsType[*EjectError](err); ok {
		return eject.Reason == wire.ReasonNotReady || others && eject.Reason == wire.ReasonFull
	}
	return errors.Is(err, transport.ErrRefused) ||
		(others && (errors.Is(err, context.DeadlineExceeded) || errors.Is(err, CodeLinkLost)))
}

// dial makes one attempt. If there are several addresses, the agent that it reaches has only so long for its welcome.
func dial(ctx context.Context, addr string, cfg Config, patience time.Duration) (*Repository, error) {
	if h := repository.HostOf(ctx); h != nil {
		cfg.Log, cfg.Dev = h.Log(cfg.Log), true
		return open(ctx, nil, nil, h, cfg)
	}
	ctx, cancel := context.WithTimeout(ctx, welcomeMost)
	defer cancel()
	var tickets sync.Map // *transport.Tickets by address
	all := strings.Split(addr, ",")
	for i := range all {
		all[i] = strings.TrimSpace(all[i])
		if err := cfg.Carrier.reaches(all[i]); err != nil {
			return nil, err
		}
	}
	by, err := cfg.Carrier.dial(cmp.Or(cfg.Dialer, new(Dialer)))
	if err != nil {
		return nil, err
	}
	untyped := clientcore.UntypedOf(ctx)
	again := func(ctx context.Context, addr string) (transport.Conn, error) {
		kept, _ := tickets.LoadOrStore(addr, transport.NewTickets())
		to, trust := beside(all, addr), cfg.TLS
		if untyped != nil {
			to, trust = untyped.Secure(to)
		}
		return by(ctx, to, transport.DialConfig{
			TLS: trust, NoDatagrams: cfg.NoDatagrams, Tickets: kept.(*transport.Tickets),
		})
	}
	conn, at, err := dialAny(ctx, again, all)
	if err != nil {
		return nil, fmt.Errorf("client: dial %s: %w", addr, err)
	}
	if len(all) > 1 {
		ctx, cancel = context.WithTimeout(ctx, patience)
		defer cancel()
	}
	r, err := open(ctx, conn, again, nil, cfg)
	for range followMost {
		eject, ok := errors.AsType[*EjectError](err)
		if !ok || eject.To == "" {
			break
		}
		at = eject.To
		if conn, err = again(ctx, at); err != nil {
			return nil, fmt.Errorf("client: dial %s, where %s sends its players: %w: %w", at, addr, err, eject)
		}
		r, err = open(ctx, conn, again, nil, cfg)
	}
	if err == nil {
		r.at, r.dialed = at, all
	}
	return r, err
}

// followMost is how many servers that are about to end Dial lets send it on. In an update they end one after the other.
const followMost = 3

// Open is Dial over an existing connection. The repository owns the connection, and closes it on failure. The session ends with
// it.
func Open(ctx context.Context, conn Conn, cfg Config) (*Repository, error) {
	return open(ctx, conn, nil, nil, cfg)
}

// open connects over a connection, which dial can replace, or in the world of a host.
func open(
	ctx context.Context, conn transport.Conn, dial dialFunc, host repository.Host, cfg Config,
) (*Repository, error) {
	if cfg.Registry == nil {
		if conn != nil {
			_ = conn.Close(0, "")
		}
		return nil, fmt.Errorf("client: open: %w: Registry is missing", ErrConfig)
	}
	cfg.Log = cmp.Or(cfg.Log, slog.Default())
	r := &Repository{host: host, log: cfg.Log, dial: dial}
	core := clientcore.Config{
		Registry: cfg.Registry, Timeout: cfg.Timeout, Dev: cfg.Dev, Cache: cfg.Cache, GenerateEvery: cfg.GenerateEvery,
		Report: func(err error) {
			r.log.Warn("client", append(repository.LogAttrs(err), "session", r.core.Session())...)
		},
		Now: func() int64 { return r.loop.Now() },

		Version: cfg.Version, Meta: cfg.Meta, Datagrams: !cfg.NoDatagrams && (conn == nil || conn.Datagrams()),
		CaughtUp: cfg.CaughtUp, Draining: cfg.Draining, Connected: cfg.Connected, Login: r.login(cfg.Login),
		Returns:     dial != nil,
		OneSession:  dial == nil && host == nil,
		Small:       host == nil, // in otpdtest, a seeded link must lose the values that it always has
		Maintenance: true,
		Visit:       r.visit,
	}
	shell := loop.Shell{Flush: r.flush, Ended: r.ended, Host: host}
	if host != nil {
		core.Heard, shell.Now = host.Heard, host.Now
		core.OnMachine, core.Sent = host.OnMachine, host.Sent
	} else {
		shell.Dev, shell.Warn = cfg.Dev, func(text string) { r.log.Warn("client: " + text) }
	}
	r.core = clientcore.NewClient(core)
	r.loop = loop.New(r.core, &r.core.Scheduler, shell)
	if untyped := clientcore.UntypedOf(ctx); untyped != nil {
		untyped.Attach(r.core, r.loop)
	}
	if host != nil {
		r.line = host.Connect(r.loop, r.Close, func(b []byte, datagram bool) { r.receive(b, datagram, r.loop.Now()) }, func(err error) { r.lost(err, 0) })
	} else {
		r.connect(conn)
		r.core.Scheduler.Paused = true // Login must start on the thread that will poll
	}
	r.core.Start(r.loop.Now())
	r.loop.Until(ctx, func() bool { return r.core.Ready() || r.core.Err() != nil })
	err := r.core.Err()
	if err == nil && !r.core.Ready() {
		err = ctx.Err()
	}
	if err != nil {
		r.Close()
		return nil, fmt.Errorf("client: open: %w", err)
	}

	r.core.Scheduler.Release()
	return r, nil
}

// flush sends the core's output, and publishes the clock for other goroutines.
func (r *Repository) flush() {
	r.line.Send(r.core.TakeOutput())
	r.stayConnected()
	r.silent.Store(r.core.SilentSince())
	if c, old := r.core.Clock(), r.clock.Load(); old == nil || *old != c {
		r.clock.Store(new(c))
	}
}

// Run drives the repository on this goroutine until ctx ends, which says goodbye and returns nil, or until the session ends.
// Then the error says why, and is an *EjectError if the agent ended it.
func (r *Repository) Run(ctx context.Context) error {
	var err error
	finish := func() {
		err = r.core.Err()
		r.Close()
	}
	if r.host != nil {
		r.host.Run(ctx, r.ended, finish)
	} else {
		r.loop.Run(ctx)
		finish()
	}
	if errors.Is(err, ErrClosed) {
		return nil
	}
	return err
}

// ended reports whether the session has ended.
func (r *Repository) ended() bool { return r.core.Err() != nil }

// Poll handles everything that is due, once per frame on the game's own thread, which is then the loop. An error is final.
func (r *Repository) Poll() error {
	r.loop.Poll()
	return r.core.Err()
}

// Goodbye ends the session. It is called in a handler or by Do, and first sends what that has changed. The server still
// handles what was sent before. Run returns after it.
func (r *Repository) Goodbye() { r.core.Goodbye() }

// Close says goodbye and ends the repository. It is called on the loop, also in a handler, or when nothing drives the
// repository. Run calls it at its end. A function of Do that has not begun does not run any more.
func (r *Repository) Close() {
	if r.closing.Swap(true) {
		return // a handler that ends because of it may call it again
	}
	r.core.Goodbye()
	r.loop.Close()
	if r.dialing != nil {
		r.dialing()
	}
	if c, ok := r.line.(*connection); ok && r.core.LastWords() {
		c.awaitAgent()
	}
	r.line.Close()
	r.endVisit()
	r.work.Wait()
}

// receive gives the session what the connection has received. An error ends the session, which keeps it.
func (r *Repository) receive(b []byte, datagram bool, at int64) {
	if err := r.core.Receive(b, datagram, at); err != nil {
		r.log.Debug("client: receive", "session", r.core.Session(), "err", err)
	}
}

// lost tells the session that the connection with that number has ended.
func (r *Repository) lost(err error, line int) {
	now := r.loop.Now()
	// This client always begins with a hello or a return. If the agent has had neither, the network is at fault.
	if closed, ok := errors.AsType[*transport.ClosedError](err); ok && closed.Remote && closed.Reason != 0 &&
		closed.Reason != wire.ReasonNoHello {
		err = &clientcore.EjectError{Reason: closed.Reason, Text: closed.Text}
	}
	r.loop.Post(func() {
		if line == r.lines {
			r.core.Lost(err, now)
		}
	})
}

// Do runs fn as a handler. It can be called on any goroutine.
func (r *Repository) Do(fn func(ctx context.Context) error) error { return r.loop.Do(fn) }

// DoWait runs fn as a handler and waits until it has returned. It can be called on any goroutine but the loop's, where it
// would wait for itself: in dev mode that is ErrOnLoop.
func (r *Repository) DoWait(ctx context.Context, fn func(ctx context.Context) error) error {
	return r.loop.DoWait(ctx, fn)
}

// Now returns the server's time and the bound of its error. Before the agent's first answer ok is false. It can be called on
// any goroutine.
func (r *Repository) Now() (now time.Time, bound time.Duration, ok bool) {
	c := r.clock.Load()
	if c == nil {
		return time.Time{}, 0, false
	}
	server, err, ok := c.Time(r.loop.Now())
	return time.Unix(0, server), time.Duration(err), ok
}

// RoundTrip returns the round-trip time (ping) to the agent, as last measured. It is measured at least every five
// seconds. Before the agent's first answer ok is false. It can be called on any goroutine.
func (r *Repository) RoundTrip() (rtt time.Duration, ok bool) {
	c := r.clock.Load()
	if c == nil {
		return 0, false
	}
	ns, ok := c.RoundTrip()
	return time.Duration(ns), ok
}

// Silence returns how long the agent has been silent, if it does not answer, or 0. So it begins at 5 s. The session
// continues if the agent answers again, and ends after 30 s. It can be called on any goroutine.
func (r *Repository) Silence() time.Duration {
	since := r.silent.Load()
	if since == 0 {
		return 0
	}
	return time.Duration(r.loop.Now() - since)
}

// After runs fn as a handler once, d from now.
func (r *Repository) After(d time.Duration, fn func(ctx context.Context) error) *Timer {
	return r.core.After(d, fn)
}

// Every runs fn as a handler each d. Missed runs are not repeated.
func (r *Repository) Every(d time.Duration, fn func(ctx context.Context) error) *Timer {
	return r.core.Every(d, fn)
}

// Stop cancels a timer.
func (r *Repository) Stop(t *Timer) { r.core.StopTimer(t) }

// Error is an error that the cluster returned. errors.Is(err, CodeGone) checks its code.
type Error = wire.Error

// Code says why the cluster refused a request.
type Code = wire.Code

// The codes that most games ask for. Package wire has all, and says what they mean: errors.Is(err, wire.CodeRequired) works, too.
const (
	CodeNoObject = wire.CodeNoObject
	CodeConflict = wire.CodeConflict
	CodeExists   = wire.CodeExists
	CodeDenied   = wire.CodeDenied
	CodeUnique   = wire.CodeUnique
	CodeAway     = wire.CodeAway
	CodeTimeout  = wire.CodeTimeout
	CodeGone     = wire.CodeGone
	CodeUnknown  = wire.CodeUnknown
	CodeNotReady = wire.CodeNotReady
	CodeOverload = wire.CodeOverload
	CodeNoAI     = wire.CodeNoAI
	CodeHandler  = wire.CodeHandler
	CodeRate     = wire.CodeRate
	CodeLinkLost = wire.CodeLinkLost
)

// Sleep lets a handler wait for d while others run.
func (r *Repository) Sleep(ctx context.Context, d time.Duration) error { return r.core.Sleep(ctx, d) }

// Offload runs fn on a goroutine of its own while the handler waits and others run. It is for work that takes long or
// blocks. fn must not use objects. If ctx ends first, fn continues.
func (r *Repository) Offload(ctx context.Context, what string, fn func() error) error {
	return r.core.Offload(ctx, r.loop, what, fn)
}
