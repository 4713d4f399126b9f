package clientagent

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/rules/serials"
	"github.com/otpd/otpd/wire"
)

// feed has the latest values of the objects at a place, in the order in which they came. It is shared by all sessions
// that watch the place. Each placeWatch knows how much of the feed its session was sent, and a flush copies the rest. A
// new value removes the older value of its field. So values are coalesced once for all sessions that are behind, and
// nothing has to be stored per session and value.
//
// Values of an object are in the feed only while every session that watches the place sees the object, which is nearly
// always the case. Otherwise they are marked for each viewer: see knownObject.mark. So they are for a session that is
// still loading the place, since in a crowd there nearly always is one.
type feed struct {
	frames []byte // consecutive ClientLatest frames
	values []feedValue
	clean  int  // no value from this index on is over
	most   int  // number of values at which the feed is trimmed
	owing  int  // number of its watches that are owed values
	fresh  bool // in output.feeds

	last    uint64        // number of the newest value
	loading []*placeWatch // watches that take no part yet, because their sessions may not see all objects
	encoded *encodedFeed  // during a flush; may be nil
	rounds  [2]round      // for every second and every fourth tick
	readers []reader      // one for each of place.watches, at the same index
}

// reader is what each tick needs of a watch. A crowd has far more watches than fit into the processor's cache, and
// under a budget most of them only go on waiting.
type reader struct {
	conn   *connection
	putOff bool // the watch is in ration.waiting
}

// removeReader removes the i-th reader. The last one takes its place.
func (f *feed) removeReader(i int) {
	last := len(f.readers) - 1
	f.readers[i] = f.readers[last]
	f.readers = slices.Delete(f.readers, last, last+1)
}

// feedValue is one value in a feed.
type feedValue struct {
	number uint64 // counted from 1; unlike its index it never changes
	o      *object
	writer *session // already has the value; may be nil
	end    uint32   // end of its frame
	index  uint8    // index of the field in o.latest
	over   bool     // replaced by a newer value, or the object left

	// What its frame has before the value.
	alias  uint32
	field  fields.Number
	serial uint16
	head   uint8 // bytes
}

// start returns the offset of the i-th value's frame.
func (f *feed) start(i int) uint32 {
	if i == 0 {
		return 0
	}
	return f.values[i-1].end
}

// value returns the i-th value without the rest of its frame.
func (f *feed) value(i int) []byte {
	return f.frames[f.start(i)+uint32(f.values[i].head) : f.values[i].end]
}

// placeWatch returns the session's watch of the place where the object is, or nil.
func (k *knownObject) placeWatch() *placeWatch {
	if k.o.place == nil {
		return nil
	}
	return k.t.watches[k.o.place.loc]
}

// behind reports whether the place has values that the session was not sent.
func (w *placeWatch) behind() bool {
	return !w.closed && (w.told < len(w.place.feed.values) || len(w.marked) > 0)
}

// skipFeed has the session get none of the values that are in the feed now.
func (w *placeWatch) skipFeed() {
	w.told, w.upTo = len(w.place.feed.values), w.place.feed.last
	w.forgetBases()
}

// admitLoaded lets the watches take part whose openings have ended.
func (f *feed) admitLoaded() {
	f.loading = slices.DeleteFunc(f.loading, func(w *placeWatch) bool { return w.closed || w.opening == nil })
}

// drop removes a value if it is in the feed. Only some sessions may have it, so nobody knows their bases any more.
func (f *feed) drop(lf *latestField) {
	if lf.inFeed > 0 {
		f.replace(lf)
		lf.past.forget()
	}
}

// replace removes a value, if it is in the feed, for a newer one.
func (f *feed) replace(lf *latestField) {
	if lf.inFeed > 0 {
		f.values[lf.inFeed-1].over = true
		f.clean = max(f.clean, lf.inFeed)
		lf.inFeed = 0
	}
}

