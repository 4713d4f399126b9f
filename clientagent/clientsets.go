package clientagent

import (
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/wire"
)

// clientSet forwards a set (rule 88). If the client has just lost the right to it, the set is refused with the current
// values (rule 105).
func (rq *requests) clientSet(t *session, f *wire.ClientSet) {
	to, v := rq.permissions.resolve(t, f.Ref)
	if v.ok() {
		v = rq.guard(func() verdict {
			if v := rq.permissions.allowed(t, &to); !v.ok() {
				return v
			}
			if v := rq.permissions.checkSet(t, &to, f.Fields); !v.ok() {
				return v
			}
			return rq.permissions.checkPosition(&to, f.Fields)
		})
	}
	if v.ok() && f.Fields.Len() == 0 && !to.uberdog { // a State would take it for a barrier
		v = excuse(wire.CodeMalformed, "no fields")
	}
	if !v.ok() {
		rq.refuseFrame(t, &to, f.Context, v, f.Fields)
		return
	}

	t.receivers.add(to.channel(), rq.now)
	if to.uberdog {
		// UberDOGs have no state. The client only learns that the set was sent.
		rq.out.SendTo(to.channel(), t.channel, &wire.SendFields{DO: to.id, Fields: f.Fields})
		if f.Context != 0 {
			t.conn.send(&wire.ClientDone{Context: f.Context})
		}
		return
	}
	body := rq.slab.set()
	*body = wire.SetFields{DO: to.id, Fields: f.Fields}
	if persist.HasLedger(rq.permissions.schema.current) && !t.account.IsZero() {
		body.By = []wire.Cause{{Account: t.account}}
	}
	if f.Context != 0 {
		if body.Context = rq.request(t, requestSet, f.Context, &to); body.Context == 0 {
			return
		}
	}
	rq.out.SendTo(to.channel(), t.channel, body)
}

// request stores a request and returns its context. If the client has too many, it is refused and request returns 0.
func (rq *requests) request(t *session, kind requestKind, client uint32, to *target) uint32 {
	if len(t.asked) >= rq.cfg.MaxRequests {
		rq.refuse(t, client, to.alias, excuse(wire.CodeOverload, rq.tooManyRequests()), nil)
		return 0
	}
	return t.ask(request{kind: kind, client: client, alias: to.alias, to: to.channel(), deadline: rq.now + int64(rq.cfg.RequestTimeout)})
}

func (rq *requests) tooManyRequests() string {
	return fmt.Sprintf("too many unanswered requests: the limit is %d", rq.cfg.MaxRequests)
}

// refuseFrame ends the session, or refuses a set or move and sends the current values of its fields. For an object that
// left, the client has no values to correct.
func (rq *requests) refuseFrame(t *session, to *target, context uint32, v verdict, set fields.Map) {
	if v.reason != 0 {
		t.eject(v.reason, v.text)
		return
	}
	rq.stats.Refused++
	v.text = rq.tell(v)
	wanted := rq.visible(to, set)
	if len(wanted) == 0 || len(t.asked) >= rq.cfg.MaxRequests {
		rq.refuse(t, context, to.alias, v, nil)
		return
	}
	q := t.ask(request{
		kind: requestCurrent, client: context, alias: to.alias, to: to.channel(), refusal: v,
		deadline: rq.now + int64(rq.cfg.OpeningTimeout),
	})
	rq.out.SendTo(to.channel(), t.channel, &wire.GetFields{Context: q, DO: to.id, Fields: wanted})
}

// visible returns the fields of a set whose values the client may see.
func (rq *requests) visible(to *target, set fields.Map) []fields.Number {
	if to.k == nil || !to.k.holds() || to.class == nil {
		return nil
	}
	var numbers []fields.Number
	for it := set.Iter(); it.Next(); {
		f := to.class.Field(it.Number())
		if f == nil || !f.Stored() {
			continue
		}
		if f.Keywords.ShownTo(to.k.relation()) {
			numbers = append(numbers, f.Number)
		}
	}
	return numbers
}

