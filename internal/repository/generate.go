package repository

import (
	"context"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
)

// Cacheable is what a behaviour implements whose Go objects are kept for a while when they leave the view. When the object comes
// back it has the same Go object, with what the game stored there beside its fields (rule 159).
type Cacheable interface{ Cacheable() bool }

// Deferrable is what a behaviour implements whose OnGenerate may run later, so that many objects do not enter at once (rule 161).
type Deferrable interface{ Deferrable() bool }

// DefaultCache is how many Go objects a client keeps of objects that left the view.
const DefaultCache = 10

// cachedTarget is the Go object of an object that left the view.
type cachedTarget struct {
	id        do.ID
	inc       do.Incarnation
	class     *do.Class
	inst      *do.Instance
	behaviour *do.Behaviour
}

// targetCache has the Go objects of objects that left the view, oldest first.
type targetCache struct {
	list []cachedTarget
	size int // 0: nothing is kept
}

// add keeps the Go object of o if it is Cacheable, in place of the oldest.
func (c *targetCache) add(o *object) {
	if o.inst == nil || c.size <= 0 {
		return
	}
	if t, ok := o.inst.Target().(Cacheable); !ok || !t.Cacheable() {
		return
	}
	c.take(o.id)
	c.list = append(c.list, cachedTarget{o.id, o.version.Inc, o.class, o.inst, o.behaviour})
	if over := len(c.list) - c.size; over > 0 {
		c.list = slices.Delete(c.list, 0, over)
	}
}

// take removes the Go object of an id from the cache, and returns it if there is one.
func (c *targetCache) take(id do.ID) (t cachedTarget, ok bool) {
	i := slices.IndexFunc(c.list, func(t cachedTarget) bool { return t.id == id })
	if i < 0 {
		return t, false
	}
	t = c.list[i]
	c.list = slices.Delete(c.list, i, i+1)
	return t, true
}

// restoreTarget gives the object its former Go object, without values, if the cache has it from the same life.
func (o *object) restoreTarget(inc do.Incarnation) bool {
	t, ok := o.s.cache.take(o.id)
	if !ok || t.inc != inc || t.class != o.class {
		return false
	}
	o.attach(t.inst, t.behaviour)
	for _, f := range o.class.Stored() {
		t.inst.Forget(f.Number)
	}
	return true
}

// maxDeferredHandlers is how many handlers wait for a deferred object; with more it is generated at once.
const maxDeferredHandlers = 64

// deferGenerate reports whether OnGenerate of the object has to wait for its turn, and queues it in that case.
func (o *object) deferGenerate() bool {
	s := o.s
	if s.cfg.GenerateEvery <= 0 || o.inst == nil {
		return false
	}
	if d, ok := o.inst.Target().(Deferrable); !ok || !d.Deferrable() {
		return false
	}
	if len(s.deferred) == 0 && s.now >= s.nextGenerate {
		s.nextGenerate = s.now + int64(s.cfg.GenerateEvery)
		return false
	}
	o.deferred = true
	s.deferred = append(s.deferred, o)
	if len(s.deferred) == 1 {
		s.timers.add(s.nextGenerate, 0, s.generateNext)
	}
	return true
}

// generateNext generates the oldest deferred object that is still here.
func (s *State) generateNext() {
	for len(s.deferred) > 0 {
		o := s.deferred[0]
		s.deferred[0] = nil
		s.deferred = s.deferred[1:]
		if !o.gone && o.deferred {
			s.nextGenerate = s.now + int64(s.cfg.GenerateEvery)
			o.generateNow()
			break
		}
	}
	if len(s.deferred) > 0 {
		s.timers.add(s.nextGenerate, 0, s.generateNext)
	}
}

// generateNow runs OnGenerate of a deferred object, and then the handlers that waited for it in their order.
func (o *object) generateNow() {
	if !o.deferred {
		return
	}
	o.deferred = false
	o.runGenerate()
	handlers := o.deferredHandlers
	o.deferredHandlers = nil
	for _, a := range handlers {
		o.s.spawn(a)
	}
}

// runHandler runs a handler of the object, after OnGenerate if that is deferred.
func (o *object) runHandler(a *activity) {
	if !o.deferred {
		o.s.spawn(a)
		return
	}
	if o.deferredHandlers = append(o.deferredHandlers, a); len(o.deferredHandlers) > maxDeferredHandlers {
		o.generateNow()
	}
}

// Related waits until all objects of a list are generated, and returns their Go objects in the order of the list. Zero ids are
// skipped, and nil in the result (rule 170). With an error, the result has the objects that are here, and nil for the others. It is
// a save point.
func (s *State) Related(ctx context.Context, ids ...do.ID) ([]any, error) {
	err := s.savePoint("wait for objects")
	// An object may have left while the handler waited for another one, so all must be here one after the other without a wait.
	for i, here, end := 0, 0, s.deadline(ctx); err == nil && here < len(ids); {
		if ids[i].IsZero() || s.Find(ids[i]) != nil {
			i, here = (i+1)%len(ids), here+1
			continue
		}
		here, err = 0, s.waitFor(ctx, ids[i], end)
	}
	out := make([]any, len(ids))
	for i, id := range ids {
		if !id.IsZero() {
			out[i] = s.Find(id)
		}
	}
	return out, err
}

// waitFor waits until an object is generated.
func (s *State) waitFor(ctx context.Context, id do.ID, end int64) error {
	list := s.arrivals[id]
	if list == nil {
		list = new(waitlist)
		s.arrivals[id] = list
	}
	err := list.wait(s, ctx, fmt.Sprint("wait for ", id), end)
	if len(*list) == 0 && s.arrivals[id] == list {
		delete(s.arrivals, id)
	}
	return err
}
