// Package godriver is the conformance driver of the Go client. It uses the client as a game does, by its public API alone.
package godriver

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/coder/websocket"
	"github.com/coder/websocket/wsjson"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/cmd/otpd/internal/conform/game"
	"github.com/otpd/otpd/do"
)

// Run plays scenarios for the suite at url, up to parallel of them at once, until the suite says that it is over.
func Run(ctx context.Context, url string, carrier client.Carrier, parallel int) error {
	errs := make([]error, parallel)
	var work sync.WaitGroup
	for i := range parallel {
		work.Go(func() {
			for more := true; more && errs[i] == nil; {
				more, errs[i] = play(ctx, url, carrier)
			}
		})
	}
	work.Wait()
	return errors.Join(errs...)
}

// command is any message of the suite.
type command struct {
	N  int
	Do string

	Addresses    []string
	Pin, Version string
	Login, Any   bool

	Interest   string
	ID, Parent do.ID
	Zone       do.Zone
	Zones      []do.Zone
	Outer      int
	Field      string
	Value      json.RawMessage
	Values     map[string]json.RawMessage
	Timeout    int64 // milliseconds
	Inputs     []game.Pedal
	Rate       float64

	Samples [][2]float64
	At      []float64
	Events  [][]float64
	Fixed   bool
	Ahead   int // in milliseconds

	Cues    []game.Cue
	Advance bool
	Arrows  int
}

type message = map[string]any

// driver plays one scenario with one client.
type driver struct {
	// Set before the first command, then read-only.
	ctx     context.Context
	ws      *websocket.Conn
	carrier client.Carrier

	work      sync.WaitGroup
	failLogin atomic.Bool
	repo      atomic.Pointer[client.Repository]

	// Owned by the client's loop.
	interests map[string]client.Interest
	calls     []context.CancelFunc
	predictor *predictor
	bow       *client.Predictor[game.Stance, game.Shot]
	unsent    error // why the library has not sent the last set
}

// play plays one scenario, and reports whether there may be another one.
func play(ctx context.Context, url string, carrier client.Carrier) (more bool, err error) {
	ws, _, err := websocket.Dial(ctx, url, nil)
	if err != nil {
		return false, err
	}
	defer ws.CloseNow()
	ws.SetReadLimit(-1)
	ctx, cancel := context.WithCancel(ctx)
	d := &driver{ctx: ctx, ws: ws, carrier: carrier, interests: map[string]client.Interest{}}
	defer d.work.Wait()
	defer cancel()
	can := []string{"cancel", "patient"}
	if carrier == client.QUIC {
		can = append(can, "udp")
	}
	d.say(message{"can": append(can, "send-rate", "draw", "ahead", "visit", "timeline", "timing", "rest")})
	for {
		var c command
		switch err := wsjson.Read(ctx, ws, &c); {
		case websocket.CloseStatus(err) == websocket.StatusNormalClosure:
			return true, nil
		case err != nil || c.Do == "exit":
			return false, err
		}
		d.start(c)
	}
}

func (d *driver) say(m message) { _ = wsjson.Write(d.ctx, d.ws, m) } // the next read fails, too

func (d *driver) answer(c command, result any, err error) {
	if err != nil {
		d.say(message{"n": c.N, "error": describe(err)})
		return
	}
	d.say(message{"n": c.N, "ok": result})
}

func describe(err error) message {
	m := message{"text": err.Error()}
	if e, ok := errors.AsType[*client.Error](err); ok {
		m["code"] = int(e.Code)
	}
	if e, ok := errors.AsType[*client.EjectError](err); ok {
		m["reason"] = int(e.Reason)
		if until := e.Until(); !until.IsZero() {
			m["until"] = until.Unix()
		}
	}
	return m
}