// clientSetLatest forwards a latest value. A value is dropped if a newer one came before, whose reply covers it. A
// datagram is also dropped if the client does not know the object.
func (rq *requests) clientSetLatest(t *session, f *wire.ClientSetLatest, datagram bool) {
	to, v := rq.permissions.resolve(t, f.Ref)
	if datagram && !v.ok() {
		rq.stats.DatagramsDropped++
		return
	}
	if v.ok() && to.k != nil && to.k.overtaken(f.Field, f.Serial) {
		// The reply to the newer value covers it. It does not count against the field's rate.
		rq.stats.DatagramsDropped++
		return
	}
	if v.ok() {
		v = rq.guard(func() verdict { return rq.permissions.checkLatest(t, &to, f) })
	}
	if v.reason != 0 {
		t.eject(v.reason, v.text)
		return
	}
	if v.code != 0 {
		if v.code == wire.CodeRate && to.k != nil {
			to.k.overtake(to.k.field(f.Field), f.Serial)
		}
		rq.refuseSerial(t, &to, f.Serial, v)
		return
	}
	if to.uberdog {
		t.eject(wire.ReasonForbiddenField, "an UberDOG has no latest fields")
		return
	}
	in := to.k.field(f.Field)
	if v := rq.permissions.checkPositionOf(&to, f.Field, f.Value); !v.ok() {
		to.k.overtake(in, f.Serial)
		rq.refuseSerial(t, &to, f.Serial, v)
		return
	}
	set, context := rq.slab.oneField(f.Field, f.Value), uint32(latestContext)
	if in.acked = to.k.needsNoAnswer(in); in.acked {
		context = 0
		t.conn.holdAck(wire.AppendClientLatestDone(t.conn.out.Stream, to.k.o.alias, f.Serial, 0))
	}
	to.k.advance(in, f.Serial)

	if input, _ := to.k.o.class.Inputs(); input != nil && input.Number == f.Field {
		t.conn.output.beat.noteInput(to.k.o, input, rq.now)
		if sent := rq.sendToAI(to.k, in, set); sent {
			return
		}
	}

	body := rq.slab.set()
	*body = wire.SetFields{Context: context, DO: to.id, Fields: set, Serial: f.Serial, Latest: true}
	rq.out.SendTo(to.channel(), t.channel, body)
}

// refuseSerial refuses a latest value that was not forwarded.
func (rq *requests) refuseSerial(t *session, to *target, serial uint16, v verdict) {
	rq.stats.Refused++
	t.conn.send(&wire.ClientRefused{Alias: to.alias, Serial: serial, Code: v.code, Text: v.text})
}

// latestContext is the context of all latest values. Their replies are matched by object and serial.
const latestContext = 1

// refuseLatest passes the refusal of a latest value on to the client.
func (rq *requests) refuseLatest(t *session, b *wire.Failed) {
	if k := rq.objects.known(t, b.DO); k != nil {
		rq.sendRefusal(t, &wire.ClientRefused{
			Alias: k.o.alias, Serial: b.Serial, Code: b.Code, Text: b.Text,
			Location: k.o.location, Fields: b.Fields, Now: b.Now,
		}, b.DO)
	}
}