// feedLatest adds the newest value of a latest field to the feed of a place.
func (q *output) feedLatest(p *place, o *object, i int, writer *session) {
	f, lf := &p.feed, &o.latest[i]
	f.replace(lf)
	f.last++
	if len(f.values) >= f.most {
		q.trimFeed(p)
	}
	f.frames = append(f.frames, lf.frame...)
	f.values = append(f.values, feedValue{
		o: o, writer: writer, end: uint32(len(f.frames)), index: uint8(i), alias: o.alias, field: lf.number, serial: lf.serial, head: lf.head,
		number: f.last,
	})
	lf.inFeed = len(f.values)
	for _, w := range f.loading {
		w.skipFeed()
	}
	if writer != nil {
		if w := writer.watches[p.loc]; w != nil {
			w.wrote = lf.inFeed
		}
	}
	if !f.fresh {
		f.fresh = true
		q.feeds = append(q.feeds, p)
	}
	q.owed += uint64(len(p.watches))
}

// leaveFeed removes an object from the feed of its place. Viewers that were not sent a value get it separately.
func (o *object) leaveFeed() {
	p := o.place
	if p == nil {
		return
	}
	for i := range o.latest {
		lf := &o.latest[i]
		lf.past.forget()
		if lf.inFeed == 0 {
			continue
		}
		writer := p.feed.values[lf.inFeed-1].writer
		for _, k := range o.viewers {
			if w := k.t.watches[p.loc]; k.t != writer && w != nil && w.told < lf.inFeed {
				k.mark(i)
				if w.sure {
					k.streamed |= 1 << i
				}
			}
		}
		p.feed.drop(lf)
	}
}

// supersedeUpTo removes the values from the feed that an entry with that serial has replaced for all viewers.
func (o *object) supersedeUpTo(serial uint16) {
	for i := range o.latest {
		o.latest[i].past.forget() // a client may have ignored the object so far
		if lf := &o.latest[i]; lf.inFeed > 0 && !serials.Newer(lf.serial, serial) {
			o.place.feed.drop(lf)
		}
	}
}

// owedByFeed reports whether the feed has a value of the object that the session was not sent.
func (k *knownObject) owedByFeed() bool {
	newest := 0
	for i := range k.o.latest {
		newest = max(newest, k.o.latest[i].inFeed)
	}
	if newest == 0 || k.t.ended {
		return false
	}
	w := k.t.watches[k.o.place.loc]
	return w != nil && w.told < newest
}

// feedOwes reports whether the feed has that value, and the session was not sent it.
func (k *knownObject) feedOwes(lf *latestField) bool {
	if lf.inFeed == 0 || k.view < 0 {
		return false
	}
	w := k.t.watches[k.o.place.loc]
	return w != nil && w.told < lf.inFeed
}

// trimFeed removes values that are over, and those that every session was sent and does not need as bases.
func (q *output) trimFeed(p *place) {
	f := &p.feed
	f.encoded = nil
	told, based := len(f.values), f.last
	for _, w := range p.watches {
		told = min(told, w.told)
		based = min(based, w.bases.newer.upTo)
	}
	// moved maps the old index of each value to the new one.
	moved := q.moved[:0]
	kept, begin, size := 0, uint32(0), 0
	for i, v := range f.values {
		moved = append(moved, kept)
		frame := f.frames[begin:v.end]
		begin = v.end
		if v.over {
			continue
		}
		lf := &v.o.latest[v.index]
		if i < told && v.number <= based {
			lf.inFeed = 0
			continue
		}
		size += copy(f.frames[size:], frame)
		v.end = uint32(size)
		f.values[kept] = v
		kept++
		lf.inFeed = kept
	}
	moved = append(moved, kept)
	for _, w := range p.watches {
		w.told, w.wrote = moved[w.told], moved[w.wrote]
	}
	q.moved = moved
	clear(f.values[kept:])
	f.values, f.frames, f.clean = f.values[:kept], f.frames[:size], 0
	f.most = 2*kept + len(p.watches) + q.feedLeast
}

// owedWatch is a watch whose session was not sent all values of the feed. It repeats what decides about the session's slot, because most
// flushes are for other slots, and should not have to fetch thousands of sessions from memory to find that out.
type owedWatch struct {
	watch   *placeWatch
	session *session
	number  uint32
	tcp     bool
}

