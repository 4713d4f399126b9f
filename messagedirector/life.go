package messagedirector

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/otpd/otpd/messagedirector/registry"
	"github.com/otpd/otpd/wire"
)

// ErrNode says that the director is a node of a cluster already.
var ErrNode = errors.New("the director is a node already")

// enter adds the node to its director and to the registry, and starts its goroutines.
func (n *Node) enter(ctx context.Context) error {
	n.registry = &registrar{conn: n.leases, subject: "otp." + n.config.Cluster + ".registry"}
	election, err := n.open(ctx)
	if err == nil && election == 0 && !n.config.After.IsZero() {
		err = n.succeed(ctx, n.config.After)
	}
	if err != nil {
		return err
	}
	if election == 0 {
		if err := n.askTime(ctx); err != nil {
			return fmt.Errorf("messagedirector: join: %w", err)
		}
	}
	d := n.director
	n.locked(func() {
		if err = ErrNode; d.node == nil {
			err = nil
			n.attach()
		}
	})
	if err != nil {
		return fmt.Errorf("messagedirector: join: %w", err)
	}
	k, err := n.register(ctx, election)
	if err != nil {
		n.locked(func() { d.node = nil })
		return fmt.Errorf("messagedirector: join: %w", err)
	}
	n.work.Go(n.countPeriods)
	go n.live(k)
	return nil
}

// attach makes this the node of its director, whose participants may be older. Called under the director's mu.
func (n *Node) attach() {
	d := n.director
	d.node = n
	d.period.Add(1)
	n.noteOwn(d.table.Covered())
}

// register takes an epoch, starts to receive packets and enters the registry. From then on other nodes send packets.
func (n *Node) register(ctx context.Context, election uint64) (*keeper, error) {
	cfg := registry.Config{Lease: n.config.Lease, Arbiter: n.arbiter != nil, Election: election, Own: registry.Record{
		Node: n.id, Name: n.config.Name, State: registry.Alive, Replaceable: n.config.Replaceable, Daemon: n.serves != nil, Role: n.config.Role,
		Program: registry.Program(n.config.Program), SharesTime: true,
	}}
	if n.serves != nil {
		cfg.Own.Bus = n.to.hosts
	}
	k, err := newKeeper(n)
	if err = errors.Join(err, n.listen(), n.answers(), n.conn.FlushWithContext(ctx)); err != nil {
		return nil, err
	}
	if election == 0 {
		a, err := n.registry.send(ctx, registry.Request{Op: registry.OpEpoch})
		if cfg.Own.Epoch = a.Epoch; err == nil {
			err = n.registry.swap(ctx, &cfg.Own)
		}
		if err != nil {
			return nil, err
		}
	}
	k.core = registry.NewKeeper(cfg)
	n.locked(func() { n.epoch = k.core.Own().Epoch })
	return k, nil
}

// live renews the node's lease until the node ends, and then ends everything else.
func (n *Node) live(k *keeper) {
	cause := k.run(n.life)
	n.cancel()

	d := n.director
	d.mu.Lock()
	n.err = cmp.Or(n.err, cause)
	if n.orphaned.Load() && (errors.Is(n.err, ErrEpochDead) || errors.Is(n.err, ErrCut)) {
		n.err = DaemonStopped{n.err}
	}
	cause = n.err
	left := n.left
	d.mu.Unlock()
	d.fail(cause)

	d.mu.Lock()
	for _, p := range slices.Clone(n.peers) {
		n.part(p, cause.Error())
	}
	d.node = nil
	d.mu.Unlock()
	if errors.Is(cause, ErrClosed) {
		n.log.Info("node ended", "epoch", n.epoch)
	} else {
		n.log.Info("node ended", "epoch", n.epoch, "err", cause)
	}
	n.work.Wait()
	_ = n.inbound.Unsubscribe() // an error only means that it has ended already
	if left {
		n.sign(k.core)
	}
	n.hangUp()
	<-n.deaf
	closeAll(n.closing)
	close(n.ended)
}

