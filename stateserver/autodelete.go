package stateserver

import (
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/sys/agenda"
	"github.com/otpd/otpd/wire"
)

// autoDeletes deletes objects with do.Traits.AutoDelete, called roots here, when no player is left below them. A player is an object
// that a session owns.
//
// The State of a root searches its subtree at intervals, with FindPlayers for the parts in other States. So moves cost nothing extra.
// When the searches have found nobody for long enough, a last one closes each object that it visits: see closures. It counts a child
// that is on its way as a player. So each move of a player into the subtree is either found or refused, and only then is the root deleted.
//
// The zones of paged parents are roots, too. They go to sleep instead, and a hold counts as a player. So does an
// object with a true awake field: see reasons.go. And so is a stored object that AIs load on demand: see ondemand.go.
type autoDeletes struct {
	*world
	waits    *waits
	moves    *moves
	closures *closures
	remove   func(o *object, out *wire.Outbox)
	sleep    func(z *zone, out *wire.Outbox)
	searched func(z *zone, found wire.WakeReasons, out *wire.Outbox)
	owners   *owners

	keptEarly recent[do.ID, struct{}] // objects that were not here when an AI kept them

	roots map[do.ID]*root
	due   agenda.List[*root] // by the time of the next search, or the timeout of the present one
}

// root is an object with AutoDelete. It may have gone since it was last due.
type root struct {
	agenda.Entry
	id         do.ID
	after      time.Duration // without players
	zone       *zone         // nil: it is an object
	empty      bool          // no search has found a player since emptySince
	emptySince int64
	occupied   bool          // the last search has found one
	search     *playerSearch // nil between searches
	keptUntil  int64         // until then an AI counts as a player: see keep
	onDemand   bool          // it is a root because AIs keep it, and not by its class
}

// playerSearch is one walk over the subtree of a root.
type playerSearch struct {
	context    uint32
	closes     bool
	unanswered int
	why        wire.WakeReasons
	asked      []do.ID // an object of each partition that was asked
}

const (
	longestInterval = 5 * time.Second  // between two searches
	searchTimeout   = 10 * time.Second // well below closedFor
)

// added notes an object that was created, activated or taken over.
func (ad *autoDeletes) added(o *object) {
	ad.watch(o.id, o.class.Traits().AutoDelete, nil)
}

// watch makes an object or a zone a root, unless after is 0.
func (ad *autoDeletes) watch(id do.ID, after time.Duration, z *zone) {
	if ad.forget(id); after != 0 {
		r := &root{id: id, after: after, zone: z}
		ad.roots[id] = r
		ad.due.Add(ad.now+r.interval(), r)
	}
}

func (ad *autoDeletes) forget(id do.ID) {
	if r := ad.roots[id]; r != nil {
		ad.due.Remove(r)
		delete(ad.roots, id)
	}
}

func (r *root) interval() int64 { return int64(min(r.after/4, longestInterval)) }

// begin begins a search.
func (ad *autoDeletes) begin(r *root) *wire.PlayersFound {
	if ad.isKept(r) {
		r.search.closes = false
		return &wire.PlayersFound{Found: true}
	}
	if r.zone == nil {
		return ad.visit(&wire.FindPlayers{Root: r.id, DOs: []do.ID{r.id}, Close: r.search.closes})
	}
	r.search.closes = r.search.closes && r.zone.heldUntil <= ad.now
	found := &wire.PlayersFound{Found: r.zone.holds.lasting(ad.now).Held()}
	if p := ad.places[r.zone.At]; p != nil && !found.Found {
		for _, o := range p.members {
			found.Elsewhere = append(found.Elsewhere, o.id)
		}
		for _, c := range p.away {
			found.Elsewhere = append(found.Elsewhere, c.id)
		}
	}
	return found
}

// tick starts the searches that are due, and gives up those that take too long.
func (ad *autoDeletes) tick(out *wire.Outbox) {
	ad.closures.prune()
	for ad.due.Due(ad.now) {
		r := ad.due.First()
		if ad.objects[r.id] == nil && r.zone == nil || r.search != nil {
			ad.end(r, true, out)
			continue
		}
		ad.due.Remove(r)
		ad.due.Add(ad.now+int64(searchTimeout), r)
		closes := r.empty && ad.now-r.emptySince >= int64(r.after)
		r.search = &playerSearch{context: ad.newContext(), closes: closes}
		ad.advance(r, ad.begin(r), out)
	}
}

// find answers the search of another State.
func (ad *autoDeletes) find(m *wire.Message, b *wire.FindPlayers, out *wire.Outbox) {
	out.SendTo(m.From, ad.self, ad.visit(b))
}

