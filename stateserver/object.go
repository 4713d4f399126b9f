package stateserver

import (
	"encoding/binary"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rules/serials"
	"github.com/otpd/otpd/wire"
)

// object is a DistributedObject in memory. There may be millions, so fields that only few objects need are in extra.
type object struct {
	id     do.ID
	inc    do.Incarnation
	n, m   uint32 // the version, with inc
	class  *class
	place  *place // nil if it has no location
	ai     do.Channel
	values []byte // see value
	extra  *extra // nil if all its fields are zero

	at      uint32 // its index in place.members
	arrived uint32 // n of the last ChangingLocation; a foreign parent has to acknowledge it before the object enters
	serial  uint16 // counts updates of latest fields

	explicit bool // the AI was set, not inherited (rule 41)
	watched  bool // moves are also sent to the children's channel, because an agent asked for it: see also hasWatchers
	entered  bool // EnterLocation was sent for its location, and it is in its parent's list
}

// extra has the fields that only few objects need.
type extra struct {
	owner  do.Channel
	row    *rowWriter   // of an object that has a row in the database
	calls  []*call      // to its AI or owner, not answered yet
	writes serials.List // the newest serials of the writer of its latest fields
	by     do.Channel   // that writer
	loan   *loan        // nil: its AI has borrowed no field

	to *[2]do.Channel // the last result of placeAndOwner; shared by messages, so never changed
}

// more returns extra, and creates it if necessary.
func (o *object) more() *extra {
	if o.extra == nil {
		o.extra = &extra{}
	}
	return o.extra
}

// row returns the writer of the object's row in the database, or nil if it has no row.
func (o *object) row() *rowWriter {
	if o.extra == nil {
		return nil
	}
	return o.extra.row
}

// owner returns the owner of the object, or the zero Channel.
func (o *object) owner() do.Channel {
	if o.extra == nil {
		return do.Channel{}
	}
	return o.extra.owner
}

func (o *object) setOwner(c do.Channel) {
	if o.extra != nil || !c.IsZero() {
		o.more().owner = c
	}
}

func (o *object) version() do.Version { return do.Version{Inc: o.inc, N: o.n, M: o.m} }

func (o *object) location() do.Location {
	if o.place == nil {
		return do.Location{}
	}
	return o.place.loc
}

// placeAndOwner returns the recipients of most updates of an object that has both.
func (o *object) placeAndOwner() []do.Channel {
	e, at := o.extra, o.place.to[0]
	if e.to == nil || e.to[0] != at || e.to[1] != e.owner {
		e.to = &[2]do.Channel{at, e.owner}
	}
	return e.to[:]
}

// hasWatchers reports whether clients may see the object without an interest in its location, because a field with the keyword watch
// names it. Their agents listen on the channel of its children. So do agents that have to know whether it hides them.
func (o *object) hasWatchers() bool { return o.watched && o.class.watchable }

// channel is the channel of the object. It receives requests on it and sends its messages from it.
func (o *object) channel() do.Channel { return do.ObjectChannel(o.id) }

// published counts a message to the location in the version.
func (e *env) published(o *object) {
	o.n, o.m = o.n+1, 0
	e.note(o.id)
}

// told counts a message or change in the version that the location is not told about.
func (e *env) told(o *object) {
	o.m++
	e.note(o.id)
}

// The values of an object are in one buffer, so that an object needs only two allocations. The buffer begins with one
// little-endian uint32 for each stored field, in the order of Class.Stored: the end of its value, as an offset in the buffer. The
// values follow. An empty value means that the field is unset. The buffer is nil until the first value is set.

const endSize = 4

// span returns where the value of a slot is in the buffer.
func (o *object) span(slot int) (from, to int) {
	if len(o.values) == 0 {
		return 0, 0
	}
	from = endSize * len(o.class.stored)
	if slot > 0 {
		from = int(binary.LittleEndian.Uint32(o.values[endSize*(slot-1):]))
	}
	return from, int(binary.LittleEndian.Uint32(o.values[endSize*slot:]))
}

// isSet reports whether a value was set for the slot.
func (o *object) isSet(slot int) bool {
	from, to := o.span(slot)
	return from < to
}

// value returns the value of a slot. If none was set, it is the initial value of a required field, else nil. Objects that are
// older than a required field have it that way. The result is not a copy.
func (o *object) value(slot int) []byte {
	if from, to := o.span(slot); from < to {
		return o.values[from:to:to]
	}
	return o.class.stored[slot].unset
}

// put stores a copy of v, which must not be empty. A value of the same length is overwritten in place.
func (o *object) put(slot int, v []byte) {
	if from, to := o.span(slot); to-from == len(v) && len(v) > 0 {
		copy(o.values[from:to], v)
		return
	}
	o.splice(slot, v)
}

