package cluster

import (
	"context"
	"fmt"

	"github.com/otpd/otpd/internal/messagedirector"
	"github.com/otpd/otpd/wire"
)

// enter gives a part its place on one of the nodes, in turn.
func (c *Cluster) enter(p *Part) {
	if n := len(c.cfg.Nodes); n > 0 {
		p.place = c.cfg.Nodes[c.joined%n].Join(p.Name)
		c.joined++
	}
}

// overBus sends a message by way of the part's node. When it returns, the message has arrived everywhere, or has taken effect. So there
// is only one order in which anything can happen.
func (c *Cluster) overBus(from *Part, m wire.Message) {
	from.place.Route([]wire.Message{m})
	c.collect(from.place)
}

// collect takes what has arrived at all parts since the last time.
func (c *Cluster) collect(sender *messagedirector.Participant) {
	if err := sender.Sync(context.Background()); err != nil {
		panic(fmt.Sprintf("cluster: %s: %v", sender.Name(), err))
	}
	for _, p := range c.parts {
		var batch []wire.Message
		if _, err := p.place.Inbox().Take(&batch); err != nil {
			panic(fmt.Sprintf("cluster: %s: %v", p.Name, err))
		}
		for _, m := range batch {
			c.queue = append(c.queue, delivery{nil, p, m})
		}
	}
}

// Close frees the nodes.
func (c *Cluster) Close() {
	for _, p := range c.parts {
		if p.place != nil {
			p.place.Leave()
		}
	}
}
