package repl

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/clientcore"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/wire"
)

// Server says where players connect.
type Server struct {
	Addr    string      // host:port, which means TLS, or an http, https, ws or wss URL
	TLS     *tls.Config // nil: the system's roots
	Version string      // of the game, if the daemon requires one
	Carrier string      // "quic" or "websocket"; otherwise QUIC, and WebSocket where UDP does not get through
}

// dialer connects players, who share its sockets and its schema.
type dialer struct {
	Server
	sockets client.Dialer
	schema  atomic.Pointer[do.Schema] // the newest that the server has sent

	askOnce sync.Once
	info    daemon.ClientInfo // Set by askOnce.
}

// noRelocate reports whether the server ejects a player who moves an object. Only its /client.json tells, and without an answer it does not.
func (d *dialer) noRelocate() bool {
	d.askOnce.Do(func() {
		base := d.Addr
		if !transport.IsURL(base) {
			base = "https://" + base
		}
		u, err := transport.ParseURL(base)
		if err != nil {
			return
		}
		web := http.Client{Timeout: defaultTimeout / 5, Transport: &http.Transport{TLSClientConfig: d.TLS.Clone(), Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true}}
		if answer, err := web.Get(u.JoinPath("client.json").String()); err == nil {
			defer answer.Body.Close()
			_ = json.NewDecoder(answer.Body).Decode(&d.info)
		}
	})
	return d.info.NoRelocate
}

// dial returns a player whom the server has welcomed, and the session for its commands.
func (d *dialer) dial(ctx context.Context, print func(line string)) (*player, *session, error) {
	p := &player{dialer: d, view: newView(print), connected: true, stopped: make(chan struct{})}
	p.steering = map[*clientcore.Object]*steering{}

	// Without a Login the client resumes its session, but never starts another one.
	cfg := client.Config{
		Registry: do.NewRegistry(), Version: d.Version, Meta: "otpd repl", Dialer: &d.sockets,
		Log: slog.New(slog.DiscardHandler),
		Connected: func(_ context.Context, connected bool) error {
			p.connected = connected
			return nil
		},
	}
	if carrier := client.Carrier(d.Carrier); carrier == client.QUIC || carrier == client.WebSocket {
		cfg.Carrier = carrier
	}

	ctx, cancel := context.WithTimeout(clientcore.WithUntyped(ctx, p), defaultTimeout)
	defer cancel()
	repo, err := client.Dial(ctx, d.Addr, cfg)
	eject, ejected := errors.AsType[*client.EjectError](err)
	switch {
	case ejected && eject.Reason == wire.ReasonNotReady:
		return nil, nil, fmt.Errorf("%s has no classes yet: start the game", d.Addr)
	case ejected:
		return nil, nil, endedBy(err)
	case err != nil:
		return nil, nil, err
	}

	p.repo = repo
	p.noRelocate = d.noRelocate()
	schema := p.core.Schema()
	d.schema.Store(schema)
	for _, u := range schema.UberDOGs() {
		record, err := p.core.ReachUberDOG(u.ID)
		if err != nil {
			repo.Close()
			return nil, nil, err
		}
		p.view.uberdogs[u.ID] = &object{Record: &record.Record, complete: true}
	}
	return p, newSession(p, p.view, schema), nil
}

// player is the peer of a player's session: the Go client, with the view in the place of a game's Go types.
type player struct {
	// Set by dial, then read-only.
	dialer  *dialer
	repo    *client.Repository
	core    *clientcore.Client
	loop    *loop.Loop
	stopped chan struct{} // closed when the client's loop has returned

	noRelocate bool // the agent ejects a player who moves an object

	// Owned by the client's loop.
	view      *view
	connected bool                 // false while a game would show "reconnecting"
	interests []*clientcore.Handle // that the script has opened, the newest last
	inputs
}

