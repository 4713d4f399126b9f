package watch

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"maps"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/rules/secret"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

const (
	// Patience is how long a trace, or the measuring of traffic, goes on after its last poll.
	Patience = 10 * time.Second
	// period is how often new state servers get an observer, and what has expired is dropped.
	period = 250 * time.Millisecond
)

// Config is what a Watch needs.
type Config struct {
	// States returns the state servers that the daemon runs at the moment.
	States func() []*stateserver.Server
	// Now is the clock of the state servers.
	Now func() time.Time
	// History is how long changes are kept; 0: not at all. HistoryBytes limits their memory.
	History      time.Duration
	HistoryBytes int
}

// Watch observes the state servers of one daemon. Any goroutine may use it.
type Watch struct {
	cfg     Config
	history *ring // nil: it is off
	wake    chan struct{}
	polled  atomic.Int64 // when traffic was last asked for
	traces  traces
	traffic traffic

	mu sync.Mutex
	// Guarded by mu.
	observers map[*stateserver.Server]*observer
}

// New returns a Watch, which does nothing until Attach or Run is called.
func New(cfg Config) *Watch {
	w := &Watch{cfg: cfg, wake: make(chan struct{}, 1), observers: map[*stateserver.Server]*observer{}}
	if cfg.History > 0 {
		w.history = &ring{keep: cfg.History, limit: cfg.HistoryBytes, oldest: cfg.Now().UnixNano()}
	}
	return w
}

// Run keeps the observers as they are needed, until ctx ends. It sleeps while there are none.
func (w *Watch) Run(ctx context.Context) {
	for {
		var tick <-chan time.Time
		if w.Attach(ctx) {
			tick = time.After(period)
		}
		select {
		case <-tick:
		case <-w.wake:
		case <-ctx.Done():
			return
		}
	}
}

// Attach gives each state server the observer that it needs now, or none, and drops what has expired. It reports whether observers are needed.
func (w *Watch) Attach(ctx context.Context) (needed bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := w.cfg.Now()
	if w.history != nil {
		w.history.expire(now.UnixNano())
	}
	tracing, measuring := w.traces.expire(now), now.Sub(time.Unix(0, w.polled.Load())) < Patience
	needed = w.history != nil || tracing || measuring
	servers := w.cfg.States()
	maps.DeleteFunc(w.observers, func(s *stateserver.Server, _ *observer) bool { return !slices.Contains(servers, s) })
	turn := w.traffic.due(now, measuring)
	var counted []*meter
	for _, server := range servers {
		o := w.observers[server]
		if (o != nil) == needed && (o == nil || !turn && (o.meter != nil) == measuring) {
			continue
		}
		var next *meter
		if measuring {
			next = w.traffic.newMeter()
		}
		// After an error the server has ended, or the next round tries again.
		_ = inspect(ctx, server, func(s *stateserver.State) {
			if o == nil {
				o = &observer{watch: w, state: s}
			}
			if o.meter != nil {
				counted = append(counted, o.meter)
			}
			if o.meter = next; needed {
				w.observers[server] = o
				s.Observe(o)
			} else {
				delete(w.observers, server)
				s.Observe(nil)
			}
		})
	}
	if turn {
		w.traffic.add(now, counted)
	}
	return needed || len(w.observers) > 0
}

// Adopt lets the history have the first changes of a server that is about to run, which Attach would only find a moment later.
func (w *Watch) Adopt(server *stateserver.Server) {
	if w.history != nil {
		server.BeforeRun(func(s *stateserver.State) { s.Observe(&observer{watch: w, state: s}) })
	}
}

// begin attaches observers at once, and has Run look after them.
func (w *Watch) begin(ctx context.Context) {
	w.Attach(ctx)
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

// inspect is Server.Inspect with a time limit, so that a state server that does not run yet holds up no other.
func inspect(ctx context.Context, server *stateserver.Server, f func(*stateserver.State)) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	return server.Inspect(ctx, f)
}

// observer is the stateserver.Observer of one State, and belongs to its goroutine.
type observer struct {
	watch *Watch
	state *stateserver.State
	meter *meter // nil: traffic is not measured. Only Watch.Attach replaces it

	request request
	other   request // see blame
	tap     tap
}

func (o *observer) Begin(m wire.Message, out *wire.Outbox) {
	o.request, o.other.author = request{sender: m.From, body: m.Body}, nil
	if o.tap.traces = o.watch.traces.active(); len(o.tap.traces) > 0 {
		o.received(&m, out)
	}
}

func (o *observer) End() {
	if len(o.tap.traces) > 0 {
		o.sent()
		o.tap.gone = nil
	}
}

func (o *observer) Handle(by do.Channel, body wire.Body) {
	if body != o.request.body {
		if len(o.tap.traces) > 0 {
			o.sent()
			o.follow(&wire.Message{From: by, Body: body})
		}
		o.request = request{sender: by, body: body}
	}
	if b, ok := body.(*wire.Bundle); ok && o.watch.history != nil && o.request.author == nil {
		o.noteCall(b)
	}
}