// unset removes the value of the slot.
func (o *object) unset(slot int) {
	if o.isSet(slot) {
		o.splice(slot, nil)
	}
}

// splice replaces the value of a slot by one of another length and moves the values behind it.
func (o *object) splice(slot int, v []byte) {
	if len(o.values) == 0 {
		o.values = emptyValues(len(o.class.stored))
	}
	from, to := o.span(slot)
	grow := len(v) - (to - from)
	old := o.values
	size := len(old) + grow
	if size <= cap(old) {
		o.values = old[:size]
		copy(o.values[from+len(v):], old[to:])
	} else {
		o.values = make([]byte, size)
		copy(o.values, old[:from])
		copy(o.values[from+len(v):], old[to:])
	}
	copy(o.values[from:], v)
	for i := slot; i < len(o.class.stored); i++ {
		end := o.values[endSize*i:]
		binary.LittleEndian.PutUint32(end, uint32(int(binary.LittleEndian.Uint32(end))+grow))
	}
}

// emptyValues returns the buffer of an object with n unset slots.
func emptyValues(n int) []byte {
	b := make([]byte, endSize*n)
	for i := range n {
		binary.LittleEndian.PutUint32(b[endSize*i:], uint32(len(b)))
	}
	return b
}

// packValues returns the buffer for values by slot. It has no spare capacity.
func packValues(values [][]byte) []byte {
	size := endSize * len(values)
	for _, v := range values {
		size += len(v)
	}
	b := make([]byte, endSize*len(values), size)
	for i, v := range values {
		b = append(b, v...)
		binary.LittleEndian.PutUint32(b[endSize*i:], uint32(len(b)))
	}
	return b
}

// entry returns the object as an audience may see it. It does not share memory with the object.
func (o *object) entry(a audience) (e wire.Entry) {
	if a == ownerView && o.class.retires && o.owner() == o.ai {
		a = aiView // an older build of the game would take the fields that are missing for unset
	}
	o.fillEntry(&e, nil, a)
	return e
}

// fillEntry fills in a zero Entry. It appends the bytes of the fields to buf and returns that, so that many entries can share an
// allocation.
func (o *object) fillEntry(e *wire.Entry, buf []byte, a audience) []byte {
	start := len(buf)
	buf = o.appendFields(buf, o.class.seen[a])
	e.DO, e.Class, e.Version = o.id, o.class.number, o.version()
	if o.place != nil {
		e.Location = o.place.loc
	}
	e.AI, e.Owner, e.Serial = o.ai, o.owner(), o.serial
	e.Fields = buf[start:len(buf):len(buf)]
	return buf
}

// use notes that the objects of a message are used.
func (s *State) use(m *wire.Message) {
	if b, ok := m.Body.(*wire.Bundle); ok {
		for _, id := range bundleObjects(b) {
			s.useOne(id)
		}
		return
	}
	if f := m.Body.Facts(); f.Waits >= wire.WhileBusy {
		s.useOne(f.DO)
	}
}

func (s *State) useOne(id do.ID) {
	if w := s.rows.all[id]; w != nil {
		w.used = s.now
	}
}

// unloadIdle takes objects out of memory that nobody has used for Config.IdleUnload, if nothing is below them or on its way there.
// What was set of them is still written. It looks at all objects with a row four times in that period.
func (s *State) unloadIdle(out *wire.Outbox) {
	if s.cfg.IdleUnload <= 0 || s.now < s.nextIdle {
		return
	}
	s.nextIdle = s.now + int64(s.cfg.IdleUnload)/4
	var idle []*object
	for id, w := range s.rows.all {
		o := s.objects[id]
		if o == nil || o.row() != w || o.class.persistent || s.now-w.used < int64(s.cfg.IdleUnload) || s.waits.busy(id) || o.owner().Kind == do.KindSession || !s.moves.leaf(id) {
			continue
		}
		if r := s.autoDeletes.roots[id]; r != nil && r.keptUntil > s.now {
			continue
		}
		idle = append(idle, o)
	}
	slices.SortFunc(idle, func(a, b *object) int { return a.id.Compare(b.id) })
	for _, o := range idle {
		s.removeUnused(o, out)
	}
}

// removeUnused removes an object by the State's own decision. One with a row is unloaded. The sender is the State: an AI takes a
// deletion that comes from an object for a loss (see stateDied).
func (s *State) removeUnused(o *object, out *wire.Outbox) {
	w := o.row()
	s.remove(o, s.self, removal{tellParent: true, unloaded: w != nil}, out)
	if w != nil {
		s.rows.hurry(w)
	}
}
