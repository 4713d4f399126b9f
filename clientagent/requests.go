package clientagent

import (
	"cmp"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rules/serials"
	"github.com/otpd/otpd/wire"
)

// requestKind is what a client waits for.
type requestKind uint8

const (
	requestSet requestKind = iota + 1
	requestMove
	requestCall
	requestCurrent // current values of fields, to be sent with a refusal
	requestBarrier // of a session that has ended: see logouts.go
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
	inputs      inputBatches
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
	b = forPlayer(b)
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

// forPlayer returns a refusal without a text that a player must not read.
func forPlayer(b *wire.Failed) *wire.Failed {
	if !isDatabaseFailure(b.Code) {
		return b
	}

	plain := *b
	plain.Text = ""
	return &plain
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
			rq.refuse(t, q.client, q.alias, q.refusal, &wire.Failed{DO: b.DO, Fields: b.Fields, Now: b.Now})
		}
	}
}

// refuse refuses a set or move. If f is not nil, it contains the current values.
func (rq *requests) refuse(t *session, context, alias uint32, v verdict, f *wire.Failed) {
	r := &wire.ClientRefused{Context: context, Alias: alias, Code: v.code, Text: v.text}
	if k := t.known.get(alias); k != nil {
		r.Location = k.o.location
	}
	var about do.ID
	if f != nil {
		r.Fields, r.Serial, r.Now = f.Fields, f.Serial, f.Now
		about = f.DO
	}
	rq.sendRefusal(t, r, about)
}

// Replies to the agent's own requests. The context says which part has sent the request.

// channelsAdded handles the acknowledgement of a subscription.
func (s *State) channelsAdded(b *wire.ChannelsAdded) {
	s.zones.subscribed(b.Context)
	s.openings.subscribed(b.Context)
	s.confirmed(b.Context)
}

// zoneEntries handles entries of objects that the agent has asked for.
func (s *State) zoneEntries(b *wire.ZoneEntries) {
	if o := s.objects.gaps[b.Context]; o != nil {
		if o.owner != nil && o.owner.t.arriving {
			s.loaded = append(s.loaded, o.owner.t)
		}
		s.views.answeredGap(o, b)
	} else if t := s.invitations.asks[b.Context]; t != nil {
		s.learnAI(t, b)
	} else if r := s.zones.asks[b.Context]; r != nil {
		s.zones.answered(r, b.Entries)
		s.watching.answered(r.parent, b)
	} else {
		s.openings.entries(b)
	}
}

// failed handles the refusal of a request of a client or of the agent. If the client's session has ended, it is
// ignored.
func (s *State) failed(m *wire.Message, b *wire.Failed) {
	if t := s.sessions.addressed(m.To); t != nil {
		if t.seeks.context != 0 && t.seeks.context == b.Context {
			s.sought(m, b.Context, "")
			return
		}
		s.requests.refused(t, b)
		return
	}
	switch b.Of {
	case wire.TypeGetZonesObjects:
		s.failedOpening(b)
	case wire.TypeAskEntries:
		s.zoneEntries(&wire.ZoneEntries{Context: b.Context})
	}
}

// failedOpening ends an opening because the parent does not exist (rule 83).
func (s *State) failedOpening(b *wire.Failed) {
	s.openings.questionDone(b.Context)
	o := s.openings.byContext[b.Context]
	if o == nil {
		return
	}
	s.openings.setAbsent(o, b.Code == wire.CodeNoParent)
	s.openings.loaded(o, b.Code, forPlayer(b).Text)
	if o.place != nil && (b.Code == wire.CodeNoParent || b.Code == wire.CodeNoObject) {
		s.interests.closeBelow(o.parent)
	}
}

// A session that moves takes its unanswered requests with it: the answers come to the session's channel, with the contexts that the agent
// before has given.

