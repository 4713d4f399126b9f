package clientcore

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/binding"
)

// Cacheable is what a behaviour implements whose Go objects are kept for a while when they leave the view. When the
// object comes back it has the same Go object, with what the game stored there beside its fields (rule 159).
type Cacheable interface{ Cacheable() bool }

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
	t, ok := o.c.cache.take(o.ID)
	if !ok || t.inc != inc || t.class != o.Class {
		return false
	}
	o.attach(t.inst, t.behaviour)
	for _, f := range o.Class.Stored() {
		t.inst.Forget(f.Number)
	}
	return true
}
