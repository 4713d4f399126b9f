package clientagent

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/rules/serials"
	"github.com/otpd/otpd/wire"
)

// latestField is the newest value of a latest field.
type latestField struct {
	number fields.Number
	serial uint16
	head   uint8    // bytes of frame before the value
	at     int64    // when it came
	frame  []byte   // encoded ClientLatest, the same for all sessions
	writer *session // already has the value; may be nil
	inFeed int      // index in the feed of o.place plus one; 0 if it is not there
	queued bool     // in fanout.repeats
	over   bool     // there is no value, since it was of an earlier life of the object
	whole  bool     // the value was part of a mixed set, which all audiences got on their streams

	past   pastValues
	hidden *hiddenBases // may be nil, and is unless the object is hidden
}

// latestRef is a latest field whose newest value has to be sent to one session.
type latestRef struct {
	k     *knownObject
	index uint8
}

// repeat is a latest field that may have to be repeated on streams.
type repeat struct {
	o     *object
	index uint8
	due   int64
}

// maxLatest limits the coalesced latest fields of an object. The values of further fields are sent one by one.
const maxLatest = 64

// updateLatest schedules a set of latest fields for all sessions that may see them.
func (fo *fanout) updateLatest(o *object, u *wire.Update, writer *session) {
	if hasWatched(o.class) {
		u = fo.deliverWatched(o, u, writer)
	}
	for f, value := range fieldset.Entries(o.class, u.Fields) {
		if f == nil {
			continue
		}
		if o.crowded(f.Number) {
			fo.streamLatest(o, f, u.Serial, value, writer)
			continue
		}
		fo.scheduleLatest(o, f, u.Serial, value, writer)
	}
}

// scheduleLatest schedules one value, if it is newer than the last. The caller has checked crowded.
func (fo *fanout) scheduleLatest(o *object, f *do.Field, serial uint16, value []byte, writer *session) {
	i, ok := o.setLatest(f.Number, serial, value)
	if !ok {
		return
	}
	lf := &o.latest[i]
	lf.at, lf.writer = fo.now, writer
	lost := false
	switch {
	case !f.Keywords.Audience().Any(fields.Views):
	case o.hidden:
		lost = o.markViewers(i, writer)
	default:
		lost = fo.broadcastLatest(o, i, writer)
	}
	if k := o.ownerBeyond(f, writer); k != nil {
		lost = k.mark(i) || lost
	}
	if lost && !lf.queued {
		lf.queued = true
		fo.repeats = append(fo.repeats, repeat{o, uint8(i), fo.now + int64(fo.cfg.Repeat)})
	}
}

// broadcastLatest schedules the newest value of a field for all viewers. It reports whether the value may get lost in a
// datagram.
func (fo *fanout) broadcastLatest(o *object, i int, writer *session) (lost bool) {
	p := o.place
	here := len(o.viewers)
	for _, k := range o.watchedBy {
		if p == nil || k.t.watches[p.loc] == nil {
			if here--; k.t != writer {
				lost = k.mark(i) || lost
			}
		} else if k.t != writer && k.bypassesFeed() {
			k.mark(i)
		}
	}
	if p == nil {
		return lost
	}
	if k := o.owner; k != nil && k.t != writer && (k.bypassesFeed() || k.needsWhole(&o.latest[i])) {
		k.mark(i)
	}

	p.feed.admitLoaded()
	for _, w := range p.feed.loading {
		if k := w.session.known.get(o.alias); k == nil || k.view < 0 {
			here++
		} else if k.t != writer {
			k.mark(i)
		}
	}

	if here == len(p.watches) { // all sessions that take part in the feed see the object
		fo.output.feedLatest(p, o, i, writer)
		return fo.output.datagrams > 0
	}
	p.feed.drop(&o.latest[i])
	for _, k := range o.viewers {
		if k.t != writer {
			lost = k.mark(i) || lost
		}
	}
	return lost
}

// ownerBeyond returns the owner if it gets values of f, but not as a viewer.
func (o *object) ownerBeyond(f *do.Field, writer *session) *knownObject {
	k, told := o.owner, f.Keywords.Audience()
	if k == nil || k.t == writer || !told.Any(fields.Owns) || k.view >= 0 && told.Any(fields.Views) {
		return nil
	}
	return k
}

// crowded reports whether the object has too many latest fields to coalesce another one.
func (o *object) crowded(n fields.Number) bool {
	return len(o.latest) == maxLatest && o.latestIndex(n) < 0
}

// streamLatest sends a value that is not coalesced to the streams of its audiences.
func (fo *fanout) streamLatest(o *object, f *do.Field, serial uint16, value []byte, writer *session) {
	fo.latest = wire.AppendClientLatest(fo.latest[:0], o.alias, serial, f.Number, value)
	if f.Keywords.Audience().Any(fields.Views) {
		for _, k := range o.viewers {
			if k.t != writer {
				k.t.conn.append(fo.latest, 1)
				fo.stats.Deliveries++
			}
		}
	}
	if k := o.ownerBeyond(f, writer); k != nil {
		k.t.conn.append(fo.latest, 1)
		fo.stats.Deliveries++
	}
}

