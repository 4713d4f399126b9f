package messagedirector

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/otpd/otpd/do"
)

// watcher follows the registry: it delivers every record, then nil, then each change. Changes are numbered. After a gap, or with another
// registrar, it reads all records again.
type watcher struct {
	registry *registry
	changes  chan *nats.Msg
	updates  chan *registryChange

	term, revision uint64 // of what was delivered last
	known          map[do.ID]*record
}

// maxChanges is how many changes may wait for a watcher. More are lost, which it notices.
const maxChanges = 4096

// watch follows the registry until the context ends.
func (r *registry) watch(ctx context.Context) (*watcher, error) {
	w := &watcher{registry: r, changes: make(chan *nats.Msg, maxChanges), updates: make(chan *registryChange), known: map[do.ID]*record{}}
	sub, err := r.conn.ChanSubscribe(changeSubject(r.cluster), w.changes)
	if err != nil {
		return nil, fmt.Errorf("messagedirector: watch nodes: %w", err)
	}
	go func() {
		defer close(w.updates)
		w.run(ctx)
		_ = sub.Unsubscribe() // an error means that the connection has ended
	}()
	return w, nil
}

func (w *watcher) run(ctx context.Context) {
	if !w.list(ctx) || !w.deliver(ctx, nil) {
		return
	}
	for {
		select {
		case m := <-w.changes:
			c := &registryChange{}
			w.registry.heardAt.Store(time.Now().UnixNano())
			switch err := json.Unmarshal(m.Data, c); {
			case err != nil, c.Term == w.term && c.Revision <= w.revision:
				continue
			case c.Term != w.term || c.Revision > w.revision+1:
				if !w.list(ctx) {
					return
				}
				continue
			}
			w.revision = c.Revision
			if !w.deliver(ctx, c) {
				return
			}
		case <-ctx.Done():
			return
		}
	}
}

// list reads all records and delivers what has changed. It returns false when the context has ended.
func (w *watcher) list(ctx context.Context) bool {
	var a *registryAnswer
	for {
		var err error
		within, cancel := context.WithTimeout(ctx, patience)
		a, err = w.registry.request(within, opList, nil)
		cancel()
		if err == nil {
			break
		}
		if pause(ctx, reconnectWait) != nil {
			return false
		}
	}
	w.term, w.revision = a.Term, a.Revision
	there := make(map[do.ID]*record, len(a.Records))
	for _, rec := range a.Records {
		there[rec.Node] = rec
		if old := w.known[rec.Node]; (old == nil || old.Revision != rec.Revision) && !w.deliver(ctx, &registryChange{Term: a.Term, Record: rec}) {
			return false
		}
	}
	for id, rec := range w.known {
		if there[id] == nil && !w.deliver(ctx, &registryChange{Term: a.Term, Record: rec, Removed: true}) {
			return false
		}
	}
	return true
}

// deliver hands over a change, nil for the end of the first list. It returns false when the context has ended.
func (w *watcher) deliver(ctx context.Context, c *registryChange) bool {
	switch {
	case c == nil:
	case c.Removed:
		delete(w.known, c.Record.Node)
	default:
		w.known[c.Record.Node] = c.Record
	}
	select {
	case w.updates <- c:
		return true
	case <-ctx.Done():
		return false
	}
}
