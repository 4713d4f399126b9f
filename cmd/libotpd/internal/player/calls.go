package player

import (
	"cmp"
	"context"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/clientcore"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

func (p *player) call(ctx context.Context, c *command) (any, error) {
	o, f, err := p.findField(c)
	if err != nil {
		return nil, err
	}
	if f.served.Kind != do.FieldCall {
		return nil, f.misused()
	}
	arg, err := f.parse(c.Value, nil)
	if err != nil {
		return nil, err
	}

	result, err := p.core.CallObject(ctx, o.record, f.served, arg)
	if err != nil {
		return nil, err
	}
	return f.reply().format(result), nil
}

// answerTime is how long the game has for a call that comes without a deadline.
const answerTime = time.Hour

// incomingCall is a call to an owned object, which the game has not answered yet.
type incomingCall struct {
	*clientcore.Incoming
	field  field
	expiry *loop.Timer
}

// Answer implements clientcore.Mirror.
func (p *player) Answer(record *clientcore.Object, call *clientcore.Incoming, arg []byte) {
	served := record.Class.Field(call.Field)
	f, known := p.fieldOf(record, served)
	if !known {
		p.core.AnswerCall(call, wire.CallReply{Code: wire.CodeNoOwner, Text: "no handler for " + served.Name})
		return
	}

	p.lastCall++
	number := p.lastCall
	deadline := cmp.Or(call.Deadline, p.core.Now()+int64(answerTime))
	expiry := p.core.Timers.Add(deadline, 0, func() { delete(p.incoming, number) })
	p.incoming[number] = incomingCall{call, f, expiry}

	p.say(message{"saw": "call", "call": number, "id": record.ID, "field": f.declared.Name, "value": f.format(arg)})
}

func (p *player) answerCall(c *command) (any, error) {
	call, open := p.incoming[c.Call]
	if !open {
		return nil, refuse(wire.CodeTimeout, "call %d was answered already, or its caller has given up", c.Call)
	}
	delete(p.incoming, c.Call)
	p.core.Timers.Stop(call.expiry)

	if c.Error != nil {
		p.core.AnswerCall(call.Incoming, wire.CallReply{Code: wire.CodeHandler, Text: c.Error.Text})
		return nil, nil
	}

	result, err := call.field.reply().parse(c.Value, nil)
	if err != nil {
		p.core.AnswerCall(call.Incoming, wire.CallReply{Code: wire.CodeHandler, Text: "the client's result is invalid"})
		return nil, err
	}
	p.core.AnswerCall(call.Incoming, wire.CallReply{Result: result})
	return nil, nil
}