// visit searches some objects and what is below them in this State.
func (ad *autoDeletes) visit(b *wire.FindPlayers) *wire.PlayersFound {
	answer := &wire.PlayersFound{Context: b.Context, Root: b.Root}
	var visited []do.ID
	var walk func(o *object) (found bool)
	walk = func(o *object) bool {
		if b.Zone { // the walk goes on, so that all owners are asked about at once
			answer.Why |= ad.owners.reasons(o)
		} else if o.owner().Kind == do.KindSession {
			return true
		}
		if b.Close && ad.moves.awaitsChild(o.id) {
			return true
		}
		if b.Close {
			visited = append(visited, o.id)
		}
		f := ad.families[o.id]
		return f != nil && slices.ContainsFunc(f.places, func(p *place) bool {
			for _, c := range p.away {
				answer.Elsewhere = append(answer.Elsewhere, c.id)
			}
			return slices.ContainsFunc(p.members, walk)
		})
	}
	for _, id := range b.DOs {
		if o := ad.objects[id]; o != nil && walk(o) {
			answer.Found, answer.Elsewhere = true, nil
			return answer
		}
	}
	if answer.Why != 0 {
		answer.Found, answer.Elsewhere = true, nil
		return answer
	}
	slices.SortFunc(answer.Elsewhere, do.ID.Compare)
	ad.closures.close(b.Root, visited)
	return answer
}

// hasPlayer reports whether an object in a zone is a player, or has one below it in this State.
func (ad *autoDeletes) hasPlayer(o *object) bool {
	return ad.visit(&wire.FindPlayers{DOs: []do.ID{o.id}, Zone: true}).Why&wire.ForPlayer != 0
}

// answered handles the answer of another State. Those to earlier searches are ignored.
func (ad *autoDeletes) answered(b *wire.PlayersFound, out *wire.Outbox) {
	if r := ad.roots[b.Root]; r != nil && r.search != nil && r.search.context == b.Context {
		r.search.unanswered--
		ad.advance(r, b, out)
	}
}

// advance continues a search with a result.
func (ad *autoDeletes) advance(r *root, b *wire.PlayersFound, out *wire.Outbox) {
	sr := r.search
	if sr.closes {
		ad.note(r.id)
	}
	sr.why |= b.Why
	find := func(ids []do.ID) *wire.FindPlayers {
		return &wire.FindPlayers{Context: sr.context, Root: r.id, DOs: ids, Close: sr.closes, Zone: r.zone != nil}
	}

	var here []do.ID // below an object of another State
	for part := range byPartition(slices.Clone(b.Elsewhere)) {
		if ad.mine(part[0]) {
			here = append(here, part...)
			continue
		}
		sr.unanswered++
		if !slices.ContainsFunc(sr.asked, func(id do.ID) bool { return id.Partition() == part[0].Partition() }) {
			sr.asked = append(sr.asked, part[0])
		}
		out.SendTo(do.ObjectChannel(part[0]), ad.self, find(part))
	}
	switch {
	case len(here) > 0 && !b.Found:
		ad.advance(r, ad.visit(find(here)), out)
	case !b.Found && sr.unanswered > 0:
	case r.zone != nil:
		ad.searched(r.zone, sr.why, out)
		ad.end(r, b.Found || r.zone.heldUntil > ad.now, out)
	default:
		ad.end(r, b.Found || ad.isKept(r), out)
	}
}

// end ends the search of a root, if there is one, and deletes the root or schedules the next search.
func (ad *autoDeletes) end(r *root, found bool, out *wire.Outbox) {
	sr, o := r.search, ad.objects[r.id]
	if r.search = nil; r.empty == found {
		ad.note(r.id)
	}
	ad.due.Remove(r)
	switch {
	case sr == nil || !sr.closes:
	case r.zone != nil && !found && !ad.waits.busy(r.id): // or what a hook is creating in another State would arrive after the unloading
		delete(ad.roots, r.id)
		ad.sleep(r.zone, out)
		return
	case o != nil && !found && !ad.waits.busy(r.id):
		ad.remove(o, out)
		if o = nil; r.id.IsWellKnown() { // it may be created again at once, in one bundle with its children
			ad.closures.reborn(r.id)
		}
	default:
		ad.closures.keepOpen(r.id)
		for _, id := range sr.asked {
			out.SendTo(do.ObjectChannel(id), ad.self, &wire.KeepOpen{Root: r.id})
		}
	}
	if o == nil && r.zone == nil {
		delete(ad.roots, r.id)
		return
	}
	if !r.empty {
		r.emptySince = ad.now
	}
	r.empty = !found
	r.occupied = found
	next := ad.now + r.interval()
	if last := r.emptySince + int64(r.after); r.empty && last > ad.now {
		next = min(next, last)
	}
	ad.due.Add(next, r)
}

