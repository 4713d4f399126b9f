package clientagent

import (
	"slices"

	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/wire"
)

// Each viewer of a hidden object has got other values of it, so the agent records the bases of each. They are only
// values which that viewer was sent during its present view: a difference tells nothing of the time before.

// hiddenBases has the bases of one latest field while its object is hidden.
type hiddenBases struct {
	number  uint64 // of the field's newest value, counted from 1
	past    pastValues
	viewers []viewerBases // by knownObject.view; it may be shorter than object.viewers

	// The last difference, which most viewers share, and the numbers of its two values.
	diff             []int64
	diffFrom, diffTo uint64
}

// viewerBases are the last two values that a client got on its stream, which it keeps.
type viewerBases struct {
	newer, older sentBase
	period       int64 // of rebaseEvery, in which the newer one was sent
}

type sentBase struct {
	value uint64 // its number; 0: there is none
	frame uint64 // number of its ClientSmall
}

// inDatagram returns the number of the value that the client takes as the base in a datagram with a frame number, or 0.
func (b *viewerBases) inDatagram(frame uint64) uint64 {
	switch {
	case b.newer.frame <= frame:
		return b.newer.value
	case b.older.frame <= frame:
		return b.older.value
	}
	return 0
}

// basesOf returns the bases of a viewer.
func (lf *latestField) basesOf(k *knownObject) *viewerBases {
	if lf.hidden == nil {
		lf.hidden = &hiddenBases{number: 1}
	}

	h := lf.hidden
	for len(h.viewers) <= int(k.view) {
		h.viewers = append(h.viewers, viewerBases{})
	}
	return &h.viewers[k.view]
}

// difference returns how r, the newest value, differs from the value with a number. It is empty if r must go whole.
func (h *hiddenBases) difference(from uint64, r *wire.SmallRecord) []int64 {
	if from == 0 {
		return nil
	}

	if from != h.diffFrom || h.number != h.diffTo {
		h.diffFrom, h.diffTo = from, h.number
		h.diff = h.diff[:0]
		if base := h.past.find(from, 0); base != nil && base.number == from {
			h.diff, _ = wire.AppendDiff(h.diff, r.Serial-base.serial, h.past.value(base), r.Value)
		}
	}
	return h.diff
}

// forgetHiddenBases has the next values of a hidden object sent whole to one session. It may be called on nil.
func (k *knownObject) forgetHiddenBases() {
	if k == nil || k.view < 0 || !k.o.hidden {
		return
	}

	for i := range k.o.latest {
		if lf := &k.o.latest[i]; lf.hidden != nil {
			*lf.basesOf(k) = viewerBases{}
		}
	}
}

// removeHiddenBases is called before the object's last viewer takes the place of this one.
func (k *knownObject) removeHiddenBases() {
	last := k.o.viewers[len(k.o.viewers)-1]
	for i := range k.o.latest {
		if lf := &k.o.latest[i]; lf.hidden != nil {
			moved := *lf.basesOf(last)
			lf.hidden.viewers[k.view] = moved
			lf.hidden.viewers = lf.hidden.viewers[:last.view]
		}
	}
}

// dropHiddenBases is called when an object shows itself, since its feed will give the clients other bases.
func (o *object) dropHiddenBases() {
	for i := range o.latest {
		o.latest[i].hidden = nil
	}
}

// arrivedFrames estimates which ClientSmall frames of the stream a client has, even after a retransmission.
type arrivedFrames struct {
	upTo, next uint64
	period     int64 // of baseTransit, in which next was the number of the last frame
}

// arrivedAt returns the frame number for the datagrams with hidden objects.
func (s *smallFrames) arrivedAt(now int64) uint64 {
	if period := now / baseTransit; period != s.arrived.period {
		s.arrived = arrivedFrames{upTo: s.arrived.next, next: s.number, period: period}
	}
	return s.arrived.upTo
}

// getsHiddenSmall reports whether a marked value is for hiddenValues.
func (k *knownObject) getsHiddenSmall(lf *latestField) bool {
	return k.o.hidden && !k.owned && k.t.readsSmall() && len(lf.frame)-int(lf.head) <= wire.MaxSmallValue
}

// hiddenValues collects the values of hidden objects for one viewer, and sends them as small values.
type hiddenValues struct {
	values []hiddenValue
	order  []uint64 // for each value, its alias and then its index in values
}

type hiddenValue struct {
	k     *knownObject
	field *latestField
	sure  bool // it must not go into a datagram
}

func (hs *hiddenValues) add(v hiddenValue) {
	hs.order = append(hs.order, uint64(v.k.o.alias)<<32|uint64(len(hs.values)))
	hs.values = append(hs.values, v)
}

// send sends what was added. Ascending aliases make the records small.
func (hs *hiddenValues) send(c *connection) {
	if len(hs.values) == 0 {
		return
	}
	slices.Sort(hs.order)

	now, datagrams := c.output.now, c.mayUseDatagrams()
	period, arrived := now/rebaseEvery, c.small.arrivedAt(now)
	var lastOnStream, lastInDatagram wire.SmallRecord
	for _, key := range hs.order {
		v := &hs.values[uint32(key)]
		lf, bases := v.field, v.field.basesOf(v.k)
		r := wire.SmallRecord{Alias: uint32(key >> 32), Field: lf.number, Serial: lf.serial, Value: lf.frame[lf.head:]}

		if datagrams && !v.sure && bases.period == period && len(c.out.Datagrams) < maxDatagrams*transport.MaxDatagram {
			r.Diff = lf.hidden.difference(bases.inDatagram(arrived), &r)
			c.openDatagram(&r, frameNumbers{arrived, arrived + 1})
			c.out.Datagrams = c.small.datagram.add(c.out.Datagrams, &r, &lastInDatagram)
			c.out.Ends[len(c.out.Ends)-1] = len(c.out.Datagrams)
			continue
		}

		r.Diff = lf.hidden.difference(bases.newer.value, &r)
		from := len(c.out.Stream)
		begun := c.openStream()
		c.out.Stream = c.small.stream.add(c.out.Stream, &r, &lastOnStream)
		c.noteBatches(from, begun)

		lf.hidden.past.add(&feedValue{number: lf.hidden.number, serial: lf.serial}, r.Value)
		*bases = viewerBases{newer: sentBase{lf.hidden.number, c.small.number}, older: bases.newer, period: period}
	}

	c.output.stats.SmallValues += uint64(len(hs.values))
	clear(hs.values)
	hs.values, hs.order = hs.values[:0], hs.order[:0]
}
