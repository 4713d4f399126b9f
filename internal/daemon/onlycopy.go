package daemon

import (
	"context"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon/placement"
)

// copyChannel is subscribed by the daemon that has a complete standby of a shard. Nothing is sent there.
func copyChannel(shard int) do.Channel {
	return do.ControlOf(do.RoleDatabase, do.WellKnown(uint64(1+shard)<<16+5820))
}

// reportCopies tells the other daemons which shards this one can take over, and the registry which daemons nobody can
// replace.
func (p *placer) reportCopies(view placement.View) {
	copies := p.core.Copies()
	for shard := range p.shards {
		if has := slices.Contains(copies, shard); has != slices.Contains(p.copies, shard) {
			p.subscribe(copyChannel(shard), has)
		}
	}
	p.copies = copies

	p.c.d.node.ReportOnlyCopies(view.OnlyCopies())
}

// allCopies returns the shards that each daemon can take over.
func (p *placer) allCopies() map[do.ID][]int {
	all := map[do.ID][]int{p.c.d.node.ID(): p.copies}
	for shard := range p.shards {
		daemons, _ := p.c.d.director.Subscribers(copyChannel(shard))
		for _, id := range daemons {
			all[id] = append(all[id], shard)
		}
	}
	return all
}

// saveUnclaimed saves the world of a daemon that was declared dead, unless another daemon has it by now. It is called
// when run has returned.
func (p *placer) saveUnclaimed() {
	d := p.c.d
	work, ok := p.core.LastSave()
	if !ok || !d.cfg.keepsWorld() {
		return
	}

	switch done := p.do(context.Background(), work); {
	case done.Err == nil:
		d.log.Info("no other daemon has taken the world, so it was saved for the next one")
	case !done.Deposed:
		d.log.Warn("the world was not saved: its objects in memory are lost unless it has a standby", "err", done.Err)
	}
}
