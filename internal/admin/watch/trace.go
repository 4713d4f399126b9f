package watch

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

const (
	// MaxTraces is how many traces a daemon runs at once.
	MaxTraces = 16
	// hastyPatience replaces Patience when a new trace needs room.
	hastyPatience = 2 * time.Second
	// A trace has room for so many messages and bytes between two polls. That also bounds the work of the States for it.
	maxMessages = 1000
	maxBytes    = 1 << 20
)

// ErrTraces is the error for one trace too many.
var ErrTraces = errors.New("too many traces are running: end one, and try again")

// trace collects the messages that match a filter.
type trace struct {
	name   string
	filter Filter

	mu sync.Mutex
	// Guarded by mu.
	polled time.Time
	poll   uint64 // the number of the last one
	last   Batch  // its answer, in case that was lost
	next   Batch
	bytes  int // of next
}

// Batch has the messages between two polls.
type Batch struct {
	Messages []*Message
	Dropped  uint64 // there was no room for these
}

// offer adds a message if there is room. Only then is it copied.
func (t *trace) offer(copied func() *Message) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.next.Messages) >= maxMessages || t.bytes >= maxBytes {
		t.next.Dropped++
		return
	}
	m := copied()
	t.next.Messages, t.bytes = append(t.next.Messages, m), t.bytes+m.size
}

// traces has the running traces.
type traces struct {
	mu   sync.Mutex               // held to replace list
	list atomic.Pointer[[]*trace] // the slice is immutable
}

func (ts *traces) active() []*trace {
	if list := ts.list.Load(); list != nil {
		return *list
	}
	return nil
}

// expire ends the traces that nobody polls, and reports whether any are left.
func (ts *traces) expire(now time.Time) bool {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	list := polledSince(ts.active(), now.Add(-Patience))
	ts.list.Store(&list)
	return len(list) > 0
}

// polledSince returns a new list with the traces that were polled after a time.
func polledSince(list []*trace, since time.Time) []*trace {
	return slices.DeleteFunc(slices.Clone(list), func(t *trace) bool {
		t.mu.Lock()
		defer t.mu.Unlock()
		return !t.polled.After(since)
	})
}

// find returns the trace with a name, and starts it if there is none.
func (ts *traces) find(name string, filter Filter, now time.Time) (t *trace, started bool, err error) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	list := ts.active()
	if i := slices.IndexFunc(list, func(t *trace) bool { return t.name == name }); i >= 0 {
		return list[i], false, nil
	}
	if len(list) >= MaxTraces { // somebody who tries one filter after another leaves traces behind
		list = polledSince(list, now.Add(-hastyPatience))
	}
	if len(list) >= MaxTraces {
		return nil, false, ErrTraces
	}
	t = &trace{name: name, filter: filter, polled: now}
	list = append(slices.Clone(list), t)
	ts.list.Store(&list)
	return t, true, nil
}

