package clientagent

import (
	"maps"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// objects has the objects that sessions know, and assigns their aliases.
type objects struct {
	*env
	schema  *schemas
	zones   *zones
	byID    map[do.ID]*object
	aliases aliases
	gaps    map[uint32]*object // objects whose entry was asked for after a loss, by context

	relisted []*session // sessions whose watch lists have changed in this Step
	pinned   []*object  // see pin
}

// object is an object that at least one session knows.
type object struct {
	id       do.ID
	alias    uint32
	number   uint32    // number of its class
	class    *do.Class // nil if the schema does not have it yet
	version  do.Version
	direct   do.Version // the last that an owner has heard of and that did not go to the location
	location do.Location
	entered  bool          // its State said that it has arrived at its location
	hidden   bool          // see hidden.go
	secrecy  *wire.Secrecy // of the last event that had one; may be nil

	viewers []*knownObject // sessions that see it
	// watchers are the sessions of viewers, with the same indexes. Updates go to every session, and there are too many
	// knownObjects to keep them in the processor's cache.
	watchers  []*session
	watchedBy []*knownObject // viewers that have it on their watch lists
	spare     *knownObject   // memory for the first viewer; nil once it was used, since others may still refer to it
	owner     *knownObject   // set if a session of this agent owns it
	party     uint64         // value of its partyid field; 0: none
	place     *place         // where its viewers see it; nil without viewers
	at        int32          // index in place.objects
	knownBy   int32          // number of sessions that know it

	rules *zoneRules // rules for the owner's positions; may be nil

	bases patchBases

	x, y float64 // the position that its owner last had: see checkCell

	route *inputRoute // nil: the inputs of its owner go to its State
	steps objectSteps

	slowTick slowTick

	latest  []latestField
	moved   uint64 // Step in which it came to its location
	listed  uint32 // context of the last repair that listed it
	asked   uint32 // context of the open question for its entry; 0 if there is none
	askedAt int64
}

// get returns the object with that id, and creates it if necessary. number is that of its class.
func (ob *objects) get(id do.ID, number uint32) *object {
	if o := ob.byID[id]; o != nil {
		return o
	}
	return ob.add(id, number)
}

// singleObject is an object with the memory for one session that knows it, which is enough for most objects.
type singleObject struct {
	object
	known    knownObject
	viewers  [1]*knownObject
	watchers [1]*session
}

// add creates an object.
func (ob *objects) add(id do.ID, number uint32) *object {
	a := &singleObject{}
	o := &a.object
	o.id, o.number, o.class = id, number, ob.schema.class(number)
	o.viewers, o.watchers, o.spare = a.viewers[:0], a.watchers[:0], &a.known
	o.alias = ob.aliases.give(o, ob.now)
	ob.byID[id] = o
	return o
}

// know returns the object as t knows it, and creates that if necessary.
func (ob *objects) know(t *session, o *object) *knownObject {
	if o.knownBy > 0 {
		if k := t.known.get(o.alias); k != nil {
			return k
		}
	}
	k := o.spare
	if k == nil {
		k = &knownObject{}
	}
	o.spare = nil
	k.t, k.o, k.view = t, o, -1
	t.known.put(o.alias, k)
	if len(t.asked) > 0 { // the open call may be a login
		t.expectLogin()
	}
	o.knownBy++
	return k
}

// setOwner gives an object to a session that knows it, or to none if k is nil.
func (ob *objects) setOwner(o *object, k *knownObject) {
	old := o.owner
	o.route = nil
	if o.owner = k; k != nil {
		k.owned = true
		k.checkInterval()
		k.t.addOwned(o)
		k.t.expectLogin()
		k.t.changeWill()
		if o.hidden {
			k.markAgain()
		}
	}
	ob.zones.keepRules(o)
	if k != nil {
		ob.joined(k.t, o.party)
	}
	if old != nil {
		old.owned, old.bases = false, 0
		old.checkInterval()
		old.t.conn.entered.again()
		ob.zones.reviewOwner(old)
		ob.clearWatched(old.t, o)
		old.t.removeOwned(o)
		old.t.changeWill()
		ob.zones.noteMove(old)
	}
}

// learnSet notes what a set says of an object.
func (ob *objects) learnSet(o *object, u *wire.Update) {
	o.noteUpdate(u)
	o.version = u.Version
	if o.class == nil {
		if o.class = ob.schema.class(o.number); o.class == nil {
			return
		}
	}
	ob.setParty(o, u.Fields)
	ob.setWatched(o, u.Fields)
	if o.class.Marks().Has(fields.Auto) {
		set := ruleValues(o.class, u.Fields)
		for _, k := range o.viewers {
			ob.zones.setAuto(k, set)
		}
	}
}

// askAgain is the least time between two questions about the same object, in nanoseconds.
const askAgain = int64(3e9)

// ask asks the object's State for its entry, unless it did so a moment ago. Viewers are shown the reply.
func (ob *objects) ask(o *object) bool {
	if o.asked != 0 && ob.now-o.askedAt < askAgain {
		return false
	}
	delete(ob.gaps, o.asked)
	o.asked, o.askedAt = ob.context(), ob.now
	ob.gaps[o.asked] = o
	ob.out.SendTo(do.ObjectChannel(o.id), ob.self, &wire.AskEntries{Context: o.asked, Asker: ob.self, DOs: []do.ID{o.id}})
	return true
}

// release makes the session forget an object that it does not see, own or have declared any more. The client may refer
// to the object for a while (rule 105), and its alias is not reused until the client has acknowledged the leave.
func (ob *objects) release(k *knownObject, deleted bool) {
	if k.view >= 0 || k.owned || k.declared || k.seen && !deleted {
		return
	}
	t, o := k.t, k.o
	if k.seen {
		t.conn.leave(o.alias, wire.LeaveDeleted)
	}
	ob.zones.endMoves(k)
	k.keepRates()
	t.known.remove(o.alias)
	if k.told {
		t.history.add(formerObject{id: o.id, until: ob.now + int64(ob.cfg.History), alias: o.alias, deleted: deleted})
		t.unacked.add(toldAlias{o.alias, t.conn.sent})
		ob.aliases.hold(o.alias)
	}
	o.knownBy--
	ob.drop(o)
}

// drop removes an object that no session knows.
func (ob *objects) drop(o *object) {
	if o.knownBy > 0 {
		return
	}
	delete(ob.byID, o.id)
	if o.asked != 0 {
		delete(ob.gaps, o.asked)
	}
	ob.aliases.free(o.alias, ob.now+int64(ob.cfg.AliasRest))
}

// known returns the object as t knows it, or nil.
func (ob *objects) known(t *session, id do.ID) *knownObject {
	o := ob.byID[id]
	if o == nil {
		return nil
	}
	return t.known.get(o.alias)
}

// sorted returns all objects, ascending by alias.
func (ob *objects) sorted() []*object {
	return slices.SortedFunc(maps.Values(ob.byID), func(a, b *object) int { return int(a.alias) - int(b.alias) })
}

// acknowledged handles the client's acknowledgement of frames. The client now knows that some objects have left, so
// their aliases are released.
func (ob *objects) acknowledged(t *session, frames uint64) {
	n := 0
	for ; n < t.unacked.len() && t.unacked.at(n).frame <= frames; n++ {
		ob.aliases.release(t.unacked.at(n).alias, ob.now+int64(ob.cfg.AliasRest))
	}
	t.unacked.drop(n)
	t.conn.unread.Ack(frames)
}

// aliases assigns objects the short names that they have on client links. An alias is reused only after every session
// that was told it has acknowledged the object's leave or has ended, and after a rest, in which late datagrams expire.
type aliases struct {
	slots   queue[aliasSlot]    // index is alias - 1
	resting queue[restingAlias] // ascending by time
	reused  uint64
}

type aliasSlot struct {
	object  *object // nil if the alias is free
	waiting int32   // sessions that still have to acknowledge the leave
}

type restingAlias struct {
	alias uint32
	until int64
}

// give returns an alias for o.
func (a *aliases) give(o *object, now int64) uint32 {
	if a.resting.len() > 0 && a.resting.at(0).until <= now {
		alias := a.resting.at(0).alias
		a.resting.drop(1)
		*a.slot(alias) = aliasSlot{object: o}
		a.reused++
		return alias
	}
	a.slots.add(aliasSlot{object: o})
	return uint32(a.slots.len())
}

func (a *aliases) slot(alias uint32) *aliasSlot { return a.slots.at(int(alias - 1)) }

// free takes the alias from its object. It may be reused after until, unless sessions still have to acknowledge the
// leave.
func (a *aliases) free(alias uint32, until int64) {
	a.slot(alias).object = nil
	a.rest(alias, until)
}

// hold keeps the alias from being reused until a session has acknowledged the leave.
func (a *aliases) hold(alias uint32) { a.slot(alias).waiting++ }

// release undoes hold.
func (a *aliases) release(alias uint32, until int64) {
	a.slot(alias).waiting--
	a.rest(alias, until)
}

func (a *aliases) rest(alias uint32, until int64) {
	if sl := a.slot(alias); sl.object == nil && sl.waiting == 0 {
		a.resting.add(restingAlias{alias, until})
	}
}

// formerObject is an object that a client knew until a moment ago.
type formerObject struct {
	id      do.ID
	until   int64
	alias   uint32
	deleted bool
}

// toldAlias is an alias and the number of the frame in the stream that told the client that the object left.
type toldAlias struct {
	alias uint32
	frame uint64
}

type lostRight struct {
	id    do.ID
	until int64
}

// history has the objects that a client knew until a moment ago, ascending by time (rule 105). Many objects leave, and
// few of them are ever referred to again. So the indexes are built only when they are needed.
type history struct {
	list    queue[formerObject]
	dropped int            // how many were forgotten; the number of the first object in list
	aliases map[uint32]int // number of the newest object with an alias, for numbers below indexed
	objects map[do.ID]int  // number of the newest entry for an object
	indexed int
}

// add adds an object that left.
func (h *history) add(p formerObject) { h.list.add(p) }

// find returns the last object that had the alias.
func (h *history) find(alias uint32) (formerObject, bool) {
	h.bringUp()
	n, ok := h.aliases[alias]
	return h.numbered(n, ok)
}

// findObject returns the last entry for an object.
func (h *history) findObject(id do.ID) (formerObject, bool) {
	h.bringUp()
	n, ok := h.objects[id]
	return h.numbered(n, ok)
}

func (h *history) numbered(n int, ok bool) (formerObject, bool) {
	if !ok {
		return formerObject{}, false
	}
	return *h.list.at(n - h.dropped), true
}

// bringUp adds new objects to the indexes.
func (h *history) bringUp() {
	if h.aliases == nil {
		h.aliases, h.objects = map[uint32]int{}, map[do.ID]int{}
	}
	h.indexed = max(h.indexed, h.dropped)
	for ; h.indexed < h.dropped+h.list.len(); h.indexed++ {
		p := h.list.at(h.indexed - h.dropped)
		h.aliases[p.alias], h.objects[p.id] = h.indexed, h.indexed
	}
}

// forget drops the objects whose time is over.
func (h *history) forget(now int64) {
	n := 0
	for ; n < h.list.len() && h.list.at(n).until <= now; n++ {
		number := h.dropped + n
		if number >= h.indexed {
			continue
		}
		p := h.list.at(n)
		if h.aliases[p.alias] == number {
			delete(h.aliases, p.alias)
		}
		if h.objects[p.id] == number {
			delete(h.objects, p.id)
		}
	}
	h.list.drop(n)
	h.dropped += n
	if h.list.len() == 0 {
		*h = history{dropped: h.dropped}
	}
}

// former returns the object that the client knew by an alias until a moment ago, if the alias means nothing else now.
func (t *session) former(alias uint32) (formerObject, bool) {
	if t.known.get(alias) != nil {
		return formerObject{}, false
	}
	return t.history.find(alias)
}

// formerAlias returns the alias by which the client knew an object until a moment ago, if it means nothing else now.
func (t *session) formerAlias(id do.ID) (alias uint32, ok bool) {
	last, ok := t.history.findObject(id)
	if !ok {
		return 0, false
	}
	p, ok := t.former(last.alias)
	return last.alias, ok && p.id == id
}

// forgetFormer drops everything that is no longer excused.
func (t *session) forgetFormer() {
	t.history.forget(t.env.now)
	n := 0
	for ; n < len(t.lostList) && t.lostList[n].until <= t.env.now; n++ {
		if t.lostRights[t.lostList[n].id] <= t.env.now {
			delete(t.lostRights, t.lostList[n].id)
		}
	}
	t.lostList = t.lostList[n:]
	maps.DeleteFunc(t.spent, func(_ rateKey, left spent) bool { return left.full <= t.env.now })
}

// excused reports whether the client may have had a right to an object until a moment ago. An agent that has just taken the session does
// not know.
func (t *session) excused(id do.ID) bool { return max(t.lostRights[id], t.excusedUntil) > t.env.now }

// loseRight notes that the client had a right to an object until now.
func (t *session) loseRight(id do.ID) {
	until := t.env.now + int64(t.env.cfg.History)
	t.lostRights[id] = until
	t.lostList = append(t.lostList, lostRight{id, until})
}
