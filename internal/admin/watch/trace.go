package watch

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"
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