// flushFeeds sends the values in the feeds to the sessions of one part. Sessions that are behind have to wait, and will
// get the values that are newest then.
func (q *output) flushFeeds(part *part) {
	keep := q.owing[:0]
	for _, x := range q.owing {
		switch w := x.watch; {
		case part.skips(x.number, x.tcp) || !part.has(x.session):
			keep = append(keep, x)
		case w.behind() && w.rationed():
			q.settleWatch(w)
			q.putOff(w)
		case q.tellIfDue(part, w):
			q.settleWatch(w)
		default:
			keep = append(keep, x)
		}
	}
	clear(q.owing[len(keep):])
	q.owing = keep

	for _, p := range q.feeds {
		for i, r := range p.feed.readers {
			if r.putOff {
				r.conn.scheduleView()
			} else if w := p.watches[i]; w.behind() && w.rationed() {
				q.putOff(w)
			} else if !w.owed && !q.tellIfDue(part, w) {
				t := w.session
				w.owed = true
				p.feed.owing++
				q.owing = append(q.owing, owedWatch{w, t, uint32(t.number), t.conn.byTCP()})
			}
		}
		q.encodings.forget() // so that the next feed uses the same memory
		if p.feed.fresh = false; p.feed.owing == 0 {
			q.trimFeed(p)
		}
	}
	clear(q.feeds)
	q.feeds = q.feeds[:0]
}

// settleWatch notes that a watch no longer waits for its feed.
func (q *output) settleWatch(w *placeWatch) {
	f := &w.place.feed
	w.owed = false
	if !w.closed {
		f.readers[w.at].putOff = false
	}

	f.owing--
	if f.owing == 0 && !f.fresh {
		q.trimFeed(w.place)
	}
}

// tellIfDue sends a session the rest of a feed if the flush is for it. It reports whether nothing is left to send.
func (q *output) tellIfDue(part *part, w *placeWatch) bool {
	if !w.behind() {
		return true
	}
	if !part.has(w.session) || !q.latestDue(part, w.session) {
		return false
	}
	q.writeLatest(w.session, unlimited) // values for this session alone come first
	q.tell(w)
	return true
}

// tell sends a session the marks that wait for a place, and the rest of its feed without the session's own values.
func (q *output) tell(w *placeWatch) {
	if len(w.marked) > 0 {
		w.marked = q.writeMarked(w.session, w.marked, unlimited)
		w.session.conn.scheduleView()
	}

	f := &w.place.feed
	w.toldAt = q.now
	if w.told == len(f.values) {
		return
	}

	if w.session.readsSmall() {
		q.tellSmall(w)
	} else {
		q.tellWhole(w)
		w.bases.newer.upTo = f.last // the feed need keep nothing for it
	}

	w.told, w.upTo = len(f.values), f.last
	w.sure = false
}

// tellWhole is tell for a client that does not read small values.
func (q *output) tellWhole(w *placeWatch) {
	f, t, n := &w.place.feed, w.session, len(w.place.feed.values)
	i := w.told
	if t.reads&wire.ReadsLatestBatch != 0 && n-i > 1 {
		var without *session
		if w.wrote > i {
			without = t
		}
		frames, count, values := q.encodings.batches(f, i, without)
		from := len(t.conn.out.Stream)
		q.sendFed(w, frames, count, values)
		t.conn.noteBatches(from, count)
		return
	}
	if i >= f.clean && w.wrote <= i {
		q.appendFed(w, i, n)
		return
	}
	for i < n {
		if v := &f.values[i]; v.over || v.writer == t {
			i++
			continue
		}
		first := i
		for i++; i < n && !f.values[i].over && f.values[i].writer != t; i++ {
		}
		q.appendFed(w, first, i)
	}
}

// appendFed sends the values from first up to last, which is excluded.
func (q *output) appendFed(w *placeWatch, first, last int) {
	f := &w.place.feed
	q.sendFed(w, f.frames[f.start(first):f.values[last-1].end], last-first, last-first)
}

