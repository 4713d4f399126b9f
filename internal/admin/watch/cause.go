package watch

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"strconv"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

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
	if reply := replyOf(body); reply != nil {
		return CauseOf(reply.Caller, reply.Reply.Context)
	}
	return CauseOf(sender, body.Facts().Asked())
}

// replyOf returns the step by which a bundle answers a call, or nil.
func replyOf(body wire.Body) *wire.Op {
	if b, ok := body.(*wire.Bundle); ok {
		for i := len(b.Ops) - 1; i >= 0; i-- {
			if b.Ops[i].Kind == wire.OpReply {
				return &b.Ops[i]
			}
		}
	}
	return nil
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
	reply := replyOf(b)
	if reply == nil || len(b.Ops) == 1 {
		return
	}
	r := &o.request
	r.author = &Author{Sender: r.sender, Caller: reply.Caller}
	object, f, account, ok := o.state.OpenCall(reply.Caller, reply.Reply.Context)
	if !ok {
		return
	}
	r.author.Handler, r.author.Account = object.Class().Name()+"."+f.Name, account
	for i := range b.Ops {
		if _, here := o.state.Object(b.Ops[i].DO); !here {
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