// setLatest stores a value if it is newer than the last one. The caller has checked crowded.
func (o *object) setLatest(n fields.Number, serial uint16, value []byte) (index int, ok bool) {
	i := o.latestIndex(n)
	if i < 0 {
		i = len(o.latest)
		o.latest = append(o.latest, latestField{number: n})
	} else if lf := &o.latest[i]; !lf.over && !serials.Newer(serial, lf.serial) {
		return 0, false
	}
	lf := &o.latest[i]
	lf.serial, lf.over, lf.whole = serial, false, false
	lf.frame = wire.AppendClientLatest(lf.frame[:0], o.alias, serial, n, value)
	lf.head = uint8(len(lf.frame) - len(value))
	if lf.hidden != nil {
		lf.hidden.number++
	}
	for j := range o.latest {
		o.latest[j].serial = serials.Follow(o.latest[j].serial, serial)
	}
	return i, true
}

// forgetLife forgets the versions and latest values of the object, because its next life begins with new ones.
func (o *object) forgetLife() {
	o.version = do.Version{}
	o.forgetLatest()
}

// forgetLatest forgets the latest values of the object, so that the next one counts whatever its serial.
func (o *object) forgetLatest() {
	o.steps = objectSteps{}
	for i := range o.latest {
		lf := &o.latest[i]
		lf.frame, lf.writer, lf.over = lf.frame[:0], nil, true
	}
}

// supersede replaces a pending latest value by one that is sent in another way.
func (o *object) supersede(n fields.Number, serial uint16, value []byte) {
	if o.latestIndex(n) < 0 {
		return
	}
	i, ok := o.setLatest(n, serial, value)
	if !ok {
		return
	}
	o.latest[i].whole = true
	if o.place != nil {
		o.place.feed.drop(&o.latest[i])
	}
}

func (o *object) latestIndex(n fields.Number) int {
	for i := range o.latest {
		if o.latest[i].number == n {
			return i
		}
	}
	return -1
}

// mark schedules a latest value for one session. It reports whether the value may get lost in a datagram.
func (k *knownObject) mark(i int) bool {
	if k.marks&(1<<i) == 0 {
		k.marks |= 1 << i
		if w := k.rationedCell(); w != nil {
			w.marked = append(w.marked, latestRef{k, uint8(i)})
			k.t.conn.output.putOff(w)
		} else {
			k.t.latest = append(k.t.latest, latestRef{k, uint8(i)})
		}
		k.t.conn.markView()
	}
	return k.t.conn.datagrams
}

// hearsLatest reports whether a latest value that was scheduled for the session still concerns it.
func (k *knownObject) hearsLatest(i int) bool {
	if k.view >= 0 || !k.owned || k.o.class == nil {
		return k.view >= 0
	}
	f := k.o.class.Field(k.o.latest[i].number)
	return f != nil && f.Keywords.Audience().Any(fields.Owns)
}

// unmark cancels the values that an entry with that serial has replaced, and schedules a step that is newer.
func (k *knownObject) unmark(serial uint16) {
	k.followEntry(serial)
	for i := 0; k.marks>>i != 0; i++ {
		lf := &k.o.latest[i]
		if f := k.o.class.Field(lf.number); f != nil && f.Keywords.Audience().Any(fields.Views) && !serials.Newer(lf.serial, serial) {
			k.marks &^= 1 << i
		}
	}
}

// repeatLatest repeats values on the streams that have stood for a while, because their last datagram may have been
// lost. Each field has only one entry in repeats. So a field that changes all the time is checked only once in that
// while.
func (fo *fanout) repeatLatest() {
	n, again := 0, len(fo.repeats)
	for ; n < again && fo.repeats[n].due <= fo.now; n++ {
		r := fo.repeats[n]
		lf := &r.o.latest[r.index]
		if due := lf.at + int64(fo.cfg.Repeat); due > fo.now {
			fo.repeats = append(fo.repeats, repeat{r.o, r.index, due})
			continue
		}
		lf.queued = false
		fo.repeatOne(r.o, int(r.index))
	}
	fo.repeats = append(fo.repeats[:0], fo.repeats[n:]...)
}

// repeatOne repeats a value for the sessions that may have missed it.
func (fo *fanout) repeatOne(o *object, i int) {
	lf := &o.latest[i]
	if fo.objects.byID[o.id] != o || o.class == nil || lf.over {
		return
	}
	f := o.class.Field(lf.number)
	if f == nil {
		return // the field was removed
	}
	if f.Keywords.Audience().Any(fields.Views) {
		for _, k := range o.viewers {
			fo.repeatTo(k, i)
		}
	}
	if k := o.ownerBeyond(f, lf.writer); k != nil {
		fo.repeatTo(k, i)
	}
}

// repeatTo repeats a value on one stream. If the session is behind, it gets the newest value later, so that its stream
// does not grow.
func (fo *fanout) repeatTo(k *knownObject, i int) {
	lf := &k.o.latest[i]
	if !k.t.conn.lossy || k.t == lf.writer || k.gotOnStream(lf) {
		return
	}
	fo.stats.Repeats++
	if k.t.conn.behind() || k.t.conn.rationed {
		k.mark(i)
		k.streamed |= 1 << i
		return
	}
	k.t.conn.append(lf.frame, 1)
}