// Attach implements clientcore.Untyped.
func (p *player) Attach(c *clientcore.Client, l *loop.Loop) {
	p.core = c
	p.loop = l

	c.Config.Mirror = p
	c.Config.Report = nil // commands get their own errors
	c.ExpectSchema(p.dialer.schema.Load())
}

// Secure implements clientcore.Untyped.
func (p *player) Secure(address string) (string, *tls.Config) { return address, p.dialer.TLS }

// Touch implements clientcore.Mirror.
func (p *player) Touch(record *clientcore.Object) {
	now := relation{seen: record.Visible, owned: record.Owned, declared: record.Declared}
	o := p.view.objects[record.ID]
	if record.Gone || (o == nil && now == relation{}) {
		return
	}
	if o == nil {
		o = p.view.add(&record.Record)
	}

	o.Record = &record.Record // a declared object gets a new record when it leaves the view
	if o.known.owned && !now.owned {
		p.abandonInputs(record)
	}
	p.view.setRelation(o, now)
	p.view.wake()
}

// Hear implements clientcore.Mirror.
func (p *player) Hear(record *clientcore.Object, turn repository.Turn, f *do.Field, value []byte) {
	if turn == repository.Changed && record.Owned && f.Keywords.Has(fields.Predicted) {
		p.confirmInputsSoon(record)
	}
	if turn == repository.Changed && !p.view.watchesAny() {
		return // spares a bot the look-up for each position
	}

	o := p.view.find(record.ID)
	if o == nil || p.core.Err() != nil { // the view of a session that has ended stays as it was
		return
	}
	switch turn {
	case repository.Entered:
		o.complete = true
	case repository.Left, repository.Deleted:
		o.complete = false
		p.abandonInputs(record)
		p.view.setRelation(o, relation{declared: record.Declared})
	case repository.Moved:
		p.view.showPlace(o, "location", o.At)
	case repository.Happened:
		p.view.showValue(o, f, value)
	case repository.Changed:
		if o.complete {
			p.view.showValue(o, f, value)
		}
	default: // Answer hears of calls
	}
}

// Answer implements clientcore.Mirror.
func (p *player) Answer(_ *clientcore.Object, call *clientcore.Incoming, _ []byte) {
	p.core.AnswerCall(call, wire.CallReply{Code: wire.CodeHandler, Text: "a script answers no calls"})
}

func (p *player) run(f func()) {
	ran := make(chan struct{})
	posted := p.loop.Post(func() {
		defer close(ran)
		f()
	})
	if posted {
		<-ran
		return
	}

	<-p.stopped
	f()
}

func (p *player) wait() error {
	defer close(p.stopped)
	_ = p.repo.Run(context.Background()) // the core keeps the error, and also has one after a goodbye
	return endedBy(p.core.Err())
}

func (p *player) close() { p.loop.Post(p.core.Goodbye) }

// checkAlive returns an error that wraps errEnded if the server seems to be dead, which the client itself would
// conclude only after half a minute. It is called within run.
func (p *player) checkAlive() error {
	switch {
	case p.core.Away() && !p.connected: // a session that is just moving counts as connected
		return fmt.Errorf("%w: the connection was lost, and has not been resumed", errEnded)
	case p.core.SilentSince() != 0:
		return fmt.Errorf("%w: the server does not answer", errEnded)
	case p.hasOverdueInput():
		return fmt.Errorf("%w: the server has stopped confirming its inputs", errEnded)
	}
	return nil
}

// endedBy returns the error for a session that the client has lost with err.
func endedBy(err error) error {
	if eject, ok := errors.AsType[*client.EjectError](err); ok {
		return fmt.Errorf("%w: %s (reason %d)", errEnded, eject.Text, eject.Reason)
	}
	return fmt.Errorf("%w: the connection was lost (%w)", errEnded, err)
}

// explain translates the error of a request to the client into that of a command.
func (p *player) explain(err error) error {
	if err != nil && p.core.Err() != nil {
		return endedBy(p.core.Err())
	}
	if refused, ok := errors.AsType[*wire.Error](err); ok {
		return &refusal{refused.Code, refused.Text}
	}
	return err
}