// start begins a command. Commands begin in order, and those that wait for the server do not hold up the next one.
func (d *driver) start(c command) {
	r := d.repo.Load()
	switch {
	case c.Do == "connect":
		d.work.Go(func() { d.connect(c) })
	case c.Do == "fail-login":
		d.failLogin.Store(true)
		d.answer(c, nil, nil)
	case c.Do == "smooth":
		d.answer(c, smooth(c), nil)
	case c.Do == "draw":
		d.answer(c, draw(c), nil)
	case c.Do == "playback":
		d.answer(c, game.Replay(c.Cues), nil)
	case r == nil && c.Do == "view":
		d.answer(c, nil, nil)
	case r == nil:
		d.answer(c, nil, errors.New("not connected"))
	case c.Do == "call" || c.Interest != "":
		err := r.Do(func(ctx context.Context) error {
			result, err := d.request(ctx, r, c)
			d.answer(c, result, err)
			return nil
		})
		if err != nil {
			d.answer(c, nil, err)
		}
	default:
		var result any
		err := r.DoWait(d.ctx, func(context.Context) (err error) {
			d.unsent = nil
			result, err = d.act(r, c)
			return err
		})
		if c.Do == "view" && errors.Is(err, client.ErrClosed) {
			err = nil // a client that has ended sees nothing
		} else if err == nil && c.Do == "set" {
			err = r.DoWait(d.ctx, func(context.Context) error { return d.unsent })
		}
		d.answer(c, result, err)
	}
}

// connect runs a client until it ends. The command is answered after the first login.
func (d *driver) connect(c command) {
	var first sync.Once
	cfg, err := d.config(c, func() { first.Do(func() { d.answer(c, nil, nil) }) })
	if err != nil {
		d.answer(c, nil, err)
		return
	}
	r, err := client.Dial(d.ctx, strings.Join(c.Addresses, ","), cfg)
	if err != nil {
		d.answer(c, nil, err)
		return
	}
	d.repo.Store(r)
	if !c.Login {
		first.Do(func() { d.answer(c, nil, nil) })
	}
	if err = r.Run(d.ctx); err == nil {
		err = client.ErrClosed
	}
	connected := true
	first.Do(func() {
		connected = false
		d.answer(c, nil, err)
	})
	if connected {
		d.say(message{"saw": "closed", "error": describe(err)})
	}
}

func (d *driver) config(c command, loggedIn func()) (cfg client.Config, err error) {
	pin, err := hex.DecodeString(c.Pin)
	if err != nil || len(pin) != 32 {
		return cfg, fmt.Errorf("pin %q is not 32 bytes in hex", c.Pin)
	}
	cfg = client.Config{
		TLS: client.Pinned([32]byte(pin)), Version: c.Version, Carrier: d.carrier, Timeout: time.Minute, Log: slog.New(refusals{d: d}),
		Connected: func(_ context.Context, connected bool) error {
			d.say(message{"saw": "connected", "value": connected})
			return nil
		},
	}
	if c.Any {
		cfg.Carrier = ""
	}
	if c.Login {
		cfg.Login = func(ctx context.Context, r *client.Repository) error {
			if d.failLogin.Swap(false) {
				return &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
			}
			gate, err := client.UberDOG[game.Gate](r, game.GateID())
			if err != nil {
				return err
			}
			if _, err := gate.Login.Call(ctx, "ann"); err != nil {
				return err
			}
			d.say(message{"saw": "login"})
			d.repo.Store(r) // the first login may run before Dial has returned
			loggedIn()
			return nil
		}
	}
	cfg.Registry, err = d.registry()
	return cfg, err
}

