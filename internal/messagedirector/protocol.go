package messagedirector

import (
	"errors"
	"fmt"

	"github.com/otpd/otpd/wire"
)

// ErrProtocol says that a process and its cluster are of releases that do not understand each other.
var ErrProtocol = errors.New("the releases are incompatible")

// helloProtocol is the bus protocol that a node announces. AI binaries of version 1 refuse a peer that announces more than 2, so later
// versions are agreed on by wire.AskShard, and the packets stay those of version 2.
const helloProtocol = 2

// speaks checks a node's version of a protocol. Each release also understands the version before its own.
func speaks(name, protocol string, theirs, own uint64) error {
	if theirs+1 >= own && theirs <= own+1 {
		return nil
	}
	return fmt.Errorf("%w: %s speaks version %d of the %s protocol, this process version %d; build both from the same release, or from two that follow each other",
		ErrProtocol, name, theirs, protocol, own)
}

// daemonProtocol returns the node's version of the protocol among daemons, or 0 if it is no daemon.
func (n *Node) daemonProtocol() uint64 {
	if n.serves == nil {
		return 0
	}
	return wire.DaemonProtocol
}

// greeted handles the first packet of a peer. If the two do not understand each other, the one that joined later ends. Called
// under the director's mu.
func (n *Node) greeted(p *peer, hello *wire.BusHello) {
	err := speaks(p.name, "bus", hello.Protocol, helloProtocol)
	if own := n.daemonProtocol(); err == nil && own != 0 && hello.Daemon != 0 { // the database refuses daemons without a version
		err = speaks(p.name, "daemon", hello.Daemon, own)
	}
	if err != nil {
		n.log.Error("node is incompatible", "node", p.id, "name", p.name, "err", err)
		if p.epoch < n.epoch {
			n.end(fmt.Errorf("messagedirector: node %s: %w", label(n.config.Name, n.id), err))
		}
		return
	}
	if hello.Protocol < stampProtocol {
		n.greetOld(p)
	}
	p.compareClocks(hello.Clock, n.director.Now())
}
