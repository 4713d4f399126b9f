package messagedirector

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/otpd/otpd/do"
)

// The states of a node's record.
const (
	stateAlive = "alive" // renewed by the node itself
	stateLeft  = "left"  // it said goodbye after routing its post-removes
	stateDead  = "dead"  // declared dead by By, which runs its will and then sets Done
)

// record is what the registry knows of a node.
type record struct {
	Node  do.ID  `json:"node"`
	Name  string `json:"name"`
	Epoch uint64 `json:"epoch"`
	State string `json:"state"`
	Beat  uint64 `json:"beat"` // counts renewals
	By    do.ID  `json:"by"`   // of a dead node: the node that runs its will
	Done  bool   `json:"done"` // of a dead node: its will has been run

	Replaceable bool `json:"replaceable,omitempty"` // see NodeConfig
	Daemon      bool `json:"daemon,omitempty"`      // it serves a bus, by which other nodes may be connected

	Bus string `json:"bus,omitempty"` // host:port of that

	Revision uint64 `json:"revision"` // for the next compare-and-set; 0: there is no record

	term uint64 // of the registrar from whom this node heard of it
}

// errLost says that a compare-and-set found another revision.
var errLost = errors.New("compare-and-set lost")

// registry is a node's access to the registrar of its cluster.
type registry struct {
	conn    *nats.Conn
	cluster string
	term    atomic.Uint64 // the highest that was heard of
	heardAt atomic.Int64  // when something was heard, unix nanoseconds
}

// request asks the registrar.
func (r *registry) request(ctx context.Context, op registryOp, rec *record) (*registryAnswer, error) {
	return r.send(ctx, registryRequest{Op: op, Record: rec})
}

func (r *registry) send(ctx context.Context, q registryRequest) (*registryAnswer, error) {
	q.Term = r.term.Load()
	b, err := json.Marshal(&q)
	if err != nil {
		return nil, err
	}
	m, err := r.conn.RequestWithContext(ctx, registrySubject(r.cluster), b)
	if err != nil {
		return nil, err
	}
	a := &registryAnswer{}
	if err := json.Unmarshal(m.Data, a); err != nil {
		return nil, err
	}
	r.heard(a.Term)
	if a.Lost {
		return nil, errLost
	}
	return a, nil
}

// heard notes that there is a registrar with this term.
func (r *registry) heard(term uint64) {
	r.heardAt.Store(time.Now().UnixNano())
	for {
		old := r.term.Load()
		if old >= term || r.term.CompareAndSwap(old, term) {
			return
		}
	}
}

// silent returns for how long nothing was heard of the registry.
func (r *registry) silent() time.Duration { return time.Since(time.Unix(0, r.heardAt.Load())) }

// open waits until there is a registry. claim is called while nobody keeps it. Only a cluster of the first release has it in JetStream.
func (r *registry) open(ctx context.Context, claim func() error) error {
	for wait := time.Millisecond; ; wait = min(2*wait, reconnectWait) { // who claims it has it at once
		err := r.probe(ctx)
		if err == nil || errors.Is(err, ErrProtocol) {
			return err
		}
		if err := claim(); err != nil {
			return err
		}
		if err := pause(ctx, wait); err != nil {
			return err
		}
	}
}

// probe returns an error if nobody answers for the registry.
func (r *registry) probe(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, silence)
	defer cancel()
	_, err := r.request(ctx, opList, &record{}) // no node has this id
	if errors.Is(err, nats.ErrNoResponders) {
		m, err := r.conn.RequestWithContext(ctx, "$JS.API.INFO", nil)
		if err == nil && !bytes.Contains(m.Data, []byte(older)) {
			return fmt.Errorf("messagedirector: join: %w: the otpd of the cluster is older than this process; build both from the same release", ErrProtocol)
		}
	}
	return err
}

// nextEpoch returns an epoch that no node had before.
func (r *registry) nextEpoch(ctx context.Context) (uint64, error) {
	a, err := r.request(ctx, opEpoch, nil)
	if err != nil {
		return 0, fmt.Errorf("messagedirector: next epoch: %w", err)
	}
	return a.Epoch, nil
}

// swap replaces the record if it still has rec's revision, else it returns errLost.
func (r *registry) swap(ctx context.Context, rec *record) error { return r.write(ctx, rec, false) }

// write is swap with registryRequest.Certain.
func (r *registry) write(ctx context.Context, rec *record, certain bool) error {
	a, err := r.send(ctx, registryRequest{Op: opSwap, Record: rec, Certain: certain})
	if err != nil {
		return fmt.Errorf("messagedirector: write node %s: %w", rec.Node, err)
	}
	rec.Revision = a.Records[0].Revision
	return nil
}

// get returns a node's record, nil if there is none.
func (r *registry) get(ctx context.Context, node do.ID) (*record, error) {
	a, err := r.request(ctx, opList, &record{Node: node})
	if err != nil {
		return nil, fmt.Errorf("messagedirector: read node %s: %w", node, err)
	}
	if len(a.Records) == 0 {
		return nil, nil
	}
	return a.Records[0], nil
}

// remove deletes the record if it still has rec's revision.
func (r *registry) remove(ctx context.Context, rec *record) error {
	if _, err := r.request(ctx, opRemove, rec); err != nil && !errors.Is(err, errLost) {
		return fmt.Errorf("messagedirector: forget node %s: %w", rec.Node, err)
	}
	return nil
}