// sign records in the registry that this node said goodbye. Without that its lease runs out, and another node runs its will.
func (n *Node) sign(k *registry.Keeper) {
	if !n.leases.IsConnected() {
		return // its lease will run out
	}
	ctx, cancel := context.WithTimeout(context.Background(), n.config.Lease)
	defer cancel()
	if k.Keeps() != 0 {
		n.registry.publish(n.registry.subject+changes, k.Leave())
		_ = n.leases.FlushWithContext(ctx) // else its lease runs out
		return
	}
	left := k.Own()
	left.State = registry.Left
	err := n.registry.swap(ctx, &left)
	if errors.Is(err, errLost) { // to an interrupted renewal of this node, or to a node that declared it dead
		var now *registry.Record
		if now, err = n.registry.get(ctx, n.id); now != nil && now.State == registry.Alive {
			left.Revision = now.Revision
			err = n.registry.swap(ctx, &left)
		}
	}
	if err != nil {
		n.log.Warn("could not record this node's departure", "err", err)
	}
}

// Close leaves the cluster: all participants leave, which routes their post-removes, the peers are sent a goodbye, and the node
// ends with ErrClosed. When ctx ends, Close does not wait for the peers any longer.
func (n *Node) Close(ctx context.Context) error {
	d := n.director
	d.mu.Lock()
	participants := slices.Clone(d.participants)
	d.mu.Unlock()
	for _, p := range participants {
		d.remove(p, ErrClosed)
	}
	n.passOn(ctx)
	var err error
	select {
	case <-n.ended:
	default:
		err = n.goodbye(ctx)
	}
	d.mu.Lock()
	if n.err == nil {
		n.err = fmt.Errorf("messagedirector: node %s: %w", label(n.config.Name, n.id), ErrClosed)
		n.left = err == nil
	}
	d.mu.Unlock()
	n.cancel()
	<-n.ended
	if errors.Is(err, errUnheard) {
		return nil
	}
	return err
}

// goodbye tells every peer that this node ends. Without a connection it returns nats.ErrDisconnected.
func (n *Node) goodbye(ctx context.Context) error {
	err := nats.ErrDisconnected
	if n.conn.IsConnected() {
		err = n.sayGoodbye(ctx)
	}
	switch {
	case err == nil:
		return nil
	case errors.Is(err, nats.ErrConnectionClosed), !n.conn.IsConnected(): // what nats.go may return if the connection is lost meanwhile
		err = nats.ErrDisconnected
	}
	return fmt.Errorf("messagedirector: close: %w", err)
}

// errUnheard says that a peer has not acknowledged the goodbye. Nothing is lost: the lease runs out, and another node runs the
// will.
var errUnheard = errors.New("not everybody has heard the goodbye")

// sayGoodbye sends a goodbye to every peer, after the post-removes of the participants, and waits until they have acknowledged it.
// It does not wait long for a peer that acknowledges nothing.
func (n *Node) sayGoodbye(ctx context.Context) error {
	d := n.director
	d.mu.Lock()
	peers := slices.Clone(n.peers)
	for _, p := range peers {
		p.queue(&wire.BusGoodbye{Reason: "closed"})
	}
	d.mu.Unlock()
	look := time.NewTicker(reconnectWait) // a silent peer causes no event
	defer look.Stop()
	acked, since := uint64(0), n.now()
	for len(peers) > 0 {
		select {
		case <-peers[0].goodbyeAcked:
			peers = peers[1:]
		case <-peers[0].stop: // the peer is gone
			peers = peers[1:]
		case <-look.C:
			sum := uint64(0)
			for _, p := range peers {
				sum += p.taken()
			}
			switch {
			case !n.conn.IsConnected():
				return nats.ErrDisconnected
			case sum != acked:
				acked, since = sum, n.now()
			case n.now()-since > patience:
				return errUnheard
			}
		case <-n.ended:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// meetAll waits until the nodes that were in the registry have sent their subscriptions and applied this node's. It waits for one
// lease at most: a node that has not answered by then is dead or will be declared dead.
func (n *Node) meetAll(ctx context.Context) error {
	late := time.NewTimer(n.config.Lease)
	defer late.Stop()
	for {
		met, changed, err := n.met()
		if met || err != nil {
			return err
		}
		select {
		case <-changed:
		case <-late.C:
			return nil
		case <-ctx.Done():
			return fmt.Errorf("messagedirector: join: %w", ctx.Err())
		}
	}
}

func (n *Node) met() (met bool, changed <-chan struct{}, err error) {
	n.director.mu.Lock()
	defer n.director.mu.Unlock()
	met = n.listed
	for _, p := range n.peers {
		met = met && p.synced && p.told
	}
	return met, n.changed, n.err
}
