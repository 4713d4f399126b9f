package cluster

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// Last returns the objects of each State, as a daemon writes them into its world file. The cluster must not be used afterwards.
func (c *Cluster) Last() (replicas []*wire.Replica) {
	for _, s := range c.shard {
		replicas = append(replicas, s.Images().All())
	}
	return replicas
}

// restore gives a State its part of Config.World.
func (c *Cluster) restore(state *Part, partitions []do.Partition) {
	if c.cfg.World == nil {
		return
	}
	mine := *c.cfg.World
	mine.Images = slices.DeleteFunc(slices.Clone(mine.Images), func(img wire.Image) bool { return !slices.Contains(partitions, img.Entry.DO.Partition()) })
	c.Route(state, state.step(wire.Message{Body: &wire.Tick{Unix: c.now}})) // the objects wait for their AIs from now on
	c.Route(state, state.step(wire.Message{Body: &mine}))
}
