package messagedirector

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/otpd/otpd/do"
)

// registrar keeps the registry of a cluster in memory: the record of each node, and the last epoch given. One daemon of the cluster has
// it. All requests are handled by one goroutine, that of the subscription.
type registrar struct {
	conn    *nats.Conn
	cluster string
	subs    []*nats.Subscription

	term     uint64 // which registrar of the cluster this is: the one with the highest term counts
	revision uint64 // of the last change
	epoch    uint64 // the last one given
	records  map[do.ID]*record
	retired  func() // is called when there is a registrar with a higher term; nil: there is only one in this cluster

	// graceEnds is when leases begin to run out again after a takeover. Nobody could renew one while there was no registrar, and that time
	// must not count against a healthy node.
	graceEnds time.Time
}

// registryRequest is what a node asks the registrar.
type registryRequest struct {
	Op     registryOp `json:"op"`
	Term   uint64     `json:"term"` // the highest that the node has heard of
	Record *record    `json:"record,omitempty"`

	// Certain says that the sender declares a node dead for another reason than its lease: its connection is closed, say.
	Certain bool `json:"certain,omitempty"`
}

type registryOp string

const (
	opEpoch  registryOp = "epoch"  // give a new epoch
	opSwap   registryOp = "swap"   // write the record if the present one has its revision
	opRemove registryOp = "remove" // the same for its removal
	opList   registryOp = "list"   // all records, or that of one node
)

// registryAnswer is the registrar's answer.
type registryAnswer struct {
	Term     uint64    `json:"term"`
	Revision uint64    `json:"revision"` // of the last change
	Epoch    uint64    `json:"epoch,omitempty"`
	Lost     bool      `json:"lost,omitempty"` // the record has another revision
	Records  []*record `json:"records,omitempty"`
}

// registryChange is published after each change.
type registryChange struct {
	Term     uint64  `json:"term"`
	Revision uint64  `json:"revision"` // one more than that of the change before
	Record   *record `json:"record"`
	Removed  bool    `json:"removed,omitempty"`
}

func registrySubject(cluster string) string { return "otp." + cluster + ".registry" }
func changeSubject(cluster string) string   { return "otp." + cluster + ".registry.changes" }

// older is what processes of the first release are told, which look for the registry in JetStream. They quote it in an error and end.
const older = "this process is older than the otpd of its cluster: build it from the same release"

// firstRelease is where processes of the first release ask for the registry.
const firstRelease = "$JS.API.>"

// newRegistrar returns a registrar that knows the given records.
func newRegistrar(conn *nats.Conn, cluster string, term uint64, known []*record) *registrar {
	r := &registrar{conn: conn, cluster: cluster, term: term, records: make(map[do.ID]*record, len(known))}
	for _, rec := range known {
		r.records[rec.Node] = rec
		r.epoch = max(r.epoch, rec.Epoch)
		r.revision = max(r.revision, rec.Revision)
	}
	return r
}

// start begins to answer.
func (r *registrar) start() error {
	for subject, handle := range map[string]nats.MsgHandler{
		registrySubject(r.cluster): r.receive,
		firstRelease:               refuseFirst,
	} {
		sub, err := r.conn.Subscribe(subject, handle)
		if err != nil {
			return fmt.Errorf("messagedirector: registry: %w", err)
		}
		r.subs = append(r.subs, sub)
	}
	return r.conn.Flush()
}

// stop ends the answers. Another registrar may have taken over.
func (r *registrar) stop() {
	for _, sub := range r.subs {
		_ = sub.Unsubscribe() // an error means that the connection has ended
	}
}

func (r *registrar) receive(m *nats.Msg) {
	var q registryRequest
	if json.Unmarshal(m.Data, &q) != nil {
		return // not a node of this release; it times out
	}
	answer, change := r.respond(&q)
	if answer == nil {
		return
	}
	if change != nil {
		_ = r.publish(changeSubject(r.cluster), change) // a lost one shows as a gap
	}
	_ = r.publish(m.Reply, answer)
}

// respond carries out a request, unless the sender has heard of a registrar with a higher term. Then this one is over, and answers nothing.
func (r *registrar) respond(q *registryRequest) (*registryAnswer, *registryChange) {
	if r.retired != nil && q.Term > r.term {
		r.stop()
		r.retired()
		return nil, nil
	}
	return r.answer(q)
}

func (r *registrar) publish(subject string, v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return r.conn.Publish(subject, b)
}

// answer carries out a request.
func (r *registrar) answer(q *registryRequest) (a *registryAnswer, change *registryChange) {
	a = &registryAnswer{Term: r.term}
	defer func() { a.Revision = r.revision }()
	switch q.Op {
	case opEpoch:
		r.epoch++
		a.Epoch = r.epoch
		return a, nil
	case opList:
		for _, rec := range r.records {
			if q.Record == nil || q.Record.Node == rec.Node {
				a.Records = append(a.Records, rec)
			}
		}
		return a, nil
	}
	var now uint64 // the revision of the record, 0 if there is none
	expires := false
	if rec := r.records[q.Record.Node]; rec != nil {
		now, expires = rec.Revision, rec.State == stateAlive && q.Record.State == stateDead && !q.Certain
	}
	if q.Record.Revision != now || expires && time.Now().Before(r.graceEnds) {
		a.Lost = true
		return a, nil
	}
	r.revision++
	q.Record.Revision = r.revision
	r.records[q.Record.Node] = q.Record
	if q.Op == opRemove {
		delete(r.records, q.Record.Node)
	}
	a.Records = []*record{q.Record}
	return a, &registryChange{Term: r.term, Revision: r.revision, Record: q.Record, Removed: q.Op == opRemove}
}

// refuseFirst tells a process of the first release that it is too old, by an error of the kind that it expects.
func refuseFirst(m *nats.Msg) {
	_ = m.Respond([]byte(`{"error":{"code":400,"err_code":10023,"description":"` + older + `"}}`)) // an error means that it did not ask
}
