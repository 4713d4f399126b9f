package clientcore

import (
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
)

// Deferrable is what a behaviour implements whose OnGenerate may run later, so that many objects do not enter at once
// (rule 161).
type Deferrable interface{ Deferrable() bool }

// deferredObjects wait to be generated.
type deferredObjects struct {
	objects []*Object // oldest first
	next    int64     // when the first of them is generated
}

// generate runs OnGenerate once, now or when it is the object's turn.
func (o *Object) generate() {
	if !o.generated && !o.Deferred && !o.deferGenerate() {
		o.runGenerate()
	}
}

// runGenerate runs OnGenerate, and wakes handlers that wait for the object.
func (o *Object) runGenerate() {
	o.generated = true
	o.runLifeHandler(repository.Generate)
	o.c.arrivals.Generated(&o.c.Scheduler, o.ID)
}

// maxDeferredHandlers is how many handlers wait for a deferred object; with more it is generated at once.
const maxDeferredHandlers = 64

// deferGenerate reports whether OnGenerate of the object has to wait for its turn, and queues it in that case.
func (o *Object) deferGenerate() bool {
	c := o.c
	if c.Config.GenerateEvery <= 0 || o.Instance == nil {
		return false
	}
	if d, ok := o.Instance.Target().(Deferrable); !ok || !d.Deferrable() {
		return false
	}
	if len(c.deferred.objects) == 0 && c.Now() >= c.deferred.next {
		c.deferred.next = c.Now() + int64(c.Config.GenerateEvery)
		return false
	}
	o.Deferred = true
	o.generation = new(loop.Gate)
	c.deferred.objects = append(c.deferred.objects, o)
	if len(c.deferred.objects) == 1 {
		c.Timers.Add(c.deferred.next, 0, c.generateNext)
	}
	return true
}

// generateNext generates the oldest deferred object that is still here.
func (c *Client) generateNext() {
	for len(c.deferred.objects) > 0 {
		o := c.deferred.objects[0]
		c.deferred.objects[0] = nil
		c.deferred.objects = c.deferred.objects[1:]
		if !o.Gone && o.Deferred {
			c.deferred.next = c.Now() + int64(c.Config.GenerateEvery)
			o.generateNow()
			break
		}
	}
	if len(c.deferred.objects) > 0 {
		c.Timers.Add(c.deferred.next, 0, c.generateNext)
	}
}

// generateNow runs OnGenerate of a deferred object, and then the handlers that waited for it in their order.
func (o *Object) generateNow() {
	if !o.Deferred {
		return
	}
	o.Deferred = false
	o.runGenerate()
	o.generation.Open(&o.c.Scheduler)
}

// runHandler runs a handler of the object, after OnGenerate if that is deferred.
func (o *Object) runHandler(h *handler) {
	if !o.Deferred {
		o.c.spawn(h)
		return
	}

	o.generation.Add(o.c.admit(h))
	if len(o.generation.Queue) > maxDeferredHandlers {
		o.generateNow()
	}
}
