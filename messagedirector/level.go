package messagedirector

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/otpd/otpd/wire"
)

// ErrProtocol says that a process and its cluster are of releases that do not understand each other.
var ErrProtocol = errors.New("the releases are incompatible")

// helloProtocol is this release's wire.BusHello.Protocol. A process of 0.7.0 announces 2, and judges a peer of another
// kind by that number alone: it accepts a difference of one. So the number rises with each level.
const helloProtocol = uint64(wire.NewestLevel) - 4

// SetLevel tells a daemon's director the level of its world. Any goroutine may call it.
func (d *Director) SetLevel(level wire.Level) { d.level.Store(uint64(level)) }

// Level returns the level that the roles of a daemon have to write. Without SetLevel it is the newest.
func (d *Director) Level() wire.Level { return cmp.Or(wire.Level(d.level.Load()), wire.NewestLevel) }

// hello returns what this node says about itself.
func (n *Node) hello() *wire.BusHello {
	hello := &wire.BusHello{
		Protocol: helloProtocol, Name: n.config.Name, Clock: n.director.Now().UnixNano(),
		Speaks: uint64(wire.NewestLevel), Oldest: wire.OldestLevel,
	}
	if n.serves != nil {
		hello.Daemon = uint64(n.director.Level())
	}
	return hello
}

// greet queues the first packet to a peer. hosts says whether this node has partitions.
func (n *Node) greet(p *peer, hosts bool) {
	hello := n.hello()
	hello.Partitions = hosts
	if p.beforeLevels { // it would accept helloProtocol, and join a cluster that it does not understand
		hello.Protocol = hello.Speaks
	}
	p.queue(hello)
}

// greeted handles the first packet of a peer. If the two do not understand each other, the one that joined later ends.
// Called under the director's mu.
func (n *Node) greeted(p *peer, hello *wire.BusHello) {
	if err := checkLevels(n.hello(), hello); err != nil {
		n.log.Error("node is incompatible", "node", p.id, "name", p.name, "err", err)
		if p.epoch < n.epoch {
			n.end(fmt.Errorf("messagedirector: node %s: %w", label(n.config.Name, n.id), err))
		}
		return
	}

	p.speaks = wire.Level(hello.Speaks)
	n.greetFollower(p)
}

// checkLevels returns an error unless two processes can work together. Both come to the same result.
func checkLevels(own, theirs *wire.BusHello) error {
	if err := checkNotBehind(own, theirs); err != nil {
		return err
	}
	return checkNotBehind(theirs, own)
}

// checkNotBehind returns an error if process a is too far behind process b. An AI program may be one level behind its
// world, because States answer it in the forms that it uses. A daemon has to read all that other daemons write. Their
// levels differ for a moment while the world's is raised.
func checkNotBehind(a, b *wire.BusHello) error {
	isDaemon, newest := a.Daemon != 0, wire.Level(a.Speaks)

	switch {
	case newest < b.Oldest && isDaemon:
		return fmt.Errorf("%w: the daemon %q is too old for %q, which speaks %v: upgrade the daemon",
			ErrProtocol, a.Name, b.Name, levelsOf(b))
	case newest < b.Oldest:
		return fmt.Errorf("%w: %q is too old for %q, which speaks %v: rebuild %[2]q with the newer otpd",
			ErrProtocol, a.Name, b.Name, levelsOf(b))
	case isDaemon && wire.Level(a.Daemon) < b.Oldest:
		return fmt.Errorf("%w: the world of %q is at level %d, and %q speaks %v: finish the last upgrade first",
			ErrProtocol, a.Name, a.Daemon, b.Name, levelsOf(b))
	case isDaemon && newest < wire.Level(b.Daemon):
		return fmt.Errorf("%w: the daemon %q speaks %v, and %q is at level %d: start it with the release of the others",
			ErrProtocol, a.Name, levelsOf(a), b.Name, b.Daemon)
	}
	return nil
}

func levelsOf(hello *wire.BusHello) wire.Levels {
	return wire.Levels{Oldest: hello.Oldest, Newest: wire.Level(hello.Speaks)}
}
