package clientagent

import (
	"cmp"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// requestKind is what a client waits for.
type requestKind uint8

const (
	requestSet requestKind = iota + 1
	requestMove
	requestCall
	requestCurrent // current values of fields, to be sent with a refusal
)

// request is a request of a client that was forwarded and is not answered.
type request struct {
	context  uint32 // what the cluster was given; unique in the session
	kind     requestKind
	client   uint32 // the client's context or call id
	alias    uint32
	to       do.Channel // the receiver
	deadline int64
	refusal  verdict           // only of requestCurrent
	reply    *wire.ClientReply // of a call; it waits until a session that has moved or was paused sees what the call has done
}

func (q *request) hasReply() bool { return q.reply != nil }

// requests forwards what clients ask of the cluster, and passes the replies on. A repeated reply does not match.
type requests struct {
	*env
	sessions    *sessions
	zones       *zones
	objects     *objects
	permissions *permissions
	slab        slab
}

// ask stores a request and returns its context.
func (t *session) ask(q request) uint32 {
	t.lastAsked = max(t.lastAsked+1, latestContext+1) // it begins again after the largest one
	q.context = t.lastAsked
	t.asked = append(t.asked, q)
	return q.context
}

// answered removes and returns the request with that context.
func (rq *requests) answered(t *session, context uint32) (q request, ok bool) {
	i := slices.IndexFunc(t.asked, func(q request) bool { return q.context == context })
	if i < 0 {
		return request{}, false
	}
	q = t.asked[i]
	t.asked = slices.Delete(t.asked, i, i+1)
	rq.moveAnswered(t, &q)
	return q, true
}

// giveUp answers those requests of a client of which lost is true. Their outcome is unknown, unless they have a reply.
func (rq *requests) giveUp(t *session, lost func(*request) bool) {
	for i := 0; i < len(t.asked); {
		if !lost(&t.asked[i]) {
			i++
			continue
		}
		switch q, _ := rq.answered(t, t.asked[i].context); q.kind {
		case requestCall:
			rq.reply(t, cmp.Or(q.reply, &wire.ClientReply{Call: q.client, Code: wire.CodeUnknown, Text: "no answer"}))
		case requestCurrent:
			rq.refuse(t, q.client, q.alias, q.refusal, nil)
		default:
			t.unknownUntil = rq.now + int64(rq.cfg.RequestTimeout)
			rq.refuse(t, q.client, q.alias, excuse(wire.CodeUnknown, "no answer"), nil)
		}
	}
}

// answeredDone passes the success of a set or move on to the client.
func (rq *requests) answeredDone(m *wire.Message, b *wire.Done) {
	t := rq.sessions.addressed(m.To)
	if t == nil {
		return
	}
	if b.Latest {
		if k := rq.objects.known(t, b.DO); k != nil {
			k.acknowledge(b.Serial)
			t.conn.doneLatest(k.o.alias, b)
		} else if alias, ok := t.formerAlias(b.DO); ok {
			// The object left meanwhile. The client still waits, and would take a missing reply for a loss.
			t.conn.doneLatest(alias, b)
		}
		return
	}
	if q, ok := rq.answered(t, b.Context); !ok {
		rq.doneLate(t, b)
	} else if q.client != 0 && q.kind == requestSet {
		t.conn.doneSet(q.client, b)
	} else if q.client != 0 {
		t.conn.done(q.client, b)
	}
}

// refused passes a refusal on to the client.
func (rq *requests) refused(t *session, b *wire.Failed) {
	if isDatabaseFailure(b.Code) {
		plain := *b
		plain.Text = ""
		b = &plain
	}
	if b.Latest && b.Context == 0 {
		return // an input, which the agent has acknowledged
	}
	if b.Latest {
		rq.refuseLatest(t, b)
		rq.refuseFormer(t, b)
		return
	}
	q, ok := rq.answered(t, b.Context)
	switch {
	case !ok && b.Of == wire.TypeSetFields: // the set had no context
		if k := rq.objects.known(t, b.DO); k != nil {
			rq.refuse(t, 0, k.o.alias, excuse(b.Code, b.Text), b)
		}
	case !ok:
	case q.kind == requestCall:
		rq.reply(t, &wire.ClientReply{Call: q.client, Code: b.Code, Text: b.Text})
	case q.kind == requestCurrent:
		rq.refuse(t, q.client, q.alias, q.refusal, nil)
	default:
		rq.refuse(t, q.client, q.alias, excuse(b.Code, b.Text), b)
	}
}

// isDatabaseFailure reports whether the text of a refusal may quote the database's driver, with its hosts, files and tables. That is
// for the log of the database role, not for players.
func isDatabaseFailure(code wire.Code) bool {
	return code == wire.CodeAway || code == wire.CodeReadOnly || code == wire.CodeDiskFull || code == wire.CodeDBError || code == wire.CodeEpoch
}

// answeredFields completes a refusal with the current values.
func (rq *requests) answeredFields(m *wire.Message, b *wire.GetFieldsResp) {
	if t := rq.sessions.addressed(m.To); t != nil {
		if q, ok := rq.answered(t, b.Context); ok && q.kind == requestCurrent {
			rq.refuse(t, q.client, q.alias, q.refusal, &wire.Failed{Fields: b.Fields, Now: b.Now})
		}
	}
}

// refuse refuses a set or move. If f is not nil, it contains the current values.
func (rq *requests) refuse(t *session, context, alias uint32, v verdict, f *wire.Failed) {
	r := &wire.ClientRefused{Context: context, Alias: alias, Code: v.code, Text: v.text}
	if k := t.known.get(alias); k != nil {
		r.Location = k.o.location
	}
	if f != nil {
		r.Fields, r.Serial, r.Now = f.Fields, f.Serial, f.Now
	}
	t.conn.send(r)
}
