package clientcore

import (
	"bytes"
	"time"

	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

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
