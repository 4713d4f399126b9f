package messagedirector

import (
	"cmp"
	"fmt"

	"github.com/otpd/otpd/wire"
)

// SetLevel tells a daemon's director the level of its world. Any goroutine may call it.
func (d *Director) SetLevel(level wire.Level) { d.level.Store(uint64(level)) }

// Level returns the level that the roles of a daemon have to write. Without SetLevel it is the newest.
func (d *Director) Level() wire.Level { return cmp.Or(wire.Level(d.level.Load()), wire.NewestLevel) }

// hello returns the first packet to a peer.
func (n *Node) hello(hosts bool) *wire.BusHello {
	hello := &wire.BusHello{
		Protocol: helloProtocol, Name: n.config.Name, Partitions: hosts, Clock: n.director.Now().UnixNano(),
		Speaks: wire.BusProtocol,
	}
	if n.serves != nil {
		hello.Daemon, hello.Oldest = uint64(n.director.Level()), wire.OldestLevel
	}
	return hello
}

// checkLevels returns an error unless each of two daemons reads the level that the other writes. The two levels differ
// for a moment while the world's is raised. Both daemons come to the same result.
func checkLevels(own, theirs *wire.BusHello) error {
	if own.Daemon == 0 || theirs.Daemon == 0 { // the database refuses daemons without a version
		return nil
	}

	if theirs.Oldest == 0 {
		return fmt.Errorf("%w: %s speaks version %d of the daemon protocol, this process version %d: "+
			"stop all daemons of one release before you start those of another",
			ErrProtocol, theirs.Name, theirs.Daemon, own.Daemon)
	}

	if levelsOf(own).Has(wire.Level(theirs.Daemon)) && levelsOf(theirs).Has(wire.Level(own.Daemon)) {
		return nil
	}
	return fmt.Errorf("%w: %s is at level %d and speaks %v, and this daemon is at level %d and speaks %v: "+
		"start it with the release of the others",
		ErrProtocol, theirs.Name, theirs.Daemon, levelsOf(theirs), own.Daemon, levelsOf(own))
}

func levelsOf(hello *wire.BusHello) wire.Levels {
	return wire.Levels{Oldest: hello.Oldest, Newest: wire.Level(hello.Speaks)}
}
