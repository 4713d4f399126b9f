package clientcore

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// owned lets handlers wait for objects that this client owns.
type owned struct {
	c       *Client
	waiting repository.Waitlist // handlers in AwaitOwned
}

// AwaitOwned waits until this client owns an object for whose Go object wanted returns true. Of several it returns the one with
// the lowest id. It is a save point.
func (ow *owned) AwaitOwned(ctx context.Context, what string, wanted func(target any) bool) (found any, err error) {
	err = ow.waiting.Until(&ow.c.State, ctx, "wait for "+what, func() bool {
		if found = ow.FindOwned(wanted); found == nil {
			ow.generate(wanted)
		}
		return found != nil
	})
	return found, err
}

// FindOwned returns the wanted own object with the lowest id, or nil.
func (ow *owned) FindOwned(wanted func(target any) bool) any {
	for _, o := range ow.c.EverOwned.Sorted() {
		if o.Owned && o.Generated && o.Instance != nil && !o.Deferred && wanted(o.Instance.Target()) {
			return o.Instance.Target()
		}
	}
	return nil
}

// generate generates deferred objects at once that a handler waits for.
func (ow *owned) generate(wanted func(target any) bool) {
	for _, o := range ow.c.EverOwned.Sorted() {
		if o.Owned && o.Deferred && wanted(o.Instance.Target()) {
			o.GenerateNow()
			ow.wake()
		}
	}
}

// wake wakes the handlers in AwaitOwned, after the fields of a new object were applied.
func (ow *owned) wake() {
	ow.c.Scheduler.Enqueue(repository.Runnable{Step: func() { ow.waiting.Wake(&ow.c.State) }})
}

// receiveCalled runs the handler of a call to an object's owner. Every call gets exactly one answer, after what the handler
// set.
func (c *Client) receiveCalled(f *wire.ClientCalled) {
	in := &repository.Incoming{Context: f.Call, Field: f.Field, Session: c.sessions}
	if f.Timeout > 0 {
		in.Deadline = c.Now() + int64(f.Timeout)*int64(time.Millisecond)
	}
	o := c.byAlias[f.Alias]
	if code, text := c.Answerable(o, f.Field, f.Args, in.Deadline); code != wire.CodeOK {
		c.AnswerCall(in, wire.CallReply{Context: f.Call, Code: code, Text: text})
		return
	}
	o.GenerateNow()
	o.Tell(repository.Called, o.Class.Field(f.Field), nil, f.Args)
	in.ID = o.ID
	c.Spawn(&repository.Activity{Object: o, OwnerView: o.Answering(f.Field), Field: o.Class.Field(f.Field), Arg: bytes.Clone(f.Args), Call: in})
}

// AnswerCall answers a call. After the end of the session the agent does that, and in a later one the number means another call.
func (c *Client) AnswerCall(in *repository.Incoming, r wire.CallReply) {
	if c.failure == nil && in.Session == c.sessions {
		if err := fits(len(r.Text) + len(r.Result)); err != nil {
			r.Code, r.Text, r.Result = wire.CodeHandler, err.Error(), nil
		}
		c.link.send(&wire.ClientAnswer{Call: in.Context, Code: r.Code, Text: r.Text, Result: r.Result})
	}
}

// The agent may send a patch in the place of a map or list. Its base is the last value of the field that came on the stream, whatever
// the client has written since.

// keepBases keeps the values of an entry that can be the bases of patches.
func keepBases(o *repository.Object, entry fields.Map) {
	for it := entry.Iter(); o.Class.Patchable() && it.Next(); {
		if f := o.Class.Field(it.Number()); f != nil && f.Patchable() {
			keepBase(o, f, it.Value())
		}
	}
}

func keepBase(o *repository.Object, f *do.Field, value []byte) {
	if len(value) < fields.MinPatchBase {
		delete(o.Bases, f.Number)
		return
	}
	if o.Bases == nil {
		o.Bases = make(map[fields.Number][]byte)
	}
	o.Bases[f.Number] = append(o.Bases[f.Number][:0], value...)
}

// wholeValue returns the value that an update has for a patchable field, which is the next base.
func wholeValue(o *repository.Object, f *do.Field, value []byte) (_ []byte, err error) {
	if f.Type.IsPatch(value) {
		if value, err = f.Type.Patch(o.Bases[f.Number], value); err != nil {
			return nil, fmt.Errorf("%s of %s: %w", f, o.ID, err)
		}
	}
	keepBase(o, f, value)
	return value, nil
}
