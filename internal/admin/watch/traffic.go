package watch

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/stateserver"
)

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
