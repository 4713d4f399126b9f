package repository

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/repository/loop"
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
	inst      *binding.Instance
	behaviour *binding.Behaviour
}

// targetCache has the Go objects of objects that left the view, oldest first.
type targetCache struct {
	list []cachedTarget
	size int // 0: nothing is kept
}

// add keeps the Go object of o if it is Cacheable, in place of the oldest.
func (c *targetCache) add(o *Object) {
	if o.Instance == nil || c.size <= 0 {
		return
	}
	if t, ok := o.Instance.Target().(Cacheable); !ok || !t.Cacheable() {
		return
	}
	c.take(o.ID)
	c.list = append(c.list, cachedTarget{o.ID, o.Version.Inc, o.Class, o.Instance, o.Behaviour})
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
func (o *Object) restoreTarget(inc do.Incarnation) bool {
	t, ok := o.s.cache.take(o.ID)
	if !ok || t.inc != inc || t.class != o.Class {
		return false
	}
	o.Attach(t.inst, t.behaviour)
	for _, f := range o.Class.Stored() {
		t.inst.Forget(f.Number)
	}
	return true
}

// MaxDeferredHandlers is how many handlers wait for a deferred object; with more it is generated at once.
const MaxDeferredHandlers = 64

// deferGenerate reports whether OnGenerate of the object has to wait for its turn, and queues it in that case.
func (o *Object) deferGenerate() bool {
	s := o.s
	if s.Config.GenerateEvery <= 0 || o.Instance == nil {
		return false
	}
	if d, ok := o.Instance.Target().(Deferrable); !ok || !d.Deferrable() {
		return false
	}
	if len(s.deferred) == 0 && s.Now() >= s.nextGenerate {
		s.nextGenerate = s.Now() + int64(s.Config.GenerateEvery)
		return false
	}
	o.Deferred = true
	o.generation = new(loop.Gate)
	s.deferred = append(s.deferred, o)
	if len(s.deferred) == 1 {
		s.Timers.Add(s.nextGenerate, 0, s.generateNext)
	}
	return true
}

// generateNext generates the oldest deferred object that is still here.
func (s *State) generateNext() {
	for len(s.deferred) > 0 {
		o := s.deferred[0]
		s.deferred[0] = nil
		s.deferred = s.deferred[1:]
		if !o.Gone && o.Deferred {
			s.nextGenerate = s.Now() + int64(s.Config.GenerateEvery)
			o.GenerateNow()
			break
		}
	}
	if len(s.deferred) > 0 {
		s.Timers.Add(s.nextGenerate, 0, s.generateNext)
	}
}

// GenerateNow runs OnGenerate of a deferred object, and then the handlers that waited for it in their order.
func (o *Object) GenerateNow() {
	if !o.Deferred {
		return
	}
	o.Deferred = false
	o.runGenerate()
	o.generation.Open(&o.s.Scheduler)
}

// runHandler runs a handler of the object, after OnGenerate if that is deferred.
func (o *Object) runHandler(a *Handler) {
	if !o.Deferred {
		o.s.Spawn(a)
		return
	}

	o.generation.Add(o.s.admit(a))
	if len(o.generation.Queue) > MaxDeferredHandlers {
		o.GenerateNow()
	}
}

// Related waits until all objects of a list are generated, and returns their Go objects in the order of the list. Zero ids are
// skipped, and nil in the result (rule 170). With an error, the result has the objects that are here, and nil for the others. It is
// a save point.
func (s *State) Related(ctx context.Context, ids ...do.ID) ([]any, error) {
	err := s.Scheduler.SavePoint("wait for objects")
	// An object may have left while the handler waited for another one, so all must be here one after the other without a wait.
	for i, here, end := 0, 0, s.Scheduler.Deadline(ctx); err == nil && here < len(ids); {
		if ids[i].IsZero() || s.Find(ids[i]) != nil {
			i, here = (i+1)%len(ids), here+1
			continue
		}
		here, err = 0, s.WaitFor(ctx, ids[i], end)
	}
	out := make([]any, len(ids))
	for i, id := range ids {
		if !id.IsZero() {
			out[i] = s.Find(id)
		}
	}
	return out, err
}

// WaitFor waits until an object is generated.
func (s *State) WaitFor(ctx context.Context, id do.ID, end int64) error {
	list := s.Arrivals[id]
	if list == nil {
		list = new(loop.Waitlist)
		s.Arrivals[id] = list
	}
	err := list.Wait(&s.Scheduler, ctx, fmt.Sprint("wait for ", id), end)
	if len(*list) == 0 && s.Arrivals[id] == list {
		delete(s.Arrivals, id)
	}
	return err
}

// UberDOGRecord returns the record of an UberDOG, of the class that the schema binds to the id.
func (s *State) UberDOGRecord(id do.ID, side do.Side) (*Object, error) {
	if o := s.Objects[id]; o != nil && o.UberDOG {
		return o, nil
	}
	if s.ClusterSchema == nil {
		return nil, fmt.Errorf("repository: uberdog %s: %w", id, ErrSchema)
	}
	for _, b := range s.ClusterSchema.UberDOGs() {
		if b.ID != id {
			continue
		}
		o := s.NewObject(id, s.ClusterSchema.Class(b.Class))
		o.UberDOG = true
		if o.createTargetAs(side); o.Instance == nil && s.Config.Mirror == nil {
			return nil, fmt.Errorf("repository: uberdog %s: %w: no Go type for class %s", id, ErrSchema, b.Class)
		}
		s.Objects[id] = o
		return o, nil
	}
	return nil, fmt.Errorf("repository: uberdog %s: %w", id, ErrNoObject)
}

// SetClass gives the record of an UberDOG, which has no values, its class in a newer schema. A nil class changes nothing.
func (o *Object) SetClass(c *do.Class) {
	if c == nil || c == o.Class {
		return
	}

	o.Class, o.Values = c, make([][]byte, len(c.Stored()))
	if o.Instance != nil {
		o.Instance.SetClass(c)
	}
}

// Interest makes the objects in some zones below a parent visible. Each operation on it completes exactly once.
type Interest interface {
	// Wait waits until the newest operation is complete, and returns its error. It fails if the interest was closed.
	Wait(ctx context.Context) error
	// Alter changes parent and zones (rule 118). What is in both the old and the new zones stays in view.
	Alter(parent do.ID, zones ...do.Zone) error
	// Remove closes the interest. Only Wait can be called after it.
	Remove() error
	// Done reports whether the newest operation is complete, and its error.
	Done() (bool, error)
}

// BaseInterest is what the interests of AIs and clients have in common: the newest operation, and the handlers that wait for it.
type BaseInterest struct {
	State     *State
	Parent    do.ID
	Zones     []do.Zone
	Completed bool
	Err       error
	IsClosed  bool
	waiting   loop.Waitlist
}

// Done reports whether the newest operation is complete.
func (i *BaseInterest) Done() (bool, error) { return i.Completed, i.Err }

// Closed reports whether the interest is gone.
func (i *BaseInterest) Closed() bool { return i.IsClosed }

// Where is what the interest was last asked to cover, even if that is not answered yet, or was refused.
func (i *BaseInterest) Where() (parent do.ID, zones []do.Zone) { return i.Parent, i.Zones }

// Wait waits until the newest operation is complete. It is a save point.
func (i *BaseInterest) Wait(ctx context.Context) error {
	if i.Completed {
		return cmp.Or(i.State.checkWait(), i.Err)
	}
	if err := i.waiting.Until(&i.State.Scheduler, ctx, "interest below "+i.Parent.String(), func() bool { return i.Completed }); err != nil {
		return err
	}
	return i.Err
}

// Complete ends the newest operation.
func (i *BaseInterest) Complete(err error) {
	i.Completed, i.Err = true, err
	i.waiting.Wake(&i.State.Scheduler)
}
