package messagedirector

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/registry"
)

// Arbiter decides which daemon of a cluster keeps the registry. It is asked when a cluster begins, and when the one that has the
// registry does not answer any more.
type Arbiter interface {
	// Claim gives the registry to this daemon, with a term that is higher than all before. The term is 0 if another one has held the
	// registry within patience, unless most daemons have asked for it since. A daemon that is new knows no node, so it only gets the registry if no other daemon is alive.
	Claim(ctx context.Context, patience time.Duration, isNew bool) (term uint64, err error)
	// Hold keeps the registry. It returns false if another node has it.
	Hold(ctx context.Context, term uint64) (bool, error)
}

// barring is an Arbiter that carries out all of a registry.Hold. With any other, a leader and the daemons that it is cut off from can
// declare each other dead if these are late with their claims.
type barring interface {
	HoldAgainst(ctx context.Context, term uint64, daemons []do.ID) (bool, error)
}

// errLost says that a compare-and-set found another revision.
var errLost = errors.New("compare-and-set lost")

// registrar is a node's connection to the registrar of its cluster.
type registrar struct {
	conn    *nats.Conn
	subject string // of requests
}

// Added to the subject of requests, these are the subjects of registry.Change and registry.Vote.
const (
	changes = ".changes"
	votes   = ".votes"
)

// Processes of the first release look for the registry in JetStream, at firstRelease. They quote older in an error and end.
const (
	firstRelease = "$JS.API.>"
	older        = "this process is older than the otpd of its cluster: build it from the same release"
)

// refuseFirst tells a process of the first release that it is too old, by an error of the kind that it expects.
func refuseFirst(m *nats.Msg) {
	_ = m.Respond([]byte(`{"error":{"code":400,"err_code":10023,"description":"` + older + `"}}`)) // an error means that it did not ask
}

// publish sends what may be lost.
func (r *registrar) publish(subject string, v any) {
	if b, err := json.Marshal(v); err == nil {
		_ = r.conn.Publish(subject, b)
	}
}

func (r *registrar) send(ctx context.Context, q registry.Request) (a registry.Answer, err error) {
	b, err := json.Marshal(&q)
	if err != nil {
		return a, err
	}
	m, err := r.conn.RequestWithContext(ctx, r.subject, b)
	if err == nil {
		err = json.Unmarshal(m.Data, &a)
	}
	if err != nil {
		return a, fmt.Errorf("messagedirector: registry: %s: %w", q.Op, err)
	}
	return a, nil
}

// open waits until there is a registry, or until this daemon has won the election to begin one.
func (n *Node) open(ctx context.Context) (election uint64, err error) {
	for wait := time.Millisecond; ; wait = min(2*wait, reconnectWait) {
		if err := n.registry.probe(ctx); err == nil || errors.Is(err, ErrProtocol) {
			return 0, err
		}
		n.goElsewhere()
		switch {
		case n.arbiter != nil:
			limited, cancel := context.WithTimeout(ctx, registry.ArbiterTime)
			election, err = n.arbiter.Claim(limited, registry.Patience, true)
			cancel()
		case n.serves != nil:
			election = uint64(time.Now().UnixMicro()) // higher than that of the daemon before
		}
		if election != 0 {
			return election, nil
		}
		if late := pause(ctx, wait); late != nil {
			return 0, errors.Join(late, err)
		}
	}
}

// probe returns an error if nobody answers for the registry. Only a cluster of the first release has it in JetStream.
func (r *registrar) probe(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, registry.Silence)
	defer cancel()
	_, err := r.get(ctx, do.ID{})
	if errors.Is(err, nats.ErrNoResponders) {
		m, err := r.conn.RequestWithContext(ctx, "$JS.API.INFO", nil)
		if err == nil && !bytes.Contains(m.Data, []byte(older)) {
			return fmt.Errorf("messagedirector: join: %w: the otpd of the cluster is older than this process; build both from the same release", ErrProtocol)
		}
	}
	return err
}

// swap replaces the record if it still has rec's revision, else it returns errLost.
func (r *registrar) swap(ctx context.Context, rec *registry.Record) error {
	a, err := r.send(ctx, registry.Request{Op: registry.OpSwap, Record: rec})
	if err != nil {
		return err
	}
	if len(a.Records) == 0 {
		return fmt.Errorf("messagedirector: write node %s: %w", rec.Node, errLost)
	}
	*rec = a.Records[0]
	return nil
}

// get returns a node's record, nil if there is none.
func (r *registrar) get(ctx context.Context, node do.ID) (*registry.Record, error) {
	a, err := r.send(ctx, registry.Request{Op: registry.OpList, Record: &registry.Record{Node: node}})
	if err != nil || len(a.Records) == 0 {
		return nil, err
	}
	return &a.Records[0], nil
}