// act does what needs no answer from the server.
func (d *driver) act(r *client.Repository, c command) (any, error) {
	switch c.Do {
	case "view":
		return view(r), nil
	case "predict", "input", "predicted", "frame", "due":
		return d.predict(r, c)
	case "drawn":
		return drawn(r.Timeline(), c.Advance), nil
	case "shoot":
		return nil, d.shoot(r, c)
	case "disconnect":
		r.Goodbye()
		return nil, nil
	case "cancel":
		for _, cancel := range d.calls {
			cancel()
		}
		return nil, nil
	}
	x, err := find(r, c.ID)
	if err != nil {
		return nil, err
	}
	if err := game.Set(x, c.Values); err != nil {
		return nil, err
	}
	switch o := game.Object(x); c.Do {
	case "set":
		return nil, r.Walk(o)
	case "move":
		return nil, o.Move(do.Location{Parent: c.Parent, Zone: c.Zone})
	case "send":
		return nil, game.Send(x, c.Field, c.Value)
	case "allow":
		return nil, r.Allow(o, c.Field)
	}
	return nil, fmt.Errorf("unknown command %q", c.Do)
}

// request does what waits for an answer from the server.
func (d *driver) request(ctx context.Context, r *client.Repository, c command) (_ any, err error) {
	var x any
	if !c.ID.IsZero() {
		if x, err = find(r, c.ID); err != nil {
			return nil, err
		}
	}
	interest := d.interests[c.Interest]
	switch {
	case c.Do == "call":
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		d.calls = append(d.calls, cancel)
		if c.Timeout > 0 {
			ctx, cancel = context.WithTimeout(ctx, time.Duration(c.Timeout)*time.Millisecond)
			defer cancel()
		}
		return game.Call(ctx, x, c.Field, c.Value)
	case c.Do == "open":
		interest, err = r.AddInterest(c.Parent, c.Zones...)
	case c.Do == "follow":
		interest, err = r.Follow(game.Object(x), c.Outer)
	case c.Do == "alter" && interest != nil:
		err = interest.Alter(c.Parent, c.Zones...)
	case c.Do == "close" && interest != nil:
		err = interest.Remove()
	default:
		err = fmt.Errorf("cannot %s interest %q", c.Do, c.Interest)
	}
	if err != nil {
		return nil, err
	}
	d.interests[c.Interest] = interest
	if err = interest.Wait(ctx); err != nil && (c.Do == "open" || c.Do == "follow") {
		_ = interest.Remove() // a refused interest keeps its handle until then
	}
	return nil, err
}

func smooth(c command) (places []float64) {
	at := func(ms float64) time.Time { return time.UnixMilli(int64(ms)) }
	s := client.Smoother[float64]{Between: func(a, b, f float64) float64 { return a + (b-a)*f }}
	for i, sample := range c.Samples {
		if i == 0 {
			s.Set(at(sample[0]), sample[1])
		} else {
			s.Add(at(sample[0]), at(sample[0]), sample[1])
		}
	}
	for _, now := range c.At {
		v, _, _ := s.At(at(now))
		places = append(places, v)
	}
	return places
}

func draw(c command) (places []float64) {
	s := client.Smoother[float64]{Between: func(a, b, f float64) float64 { return a + (b-a)*f }, Adaptive: !c.Fixed}
	s.Ahead = time.Duration(c.Ahead) * time.Millisecond
	for i, event := range c.Events {
		switch at := time.UnixMilli(int64(event[0])); {
		case i == 0:
			s.Set(at, event[1])
		case len(event) > 1:
			s.Add(at, at, event[1])
		default:
			v, _, _ := s.At(at)
			places = append(places, v)
		}
	}
	return places
}

// refusals is the client's log, which is where the library reports refused sets.
type refusals struct {
	slog.Handler // nil: the client does not derive loggers
	d            *driver
}

func (refusals) Enabled(_ context.Context, level slog.Level) bool { return level >= slog.LevelWarn }

func (h refusals) Handle(_ context.Context, record slog.Record) error {
	record.Attrs(func(a slog.Attr) bool {
		err, _ := a.Value.Any().(error)
		if refused, ok := errors.AsType[*client.Error](err); ok {
			h.d.say(message{"saw": "refused", "value": int(refused.Code)})
		} else if errors.Is(err, client.ErrTooLarge) {
			h.d.unsent = err
		}
		return true
	})
	return nil
}