// linkLost gives up all searches. Their messages may be lost, and a new owner does not know what the old one had closed.
func (ad *autoDeletes) linkLost(out *wire.Outbox) {
	for _, r := range ad.due.All() {
		if r.search != nil {
			ad.end(r, true, out)
		}
	}
}

// appendOpen adds what a successor has to know of a root: since when it is empty, and which States a last search has asked.
// A root on demand has a Tick in any case, or the successor would not know that it is one.
func (ad *autoDeletes) appendOpen(img *wire.Image) {
	r := ad.roots[img.Entry.DO]
	if r != nil && r.onDemand && !r.empty {
		img.Open = append(img.Open, onDemandMark())
	}
	if r == nil || !r.empty {
		return
	}
	img.Open = append(img.Open, wire.Message{To: []do.Channel{ad.self}, Body: &wire.Tick{Unix: r.emptySince}})
	if sr := r.search; sr != nil && sr.closes {
		search := &wire.FindPlayers{Context: sr.context, Root: r.id, DOs: slices.Clone(sr.asked), Close: true}
		img.Open = append(img.Open, wire.Message{To: []do.Channel{ad.self}, Body: search})
	}
}

// goOnWith takes over what appendOpen has added, here or in closures. The next Tick gives up a last search, which opens its objects again.
func (ad *autoDeletes) goOnWith(id do.ID, body wire.Body) {
	r := ad.roots[id]
	switch b := body.(type) {
	case *wire.Tick:
		if r == nil {
			r = ad.watchOnDemand(id)
		}
		if r != nil && b.Unix != 0 {
			r.empty, r.emptySince = true, b.Unix
		}
	case *wire.FindPlayers:
		if b.Context == 0 {
			ad.closures.close(b.Root, []do.ID{id})
		} else if r != nil {
			r.search = &playerSearch{closes: true, asked: b.DOs}
			ad.due.Remove(r)
			ad.due.Add(ad.now, r)
		}
	}
}

// closures are the objects that take no children, and no session as owner, because autodelete is about to delete an ancestor. They stay
// closed after the deletion, so that a late move is refused instead of leaving its object below a parent that is gone.
type closures struct {
	*env

	byRoot    map[do.ID]*closure
	byObject  map[do.ID][]*closure // roots can be nested
	nextPrune int64
}

type closure struct {
	root  do.ID
	ids   []do.ID
	until int64
}

// closedFor is how long a closure lasts without KeepOpen.
const closedFor = int64(time.Minute)

func (cs *closures) close(root do.ID, ids []do.ID) {
	if len(ids) == 0 {
		return
	}
	c := cs.byRoot[root]
	if c == nil || c.until <= cs.now {
		cs.keepOpen(root)
		c = &closure{root: root}
		cs.byRoot[root] = c
	}
	c.until = cs.now + closedFor
	for _, id := range ids {
		if !slices.Contains(cs.byObject[id], c) {
			cs.byObject[id], c.ids = append(cs.byObject[id], c), append(c.ids, id)
			cs.note(id)
		}
	}
}

func (cs *closures) has(id do.ID) bool {
	return slices.ContainsFunc(cs.byObject[id], func(c *closure) bool { return c.until > cs.now })
}

func (cs *closures) keepOpen(root do.ID) {
	c := cs.byRoot[root]
	if c == nil {
		return
	}
	delete(cs.byRoot, root)
	for _, id := range c.ids {
		if cs.byObject[id] = slices.DeleteFunc(cs.byObject[id], func(o *closure) bool { return o == c }); len(cs.byObject[id]) == 0 {
			delete(cs.byObject, id)
		}
		cs.note(id)
	}
}

// reborn opens an id for its next life.
func (cs *closures) reborn(id do.ID) {
	if cs.byObject[id] != nil {
		delete(cs.byObject, id)
		cs.note(id)
	}
}

// prune forgets the closures that have ended.
func (cs *closures) prune() {
	if len(cs.byRoot) == 0 || cs.now < cs.nextPrune {
		return
	}
	cs.nextPrune = cs.now + int64(time.Second)
	var ended []do.ID
	for root, c := range cs.byRoot {
		if c.until <= cs.now {
			ended = append(ended, root)
		}
	}
	for _, root := range distinct(ended) {
		cs.keepOpen(root)
	}
}

// appendOpen adds the closures of an id, as searches without a context. At a successor their time starts again.
func (cs *closures) appendOpen(img *wire.Image) {
	for _, c := range cs.byObject[img.Entry.DO] {
		img.Open = append(img.Open, wire.Message{To: []do.Channel{cs.self}, Body: &wire.FindPlayers{Root: c.root, Close: true}})
	}
}
