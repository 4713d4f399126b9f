package aicore

import (
	"cmp"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// inheritPatience is how long the next process of a role waits for the writes of the previous one before it begins.
const inheritPatience = 3 * time.Second

// inheritance has the writes that the role's previous process has left unanswered, such as one that waits for the
// database. The entries of their objects may be older than these writes, and no update follows, because both processes
// have the same channel. So this process takes their answers, and then asks for the objects again.
//
// Until then no handler may use these objects. The process first delays its beginning. If the database stays away, it
// begins all the same, with the objects in doubt.
type inheritance struct {
	s       *State
	open    map[uint32]*inheritedRequest // by context
	timer   *loop.Timer                  // of inheritPatience; nil: nothing has been inherited
	expired bool                         // that time is over
}

// inheritedRequest is such a write, or the request for one of its objects that follows it.
type inheritedRequest struct {
	objects []do.ID // the first belongs to the State that answers
	isWrite bool
	settle  []func() // end the doubts of its objects
}

// delays reports whether the process must not begin yet.
func (in *inheritance) delays() bool { return len(in.open) > 0 && !in.expired && !in.s.role.begun }

// adopt takes the writes that a State has yet to answer.
func (in *inheritance) adopt(writes []wire.UnansweredWrite) {
	for _, w := range writes {
		if in.open[w.Context] == nil && len(w.DOs) > 0 {
			in.add(w.Context, &inheritedRequest{objects: w.DOs, isWrite: true})
		}
	}
}

func (in *inheritance) add(context uint32, r *inheritedRequest) {
	if in.timer == nil {
		in.open = make(map[uint32]*inheritedRequest)
		in.timer = in.s.Timers.After(inheritPatience, func() { in.expired = true })
	}

	in.open[context] = r
	if in.s.role.begun {
		in.doubt(r)
	}
}

// doubtAll is called when the process begins, before any handler runs.
func (in *inheritance) doubtAll() {
	for _, context := range repository.SortedKeys(in.open) {
		if r := in.open[context]; len(r.settle) == 0 {
			in.doubt(r)
		}
	}
}

func (in *inheritance) doubt(r *inheritedRequest) {
	for _, id := range r.objects {
		if o := in.s.Objects[id]; o != nil {
			r.settle = append(r.settle, o.Inherit())
		}
	}
}

// awaits reports whether a message answers one of the open requests.
func (in *inheritance) awaits(b wire.Body) bool {
	if len(in.open) == 0 {
		return false
	}

	switch b.(type) {
	case *wire.Done, *wire.Failed, *wire.GetAllResp:
		return in.open[b.Facts().Context] != nil
	}
	return false
}

// answered ends a request. The objects of a write are asked for even if it has failed: a commit can fail after its
// changes were applied.
func (in *inheritance) answered(context uint32) {
	r := in.open[context]
	if r == nil {
		return
	}

	if r.isWrite {
		for _, id := range r.objects {
			in.await(id)
		}
	}
	in.end(context)
}

func (in *inheritance) end(context uint32) {
	r := in.open[context]
	delete(in.open, context)
	for _, settle := range r.settle {
		settle()
	}
}

// await asks for an object, and keeps handlers from using it until the answer comes.
func (in *inheritance) await(id do.ID) {
	if in.s.Objects[id] != nil || !in.s.role.begun {
		in.add(in.reload(id), &inheritedRequest{objects: []do.ID{id}})
	}
}

// reload asks for an object. Its entry may still be on its way, ahead of the answer.
func (in *inheritance) reload(id do.ID) (context uint32) {
	coming := new(Object)
	coming.ID = id
	return in.s.reloads.getAll(cmp.Or(in.s.Objects[id], coming))
}

// applied handles a Done that answers no request of this process. If a State has not listed its write, that was applied
// before the State's last page, but perhaps after an earlier one, or after that of another State.
func (in *inheritance) applied(b *wire.Done) {
	ofValues := b.Of == new(wire.Bundle).Type() || b.Of == wire.TypeSetFields || b.Of == new(wire.DeleteFields).Type()
	if !ofValues || !in.s.role.wanted() || in.open[b.Context] != nil {
		return
	}

	for _, changed := range append([]wire.Applied{{DO: b.DO}}, b.Others...) {
		if in.s.role.begun {
			in.reload(changed.DO)
		} else {
			in.await(changed.DO)
		}
	}
}

// linkLost ends the requests whose answers are lost. The objects behind that link are in doubt or gone because of it,
// and the others are asked for.
func (in *inheritance) linkLost(b *wire.LinkLost) {
	for _, context := range repository.SortedKeys(in.open) {
		r := in.open[context]
		if !b.Holds(r.objects[0]) {
			continue
		}

		for _, id := range r.objects {
			if !b.Holds(id) {
				in.await(id)
			}
		}
		in.end(context)
	}
}
