package clientagent

import "github.com/otpd/otpd/wire"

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
