package clientcore

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// Call calls a field of an object and waits for the one answer. It is a save point.
func (c *Client) Call(ctx context.Context, x *do.Object, f *do.Field, arg []byte) ([]byte, error) {
	o, err := c.recordOf(x, "call "+f.Name+" of")
	if err != nil {
		return nil, err
	}
	return c.CallObject(ctx, o, f, arg)
}

// CallObject is Call for a record, which needs no Go object.
func (c *Client) CallObject(ctx context.Context, o *Object, f *do.Field, arg []byte) ([]byte, error) {
	what, deadline := o.CallName(f), repository.CallDeadline(ctx, &c.Scheduler, c.Now(), f)
	if err := c.Scheduler.SavePoint(what); err != nil {
		return nil, err
	}

	w := &loop.Waiter{What: what, Context: ctx, Delivery: c.delivery()}
	request := c.Requests.Add(w)
	defer c.Requests.Remove(request)
	if err := c.sendCall(request, o, f, bytes.Clone(arg), deadline); err != nil {
		return nil, err
	}

	reply, err := c.Scheduler.Await(w, deadline)
	if err != nil {
		return nil, err
	}
	result, _ := reply.([]byte)
	return result, nil
}

// answer gives a handler the answer to its call. Late and repeated answers are ignored.
func (c *Client) answer(context uint32, result []byte, err error) {
	if w, ok := c.Requests.Open[context].(*loop.Waiter); ok {
		c.Scheduler.Wake(w, result, err)
	}
}

// Incoming is a call from an AI to the owner of an object, which is answered once.
type Incoming struct {
	Field    fields.Number
	Deadline int64 // unix nanoseconds; 0: none

	context uint32
	session int // how many sessions there were before that of the call
}

// expired reports whether nobody waits for the answer any more.
func (in *Incoming) expired(now int64) bool { return in.Deadline != 0 && in.Deadline <= now }

// receiveCalled runs the handler of a call to an object's owner. Every call gets exactly one answer, after what the
// handler set.
func (c *Client) receiveCalled(f *wire.ClientCalled) {
	in := &Incoming{context: f.Call, Field: f.Field, session: c.sessions}
	if f.Timeout > 0 {
		in.Deadline = c.Now() + int64(f.Timeout)*int64(time.Millisecond)
	}

	o := c.byAlias[f.Alias]
	if o == nil {
		c.AnswerCall(in, wire.CallReply{Code: wire.CodeNoObject})
		return
	}
	handled := c.Config.Mirror != nil || o.answering(f.Field) != nil || o.Handles(f.Field)
	if code, text := o.CheckCall(f.Field, f.Args, handled, in.expired(c.Now())); code != wire.CodeOK {
		c.AnswerCall(in, wire.CallReply{Code: code, Text: text})
		return
	}

	o.generateNow()
	field := o.Class.Field(f.Field)
	o.tell(repository.Called, field, nil, f.Args)
	if m := c.Config.Mirror; m != nil {
		m.Answer(o, in, f.Args)
		return
	}
	c.spawn(&handler{object: o, ownerView: o.answering(f.Field), field: field, arg: bytes.Clone(f.Args), call: in})
}

// answering returns the owner view if that handles the call, since it comes first.
func (o *Object) answering(n fields.Number) *ownerView {
	if o.ownerView != nil && o.ownerView.behaviour.Handles(n) {
		return o.ownerView
	}
	return nil
}

// refuseCall answers a call with an error. A client answers the game, and has nothing to hide from it.
func (c *Client) refuseCall(in *Incoming, err error) {
	code, text := repository.Failure(err)
	c.AnswerCall(in, wire.CallReply{Code: code, Text: text})
}

// sendCall sends a call whose answer will have the given context.
func (c *Client) sendCall(context uint32, o *Object, f *do.Field, arg []byte, deadline int64) error {
	if c.failure != nil {
		return c.failure
	}
	if o.Gone {
		return fmt.Errorf("repository: call %s of %s: %w", f, o.ID, repository.ErrNoObject)
	}
	if !o.MaySet(f) {
		return fmt.Errorf("repository: call %s of %s: %w", f, o.ID, repository.ErrDenied)
	}
	if err := fits(len(arg)); err != nil {
		return fmt.Errorf("repository: call %s of %s: %w", f, o.ID, err)
	}
	if c.Config.Sent != nil {
		c.Config.Sent(c.Scheduler.Running(), f, arg)
	}
	left := max(1, (deadline-c.Now())/int64(time.Millisecond))
	c.sendAbout(o, &wire.ClientCall{
		Call: context, Ref: c.ref(o), Field: f.Number, Timeout: uint32(min(left, 1<<31)), Args: arg,
	})
	return nil
}

// AnswerCall answers a call. After the end of the session the agent does that, and in a later one the number means
// another call.
func (c *Client) AnswerCall(in *Incoming, r wire.CallReply) {
	if c.failure == nil && in.session == c.sessions {
		if err := fits(len(r.Text) + len(r.Result)); err != nil {
			r.Code, r.Text, r.Result = wire.CodeHandler, err.Error(), nil
		}
		c.link.send(&wire.ClientAnswer{Call: in.context, Code: r.Code, Text: r.Text, Result: r.Result})
	}
}