// Trace returns the messages of a trace since the poll before. It starts the trace if none has the name. Polls are numbered upwards, and a
// repeated one gets the same answer.
func (w *Watch) Trace(ctx context.Context, name string, filter Filter, poll uint64) (b Batch, started bool, err error) {
	now := w.cfg.Now()
	t, started, err := w.traces.find(name, filter, now)
	if err != nil {
		return b, false, err
	}
	if started {
		w.begin(ctx)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.polled = now; poll > t.poll {
		t.poll, t.last, t.next, t.bytes = poll, t.next, Batch{}, 0
	}
	return t.last, started, nil
}

// Filter selects changes or messages. Zero members match everything.
type Filter struct {
	Object do.ID    `json:"object,omitzero"`
	Class  string   `json:"class,omitempty"` // or a class that inherits from it
	Field  string   `json:"field,omitempty"`
	Parent do.ID    `json:"parent,omitzero"`
	Zone   *do.Zone `json:"zone,omitempty"` // below Parent
	Party  do.ID    `json:"party,omitzero"` // only for messages: a session or AI that has sent it, has caused it, or receives it
}

// about reports whether the filter matches an object, which is at a location or moves to one. class may be nil.
func (f *Filter) about(id do.ID, class *do.Class, at, to do.Location) bool {
	return (f.Object.IsZero() || f.Object == id) && (f.Parent.IsZero() || f.Covers(at) || f.Covers(to)) &&
		(f.Class == "" || class != nil && slices.ContainsFunc(class.Ancestors(), func(c *do.Class) bool { return c.Name() == f.Class }))
}

// Covers reports whether a location is in Parent and Zone.
func (f *Filter) Covers(l do.Location) bool {
	return l.Parent == f.Parent && (f.Zone == nil || l.Zone == *f.Zone)
}

// Matches reports whether the filter selects a change.
func (f *Filter) Matches(c *Change) bool {
	return f.about(c.ID, c.Class, c.Location, c.To.Location()) && (f.Field == "" || c.Field != nil && c.Field.Name == f.Field)
}

// Cause names a request and all that follows from it. It is a hash of the sender and the context, so every State and daemon finds the same
// one without a word on the wire. The bundle that answers a call has the Cause of that call.
type Cause uint64

// CauseOf returns the Cause of a request. One without a context gets a random one.
func CauseOf(sender do.Channel, context uint32) Cause {
	if context == 0 {
		return Cause(rand.Uint64())
	}
	h := uint64(context)
	for _, word := range [...]uint64{binary.LittleEndian.Uint64(sender.ID[:]), binary.LittleEndian.Uint64(sender.ID[8:])} {
		h = (h ^ word) * 0x9e3779b97f4a7c15
		h ^= h >> 32
	}
	return Cause(h)
}

func (c Cause) String() string { return fmt.Sprintf("%016x", uint64(c)) }

// ParseCause parses the result of String.
func ParseCause(text string) (Cause, error) {
	n, err := strconv.ParseUint(text, 16, 64)
	return Cause(n), err
}

// causeOf returns the Cause of a message that a State handles.
func causeOf(sender do.Channel, body wire.Body) Cause {
	switch b := body.(type) {
	case *wire.Call:
		return CauseOf(b.Caller, b.Context)
	case *wire.Prepare:
		return causeOf(b.Writer, &b.Bundle)
	case *wire.SetEach:
		if len(b.Sets) > 0 {
			return CauseOf(sender, b.Sets[0].Context)
		}
	}
	if caller, context := callOf(body); !caller.IsZero() {
		return CauseOf(caller, context)
	}
	return CauseOf(sender, body.Facts().Asked())
}

// callOf returns the call whose handler has made a bundle, if the bundle names one. Its answer may follow later.
func callOf(body wire.Body) (caller do.Channel, context uint32) {
	if b, ok := body.(*wire.Bundle); ok {
		for i := len(b.Ops) - 1; i >= 0; i-- {
			if op := &b.Ops[i]; op.Kind == wire.OpReply {
				return cmp.Or(op.Caller, op.Owner), op.Reply.Context
			}
		}
	}
	return do.Channel{}, 0
}

// Author says who has made a change. A State may know only a part of it: see Watch.Authors.
type Author struct {
	Sender  do.Channel
	Caller  do.Channel // of the call that the sender has answered
	Account do.ID      // of Caller
	Handler string     // "Class.Call", or "tick"
}

// request is what a State is working on.
type request struct {
	sender do.Channel
	body   wire.Body
	// Most requests change nothing that is recorded, so these are found when they are first needed.
	cause  Cause
	author *Author
}

func (r *request) ownCause() Cause {
	if r.cause == 0 {
		r.cause = causeOf(r.sender, r.body)
	}
	return r.cause
}

// blame returns the cause and author of a change that a sender has asked for. That is the sender of the current request, unless the State acts
// by itself, or goes on with something that it has put off.
func (o *observer) blame(sender do.Channel) (Cause, *Author) {
	if r := &o.request; r.body == nil || r.sender != sender {
		if o.other.author == nil || o.other.sender != sender {
			o.other = request{sender: sender, cause: CauseOf(sender, 0), author: &Author{Sender: sender}}
		}
		return o.other.cause, o.other.author
	}
	r := &o.request
	if r.author == nil {
		r.author = &Author{Sender: sender}
		if b, each := r.body.(*wire.SetEach); each && b.Phase.Part <= b.Phase.Parts {
			r.author.Handler = "tick"
		}
	}
	return r.ownCause(), r.author
}

// noteCall finds the author of a bundle that answers a call, before the call is closed. If other States have a part in the bundle, they cannot
// know the call, so the history gets a note for them.
func (o *observer) noteCall(b *wire.Bundle) {
	caller, context := callOf(b)
	if caller.IsZero() || len(b.Ops) == 1 {
		return
	}
	r := &o.request
	r.author = &Author{Sender: r.sender, Caller: caller}
	object, f, account, ok := o.state.OpenCall(caller, context)
	if !ok {
		return
	}
	r.author.Handler, r.author.Account = object.Class().Name()+"."+f.Name, account
	for i := range b.Ops {
		// Any of these may take a two-phase commit, which closes the call before its steps are done.
		_, here := o.state.Object(b.Ops[i].DO)
		if kind := b.Ops[i].Kind; !here || len(b.Rows) > 0 || kind == wire.OpMove || kind == wire.OpDelete {
			o.watch.history.add(o.state.Now(), &Change{Kind: note, Cause: r.ownCause(), By: r.author})
			return
		}
	}
}

// Authors returns the authors of those causes whose calls were answered in this daemon, while other States made some of the changes.
func (w *Watch) Authors(causes []Cause) map[Cause]Author {
	wanted, found := make(map[Cause]bool, len(causes)), map[Cause]Author{}
	for _, c := range causes {
		wanted[c] = true
	}
	for c := range w.history.all() {
		if c.Kind == note && wanted[c.Cause] {
			found[c.Cause] = *c.By
		}
	}
	return found
}

const (
	// window is how long a meter counts, and windows how many of them make an average.
	window  = time.Second
	windows = 3
)

// Flow is the traffic of one field in one location.
type Flow struct {
	Location      do.Location
	Class         *do.Class
	Field         *do.Field
	Values, Bytes int
}

type flowKey struct {
	field    *do.Field
	class    *do.Class
	location do.Location
}

// meter counts the traffic of one State during one window.
type meter struct {
	index map[flowKey]int32
	flows []Flow
}

func (m *meter) count(o stateserver.Object, f *do.Field, size int) {
	key := flowKey{f, o.Class(), o.Location()}
	i, ok := m.index[key]
	if !ok {
		i = int32(len(m.flows))
		m.index[key], m.flows = i, append(m.flows, Flow{Location: key.location, Class: key.class, Field: f})
	}
	m.flows[i].Values++
	m.flows[i].Bytes += size
}

// traffic has the last windows.
type traffic struct {
	// Guarded by Watch.mu.
	began time.Time // of the current window; zero: there is none
	size  int       // the most flows of a meter in the last window

	mu sync.Mutex
	// Guarded by mu.
	past []measured
}

type measured struct {
	length time.Duration
	flows  []Flow
}

// newMeter returns a meter that need not grow on the goroutine of its State.
func (t *traffic) newMeter() *meter {
	return &meter{index: make(map[flowKey]int32, t.size), flows: make([]Flow, 0, t.size)}
}

// due reports whether the current window is over. It begins the first one, and forgets all when measuring ends.
func (t *traffic) due(now time.Time, measuring bool) bool {
	switch {
	case !measuring:
		t.mu.Lock()
		defer t.mu.Unlock()
		t.began, t.past = time.Time{}, nil
		return false
	case t.began.IsZero():
		t.began = now
	}
	return now.Sub(t.began) >= window
}

// add ends a window.
func (t *traffic) add(now time.Time, meters []*meter) {
	m := measured{length: now.Sub(t.began)}
	t.began, t.size = now, 0
	for _, meter := range meters {
		m.flows, t.size = append(m.flows, meter.flows...), max(t.size, len(meter.flows))
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.past = append(t.past[max(0, len(t.past)+1-windows):], m)
}

// Traffic returns the flows of the last seconds, and for how long they were counted. A field and location may be in several. Counting begins
// with the first call, and ends Patience after the last.
func (w *Watch) Traffic(ctx context.Context) (flows []Flow, length time.Duration) {
	if now := w.cfg.Now().UnixNano(); now-w.polled.Swap(now) >= int64(Patience) {
		w.begin(ctx)
	}
	w.traffic.mu.Lock()
	past := slices.Clone(w.traffic.past)
	w.traffic.mu.Unlock()
	for _, m := range past {
		flows, length = append(flows, m.flows...), length+m.length
	}
	return flows, length
}
