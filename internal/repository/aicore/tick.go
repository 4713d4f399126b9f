package aicore

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// tickSets joins the consecutive sets of a tick to one SetEach for each State.
type tickSets struct {
	open   []openSets // in the outbox, with no other message behind them
	values []byte     // memory for their values, which is never used again
	expect int        // sets in the last message
}

type openSets struct {
	shard do.Partition
	body  *wire.SetEach
	bytes int
}

const (
	// setEachMost is the size at which a SetEach is full, in bytes. The State can start on it while the next one is on the bus.
	setEachMost = 256 << 10
	// setSize is about what a set takes on the bus besides its values.
	setSize = 32
	// valuesChunk is how much memory for values is allocated at once.
	valuesChunk = 8 << 10
)

// close keeps later sets from joining the open messages.
func (t *tickSets) close() {
	if len(t.open) > 0 {
		t.expect = len(t.open[0].body.Sets)
		clear(t.open)
		t.open = t.open[:0]
	}
}

// sendInTick sends a copy of a set to the State of a shard.
func (l *clusterLink) sendInTick(shard do.Partition, set wire.Set, phase wire.Phase) {
	t, i := &l.ticks, 0
	if len(t.open) > 0 && t.open[0].body.Phase != phase {
		t.close()
	}
	for i < len(t.open) && t.open[i].shard != shard {
		i++
	}
	if i == len(t.open) {
		t.open = append(t.open, openSets{shard: shard, body: &wire.SetEach{Sets: make([]wire.Set, 0, t.expect), Phase: phase}})
		l.out.SendTo(do.ObjectChannel(set.DO), l.channel, t.open[i].body)
	}
	size := len(set.Fields)
	if cap(t.values)-len(t.values) < size {
		t.values = make([]byte, 0, max(valuesChunk, size))
	}
	at := len(t.values)
	t.values = append(t.values, set.Fields...)
	set.Fields = t.values[at : at+size : at+size]
	open := &t.open[i]
	open.body.Sets = append(open.body.Sets, set)
	if open.bytes += setSize + size; open.bytes >= setEachMost {
		t.close()
	}
}

// receiveDoneEach settles sets of a tick.
func (a *AI) receiveDoneEach(b *wire.DoneEach) {
	for _, set := range b.Sets {
		w, ok := a.Requests.Open[set.Context].(*repository.Write)
		if !ok || !w.Copied {
			continue
		}
		lost := w.Settled
		a.applied(w, &wire.Done{Context: set.Context, Of: wire.TypeSetFields, DO: w.Lead().ID, Version: set.Version, Now: set.Now})
		if !lost {
			a.Writes.Recycle(w)
		}
	}
}