// handle answers a request by a handler of the client, which may wait.
func (p *player) handle(r request, task func(ctx context.Context) ([]byte, error)) {
	var result []byte
	p.core.Do(r.ctx, func(ctx context.Context) (err error) {
		result, err = task(ctx)
		return err
	}, func(err error) { r.answer(result, p.explain(err)) })
}

// recordOf returns the client's record of an object, which may have left since the command has looked it up.
func (p *player) recordOf(o *object) (*clientcore.Object, error) {
	if record := p.core.Objects[o.ID]; record != nil {
		return record, nil
	}
	return nil, p.explain(fmt.Errorf("%s is not in view", o.ID))
}

func (p *player) write(r request, o *object, f *do.Field, value []byte) {
	record, err := p.recordOf(o)
	if err != nil {
		r.finish(err)
		return
	}
	record.Allow(f.Number) // the agent decides, since only the agent knows what the game has granted

	if f.Kind == do.FieldCall {
		p.handle(r, func(ctx context.Context) ([]byte, error) { return p.core.CallObject(ctx, record, f, value) })
		return
	}

	set := fields.MapOf(fields.Pair{Number: f.Number, Value: value})
	from, to := record.At, p.cellAfter(record, set)
	record.SendAnswered(set, to, func(err error) {
		if err == nil && to != from {
			p.view.showPlace(o, "location", to)
		}
		r.finish(p.explain(err))
	})
}

// cellAfter returns where an object is after a set: a position on a grid takes an owned object to its cell.
func (p *player) cellAfter(record *clientcore.Object, set fields.Map) do.Location {
	at := record.At
	x, y, walks := fieldset.PositionIn(record.Class, set)
	grid, _ := p.core.GridOf(at.Parent)
	if !walks || !record.Owned || !grid.Contains(at.Zone) {
		return at
	}

	zone, inside := grid.Next(at.Zone, x, y)
	if !inside || zone == at.Zone || p.noRelocate { // the agent refuses a position outside of the grid
		return at
	}
	return do.Location{Parent: at.Parent, Zone: zone}
}

func (p *player) move(r request, o *object, to do.Location) {
	record, err := p.recordOf(o)
	if err != nil {
		r.finish(err)
		return
	}
	record.SendAnswered(nil, to, func(err error) { r.finish(p.explain(err)) })
}

func (p *player) open(r request, parent do.ID, zones []do.Zone) {
	p.addInterest(r, func() (*clientcore.Handle, error) { return p.core.AddInterest(parent, zones...) })
}

// follow opens an interest that follows an owned object.
func (p *player) follow(r request, o *object) {
	p.addInterest(r, func() (*clientcore.Handle, error) {
		record, err := p.recordOf(o)
		if err != nil {
			return nil, err
		}
		return p.core.FollowRecord(record, 0)
	})
}

// addInterest opens an interest and waits for its objects. An interest that fails is closed again.
func (p *player) addInterest(r request, open func() (*clientcore.Handle, error)) {
	p.handle(r, func(ctx context.Context) ([]byte, error) {
		h, err := open()
		if err != nil {
			return nil, err
		}

		if err := h.Wait(ctx); err != nil {
			_ = h.Remove() // the agent may have closed it
			return nil, err
		}
		p.interests = append(p.interests, h)
		return nil, nil
	})
}

func (p *player) hasInterest() bool { return len(p.interests) > 0 }

// closeInterest closes the newest interest of the script, which must have one.
func (p *player) closeInterest(r request) {
	last := len(p.interests) - 1
	h := p.interests[last]
	p.interests = p.interests[:last]

	p.handle(r, func(ctx context.Context) ([]byte, error) {
		if h.Closed() { // with its parent, for example
			return nil, nil
		}
		if err := h.Remove(); err != nil {
			return nil, err
		}
		return nil, h.Wait(ctx)
	})
}