// sendFed sends n frames with so many values. They go into the datagram if all of them fit, and else to the stream.
func (q *output) sendFed(w *placeWatch, frames []byte, n, values int) {
	if n == 0 {
		return
	}
	q.stats.Deliveries += uint64(values)
	w.session.conn.sendLatest(frames, n, !w.sure)
	w.session.conn.scheduleView()
}

// fanout sends changed values of objects to the clients that may see them.
type fanout struct {
	*env
	output   *output
	schema   *schemas
	sessions *sessions
	zones    *zones
	objects  *objects
	cuts     cuts     // of the current update
	latest   []byte   // a latest value that is not coalesced
	repeats  []repeat // ascending by time
}

// update sends a set to its audiences. Viewers get broadcast fields. The owner gets ownrecv fields as well, and
// broadcast values even if it is no viewer (rule 53). Each audience has its own encoding (rules 54, 63). The writer
// does not get its own values (rule 93).
func (fo *fanout) update(m *wire.Message, u *wire.Update) {
	if len(fo.zones.byParent) > 0 && slices.ContainsFunc(m.To, func(c do.Channel) bool { return c.Kind == do.KindChildren }) {
		fo.zones.update(u)
	}
	o := fo.objects.byID[u.DO]
	if len(fo.handovers.gaps) > 0 && !u.Latest && o != nil && o.owner != nil && o.owner.t.gap != nil {
		fo.keepForOwner(o.owner, m, u)
	}
	if o == nil || u.Version.Compare(o.version) <= 0 {
		return
	}
	writer := fo.sessions.sender(m)
	switch {
	case o.owner == nil:
	case published(m):
		if o.newToNobody(u.Version) {
			return
		}
		writer = o.leftOut(u.Version, writer)
	case u.Version.Compare(o.direct) <= 0:
		return
	default:
		o.direct = u.Version
	}
	fo.objects.learnSet(o, u)
	o.expireSlowTick(fo.now)
	fo.stats.Updates++
	if o.class == nil {
		return
	}
	if writer == nil {
		o.notePosition(u.Fields)
	}
	if writer == nil && o.owner != nil && o.owner.awaited {
		writer = o.owner.t // which is left out
	}
	if u.Latest {
		fo.updateLatest(o, u, writer)
		return
	}
	fo.recordUpdate(m, o, u)
	fo.noteTold(o, u)
	if o.precedesReveal(u) {
		fo.deliverBeforeReveal(o, u, writer)
		return
	}
	if p := o.patch(u.Fields); p.changed != 0 {
		fo.deliverPatched(o, u, p, writer)
		return
	}
	fo.deliver(o, u, writer)
}

// directed sends fields to the addressed sessions: an event of an AI or an UberDOG (rule 171), or the result of a set
// that was reviewed. Sessions that do not know the object are skipped.
func (fo *fanout) directed(m *wire.Message, id do.ID, set fields.Map) {
	if set.Len() == 0 {
		return
	}
	dog, uberdog := fo.schema.uberdogs[id]
	for _, t := range fo.sessions.addressees(m) {
		var alias uint32
		class := dog.class
		k := fo.objects.known(t, id)
		switch {
		case t.holdsBack(m):
			continue
		case uberdog:
			alias = wire.UberDOGAlias(id)
		case k != nil && k.told && !k.awaited:
			alias, class = k.o.alias, k.o.class
			k.bases &^= k.o.bases.of(set)
		case t.gap != nil: // the object may be about to be loaded
			t.gap.held = append(t.gap.held, *m)
			continue
		default:
			continue
		}
		shown := fo.directedTo(k, class, set)
		if t.missesDirected() || shown.Len() == 0 {
			t.miss(eventsOf(class, shown))
			continue
		}
		first, rest := fitting(shown)
		t.conn.sendWith(directedFrame(alias, first), alias, rest)
		fo.stats.Deliveries++
	}
}

func directedFrame(alias uint32, set fields.Map) wire.Frame {
	if set.Len() > 1 {
		return &wire.ClientUpdates{Alias: alias, Fields: set}
	}
	it := set.Iter()
	it.Next()
	return &wire.ClientUpdate{Alias: alias, Field: it.Number(), Value: it.Value()}
}