// clientMove forwards the move of an owned object. The fields that are set with it are in the same bundle (rules 94,
// 169).
func (rq *requests) clientMove(t *session, f *wire.ClientMove) {
	to, v := rq.permissions.resolve(t, f.Ref)
	if v.ok() {
		v = rq.guard(func() verdict { return rq.permissions.checkMove(t, &to, f) })
	}
	if !v.ok() {
		rq.refuseFrame(t, &to, f.Context, v, f.Fields)
		return
	}
	_, within := rq.permissions.checkTraits(t, &to, f.Location)
	body := &wire.Bundle{DO: to.id, Ops: []wire.Op{{Kind: wire.OpMove, DO: to.id, Location: f.Location, Within: within}}}
	if from := to.k.destination(); rq.cfg.Interests == InterestPermitted {
		// The move was allowed from there. An AI may be moving the object, or an earlier move may yet be refused.
		body.Expect = []wire.Expected{
			{Kind: wire.ExpectSame, DO: to.id, Parent: from.Parent, Zones: []do.Zone{from.Zone}},
		}
	}
	if f.Fields.Len() > 0 {
		body.Ops = append(body.Ops, wire.Op{Kind: wire.OpSet, DO: to.id, Fields: f.Fields})
	}
	// A bundle is always answered. So the agent learns of a refused move even if the client did not ask for a reply.
	if body.Context = rq.request(t, requestMove, f.Context, &to); body.Context == 0 {
		return
	}
	rq.zones.moveSent(to.k, f.Location)
	rq.out.SendTo(to.channel(), t.channel, body)
}

// needsNoAnswer reports whether the agent itself can acknowledge the next value of a field. It can for inputs: the client repeats them until
// the predicted field says that they are used. But an acknowledgement counts for all earlier latest values of the object, so the State must
// have answered those. Its answer to the first input says so of values that were sent through another agent, or before the object came back.
func (k *knownObject) needsNoAnswer(in *inField) bool {
	f, _ := k.o.class.Inputs()
	return f != nil && f.Number == in.number && in.hasSerial && !slices.ContainsFunc(k.in, func(in inField) bool { return in.hasSerial && !in.acked })
}

// lastInputs returns the messages that end the waiting inputs of the objects which outlive their owner's session.
func (t *session) lastInputs() (all []wire.Message) {
	for _, o := range t.owned {
		if o.class == nil {
			continue
		}
		if f, _ := o.class.Inputs(); f != nil && !slices.Contains(t.objects, o.id) {
			all = append(all, wire.Message{
				To: []do.Channel{do.ObjectChannel(o.id)}, From: t.channel, Body: &wire.DeleteFields{DO: o.id, Fields: []fields.Number{f.Number}},
			})
		}
	}
	return all
}

// destination returns where the object will be after all unanswered moves of the client.
func (k *knownObject) destination() do.Location {
	if k.moves > 0 {
		return k.heading
	}
	return k.o.location
}

// setLocation sets the location of an object, and updates what depends on it.
func (zs *zones) setLocation(o *object, l do.Location) {
	o.location = l
	if o.owner != nil {
		zs.keepRules(o)
		zs.noteMove(o.owner)
	}
}

// keepRules keeps the rules at the location of an owned object, since its client may move it.
func (zs *zones) keepRules(o *object) {
	var want do.ID
	if zs.schema.zoned && o.owner != nil {
		want = o.location.Parent
	}
	if o.rules != nil && o.rules.parent == want || o.rules == nil && want.IsZero() {
		return
	}
	old := o.rules
	o.rules = nil
	if !want.IsZero() {
		o.rules = zs.use(want)
	}
	zs.releaseAny(old)
}

// moveSent notes a move that was forwarded. The rules at its destination are kept until it is answered.
func (zs *zones) moveSent(k *knownObject, to do.Location) {
	k.moves++
	k.heading = to
	if zs.schema.zoned {
		old := k.aheadRules
		k.aheadRules = zs.use(to.Parent)
		zs.releaseAny(old)
	}
}

// endMoves forgets the unanswered moves of an object.
func (zs *zones) endMoves(k *knownObject) {
	k.moves, k.heading = 0, do.Location{}
	zs.releaseAny(k.aheadRules)
	k.aheadRules = nil
}

func (rq *requests) moveAnswered(t *session, q *request) {
	if q.kind != requestMove {
		return
	}
	k := rq.objects.known(t, q.to.ID)
	if k == nil || k.moves == 0 {
		return
	}
	if k.moves--; k.moves == 0 {
		rq.zones.endMoves(k)
	}
}