// images returns the unanswered requests of a session. Refusals that wait for the current values are sent without them.
func (rq *requests) images(t *session) []wire.AskedImage {
	rq.giveUp(t, func(q *request) bool { return q.kind == requestCurrent || q.hasReply() })
	all := make([]wire.AskedImage, len(t.asked))
	for i, q := range t.asked {
		all[i] = wire.AskedImage{Context: q.context, Kind: uint8(q.kind), Client: q.client, Alias: q.alias, To: q.to, Until: q.deadline}
	}
	return all
}

// revive takes over the requests of a session that has moved here.
func (rq *requests) revive(t *session, asked []wire.AskedImage, names renaming) {
	for _, a := range asked {
		q := request{context: a.Context, kind: requestKind(a.Kind), client: a.Client, alias: names[a.Alias], to: a.To, deadline: a.Until}
		t.asked = append(t.asked, q)
		if q.kind == requestCall {
			t.calls.begin(q.client)
		}
	}
}

// linkLost answers the requests that a lost process will not answer.
func (rq *requests) linkLost(b *wire.LinkLost) {
	for _, t := range rq.sessions.order {
		rq.giveUp(t, func(q *request) bool { return b.Ends(q.to) })
	}
}

// agentEnded settles the moves to and from an agent that has ended. Answers for their sessions may have gone there, or have been dropped
// while they waited for it. The clients are told now, and not at their deadlines.
func (s *State) agentEnded(agent do.Channel) {
	m := &s.moving
	var doubtful []do.ID
	if m.sent && m.order.To == agent {
		for _, h := range m.handed {
			doubtful = append(doubtful, h.channel.ID)
		}
	}
	for _, t := range m.unconfirmed {
		if t.will.first == agent {
			doubtful = append(doubtful, t.id)
		}
	}
	m.agentEnded(agent)
	for _, id := range doubtful {
		if t := s.sessions.byID[id]; t != nil {
			s.requests.giveUp(t, func(*request) bool { return true })
		}
	}
}

// linkLostLatest refuses the unacknowledged latest values of objects whose State was lost, each field by its newest
// serial.
func (rq *requests) linkLostLatest(b *wire.LinkLost) {
	for _, t := range rq.sessions.order {
		for _, k := range t.known.sorted() {
			if !b.Holds(k.o.id) {
				continue
			}
			for i := range k.in {
				in := &k.in[i]
				if !in.hasSerial || in.acked {
					continue
				}
				in.acked = true
				t.unknownUntil = rq.now + int64(rq.cfg.RequestTimeout)
				t.conn.send(&wire.ClientRefused{Alias: k.o.alias, Serial: in.serial, Code: wire.CodeUnknown, Text: "the link was lost"})
			}
		}
	}
}

// refuseFormer passes on the refusal of a latest value after the object has left, because the client still waits for
// it.
func (rq *requests) refuseFormer(t *session, b *wire.Failed) {
	k := rq.objects.known(t, b.DO)
	if k == nil {
		if alias, ok := t.formerAlias(b.DO); ok {
			t.conn.send(&wire.ClientRefused{Alias: alias, Serial: b.Serial, Code: b.Code, Text: b.Text})
		}
		return
	}
	for i := range k.in {
		if in := &k.in[i]; in.hasSerial && in.serial == b.Serial {
			in.acked = true
		}
	}
}

// doneLate handles the success of a write whose client was told that the outcome is unknown. The client did not get the
// values that only owners see, so they are asked for.
func (rq *requests) doneLate(t *session, b *wire.Done) {
	if t.unknownUntil <= rq.now {
		return
	}
	if k := rq.objects.known(t, b.DO); k != nil && k.owned {
		rq.out.SendTo(do.ObjectChannel(b.DO), rq.self, &wire.AskHeld{Owners: []do.Channel{t.channel}, DOs: []do.ID{b.DO}})
	}
}

// acknowledge notes that the object's State has answered all latest values up to a serial.
func (k *knownObject) acknowledge(serial uint16) {
	for i := range k.in {
		if in := &k.in[i]; in.hasSerial && !serials.Newer(in.serial, serial) {
			in.acked = true
		}
	}
}