func (o *observer) Set(object stateserver.Object, set fields.Map, by do.Channel) {
	if o.meter == nil && o.watch.history == nil {
		return
	}
	class := object.Class()
	for it := set.Iter(); it.Next(); {
		f := class.Field(it.Number())
		if o.meter != nil {
			o.meter.count(object, f, len(it.Value()))
		}
		switch {
		case o.watch.history == nil || f.Keywords.Has(fields.Latest):
		case f.Kind == do.FieldMolecular:
			_ = f.Split(it.Value(), func(part *do.Field, v []byte) { o.recordSet(object, part, v, by) }) // the State has checked it
		default:
			o.recordSet(object, f, it.Value(), by)
		}
	}
}

func (o *observer) Move(object stateserver.Object, to do.Location, by do.Channel) {
	if o.watch.history != nil {
		o.record(&Change{Kind: Moved, Dot: PastDot(object), To: do.At(to)}, by)
	}
}

func (o *observer) Give(object stateserver.Object, owner, by do.Channel) {
	if o.watch.history != nil {
		o.record(&Change{Kind: Given, Dot: PastDot(object), To: owner}, by)
	}
}

func (o *observer) Add(object stateserver.Object, at do.Location, by do.Channel) {
	if o.watch.history == nil {
		return
	}
	c := &Change{Kind: Created, Dot: PastDot(object)}
	if c.Location = at; object.Loaded() {
		c.Kind = Activated
	}
	o.record(c, by)
}

func (o *observer) Remove(object stateserver.Object, by do.Channel) {
	if len(o.tap.traces) > 0 {
		o.tap.remember(object)
	}
	if o.watch.history == nil {
		return
	}
	c := &Change{Kind: Deleted, Dot: PastDot(object), Old: Values(object)}
	if object.HasRow() {
		c.Kind = Unloaded
	}
	o.record(c, by)
}

// Dot is a copy of what the map shows of an object.
type Dot struct {
	ID       do.ID
	Class    *do.Class
	Name     string // the start of its field Name
	Location do.Location
	Owner    do.Channel
	Placed   bool // X and Y are known
	X, Y     float64
}

// maxName is how many bytes of a name are kept.
const maxName = 64

// dotOf describes an object by those of its fields that may be used.
func dotOf(o stateserver.Object, may func(*do.Field) bool) Dot {
	class := o.Class()
	d := Dot{ID: o.ID(), Class: class, Location: o.Location(), Owner: o.Owner()}
	if f := class.FieldByName("Name"); f != nil && f.Stored() && f.Type.Kind() == fields.KindString && may(f) {
		name, _, _ := fields.ReadString(o.Value(f)) // empty without a value
		d.Name = string(name[:min(len(name), maxName)])
	}
	if f := PositionField(class); f != nil && may(f) && o.Value(f) != nil {
		d.X, d.Y, d.Placed = fieldset.Position(f, o.Value(f))
		d.Placed = d.Placed && !math.IsNaN(d.X+d.Y) && !math.IsInf(d.X+d.Y, 0) // JSON has no such numbers
	}
	return d
}

// PositionField returns the field that places the objects of a class on the map, or nil.
func PositionField(c *do.Class) *do.Field {
	if f := c.Marked(fields.Position); f != nil {
		return f
	}
	return cmp.Or(c.FieldByName("Pos"), c.FieldByName("Position"))
}

// PresentDot describes an object as it is now.
func PresentDot(o stateserver.Object) Dot {
	return dotOf(o, func(f *do.Field) bool { return !secret.Is(f) })
}

// sliceSize is how many objects are visited between two Steps. That takes some tens of microseconds.
const sliceSize = 256

// Scan visits some objects of each State, on its goroutine, a few at a time. It returns for how long the States were busy with that. A State
// whose shard moves away meanwhile is left unfinished.
func Scan(
	ctx context.Context, servers []*stateserver.Server,
	objects func(*stateserver.State) iter.Seq[stateserver.Object], visit func(*stateserver.State, stateserver.Object),
) (busy time.Duration, err error) {
	for _, server := range servers {
		var next func() (stateserver.Object, bool)
		stop := func() {}
		for more := true; more && err == nil; {
			err = server.Inspect(ctx, func(s *stateserver.State) {
				began := time.Now()
				if next == nil {
					next, stop = iter.Pull(objects(s))
				}
				for range sliceSize {
					var o stateserver.Object
					if o, more = next(); !more {
						break
					}
					visit(s, o)
				}
				busy += time.Since(began)
			})
		}
		if stop(); errors.Is(err, stateserver.ErrStopped) {
			err = nil
		}
	}
	return busy, err
}
