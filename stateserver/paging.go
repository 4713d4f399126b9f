package stateserver

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/sys/agenda"
	"github.com/otpd/otpd/wire"
)

// paging wakes the zones of this State's parents, and puts them to sleep. It leads each zone through its phases; zonereads.go is what all
// States do for them. docs/development/consistency.md has the steps.
//
// Every order is repeated until it is answered, and may be done twice. A hold ends unless it is repeated. So a successor needs only the
// phase of each zone, and nothing has to be done when a holder dies.
type paging struct {
	*world
	state *State // has the schema, and handles the messages that have waited

	byID     map[do.ID]*zone
	byParent map[do.ID]map[do.Zone]*zone
	queue    []*zone // in the order of their holds; some may have another phase by now
	wholes   []*zone // of parents that are not paged. They do not queue, since the zone of that parent may wait for them
	loading  int     // zones of paged parents in that phase
	repeatAt int64   // no order is repeated before
	due      agenda.List[*zone]
	askers   map[do.ID]do.Channel // who has asked for news of a parent
}

// zone is a zone of a paged parent that is not asleep. Other parents have one for all of their zones, while their children are loaded or
// swept.
type zone struct {
	agenda.Entry
	wire.ZoneState
	order     uint32         // the number of the PageZone of its phase
	waking    uint32         // the Turn of an OnZoneWake whose bundle is prepared, and may yet be committed
	done      []do.Partition // of the States that have answered that
	generated bool
	outdated  bool // it may have got rows while it was being generated
	heldUntil int64
	holds     holdEnds
	why       wire.WakeReasons // see reasons.go
	queuedAt  int64
	parked    []wire.Message // wait until it is awake
}

const (
	// mostLoading is how many zones are read at the same time.
	mostLoading = 16
	// mostRepeats is how many orders are repeated in a second. While a large world loads, most of them are only waiting.
	mostRepeats = 1000
	// repeatOrder and repeatHook are how long a State and an AI have to answer, before they are asked again.
	repeatOrder, repeatHook = int64(time.Second), int64(5 * time.Second)
)

// paged returns a parent of this State whose zones sleep, or nil.
func (p *paging) paged(parent do.ID) *object {
	if o := p.objects[parent]; o != nil && o.class.Traits().Paged != 0 && p.state.hasPlaces {
		return o
	}
	return nil
}

// find returns the record that says whether a location is complete, or nil.
func (p *paging) find(at do.Location) *zone {
	zones := p.byParent[at.Parent]
	if z := zones[0]; z != nil && z.Whole {
		return z
	}
	return zones[at.Zone]
}

// below returns the records of a parent in the order of their zones.
func (p *paging) below(parent do.ID) []*zone {
	if len(p.byParent[parent]) == 0 {
		return nil
	}
	return slices.SortedFunc(maps.Values(p.byParent[parent]), func(a, b *zone) int { return cmp.Compare(a.At.Zone, b.At.Zone) })
}

// add makes a record without a phase.
func (p *paging) add(at do.Location, whole bool) *zone {
	z := &zone{ZoneState: wire.ZoneState{DO: wire.MarkID(at.Parent, at.String()), At: at, Whole: whole}}
	if p.byParent[at.Parent] == nil {
		p.byParent[at.Parent] = make(map[do.Zone]*zone)
	}
	p.byID[z.DO], p.byParent[at.Parent][at.Zone] = z, z
	if o := p.objects[at.Parent]; o != nil && !whole {
		p.state.autoDeletes.watch(z.DO, o.class.Traits().Paged, z)
	}
	return z
}

// wake returns the record of a zone of a paged parent, which begins to wake if it was asleep.
func (p *paging) wake(at do.Location, out *wire.Outbox) *zone {
	z := p.find(at)
	if z == nil {
		z = p.add(at, false)
		p.enter(z, wire.ZoneQueued, out)
	}
	return z
}

// hold handles HoldZones.
func (p *paging) hold(from do.Channel, b *wire.HoldZones, out *wire.Outbox) {
	o := p.paged(b.Parent)
	if o == nil {
		if o = p.objects[b.Parent]; o != nil && o.ai == from && len(b.Zones) == 0 {
			p.askers[o.id] = from
			at := do.Location{Parent: o.id}
			p.tell(cmp.Or(p.find(at), &zone{ZoneState: wire.ZoneState{At: at, Whole: true, Phase: wire.ZoneAwake}}), out)
		}
		if o == nil && b.Why == wire.ForKeyword {
			p.state.awakeRows.holdCarrier(b.Parent, out)
		}
		return
	}
	var grid do.Grid
	if f := o.class.Marked(fields.Grid); f != nil && b.Ahead {
		grid, _ = fieldset.ParseGrid(o.value(f.Slot)) // without one, no cell has neighbors
		grid.Radius = 1
	}
	var ahead []do.Zone
	for _, n := range b.Zones {
		z := p.holdFor(do.Location{Parent: b.Parent, Zone: n}, reasonOf(b), out)
		if z.Phase == wire.ZoneAwake { // or somebody who jumps about would wake many more than they see
			ahead = grid.Around(ahead, n)
		}
	}
	for _, n := range ahead {
		p.holdFor(do.Location{Parent: b.Parent, Zone: n}, wire.ForAhead, out)
	}
}

// arrived is called when an object has come to a location. Nothing is in a zone that is asleep.
func (p *paging) arrived(at do.Location, class uint32, out *wire.Outbox) {
	if !p.state.hasPlaces {
		return
	}
	if w := p.state.markParent(at.Parent, class); w != nil { // in one group, the child's row cannot overtake that of its parent
		p.state.rows.place(w, isParent)
	}
	if p.paged(at.Parent) != nil {
		p.wake(at, out)
		p.state.capacity.arrived(at)
	}
}

// parentAdded begins to load what is below an object that has come to life. After a restart its zones may still be known.
func (p *paging) parentAdded(o *object, out *wire.Outbox) {
	if !p.state.hasPlaces {
		return
	}
	paged := o.class.Traits().Paged
	for _, z := range p.below(o.id) {
		if z.Whole || paged == 0 {
			p.drop(z, out)
			continue
		}
		p.state.autoDeletes.watch(z.DO, paged, z)
		p.enter(z, wire.ZoneQueued, out)
	}
	switch f := p.families[o.id]; {
	case paged != 0 && f != nil:
		for _, place := range f.byZone() {
			p.wake(place.loc, out)
		}
	case paged == 0 && (o.id.IsWellKnown() || o.persistent() && o.row().parent):
		p.enter(p.add(do.Location{Parent: o.id}, true), wire.ZoneLoading, out)
	}
}

// parentRemoved forgets the zones of an object that has left memory. Other States stop loading them, and unload what it had not listed yet.
func (p *paging) parentRemoved(id do.ID, out *wire.Outbox) {
	delete(p.askers, id)
	for _, z := range p.below(id) {
		if z.Phase == wire.ZoneLoading {
			p.order(&wire.PageZone{At: z.At, Whole: z.Whole, Phase: wire.ZoneUnloading}, out)
		}
		p.drop(z, out)
	}
}

// lost has a location read again, because it has lost a persistent object that still has its row.
func (p *paging) lost(at do.Location, out *wire.Outbox) {
	switch z := p.find(at); {
	case at.IsZero():
	case !p.mine(at.Parent):
		out.SendTo(do.ObjectChannel(at.Parent), p.self, &wire.PageZone{At: at, Phase: wire.ZoneQueued})
	case p.objects[at.Parent] == nil:
	case z == nil && p.paged(at.Parent) == nil:
		p.enter(p.add(do.Location{Parent: at.Parent}, true), wire.ZoneQueued, out)
	case z != nil && z.Phase >= wire.ZoneLoading && z.Phase <= wire.ZoneAwake:
		p.enter(z, wire.ZoneQueued, out)
	}
}

// rowsInserted has the zones read again into which a committed OnZoneGenerate has put rows. They were asleep when the
// hook ran, but may have been read since.
func (p *paging) rowsInserted(b *wire.Bundle, out *wire.Outbox) {
	if len(b.Rows) == 0 || !p.mine(b.DO) {
		return
	}

	seen := make(map[do.Location]bool)
	for i := range b.Rows {
		at := wire.StoredAt(b.Rows[i].Fields)
		if seen[at] {
			continue
		}
		seen[at] = true

		if z := p.find(at); z != nil && z.Phase == wire.ZoneGenerating { // or its own hook would have to run again
			z.outdated = true
			p.note(z.DO)
		} else {
			p.lost(at, out)
		}
	}
}

// stateDied has all zones read again. The rows of that State may be in any of them: it may not have written their last moves.
func (p *paging) stateDied(b *wire.LinkLost, out *wire.Outbox) {
	if !p.state.hasPlaces {
		return
	}
	for _, id := range sortedIDs(p.objects) {
		p.readAgain(p.objects[id], out)
	}
	for _, r := range p.state.reads.open {
		if !r.At.IsZero() && b.Holds(r.At.Parent) {
			p.state.reads.cancel(r)
		}
	}
}

// readAgain has all zones of a parent count as incomplete until they have been read again.
func (p *paging) readAgain(o *object, out *wire.Outbox) {
	if o.id.IsWellKnown() || o.persistent() && o.row().parent {
		p.lost(do.Location{Parent: o.id}, out)
	}
	for _, z := range p.below(o.id) {
		p.lost(z.At, out)
	}
}

// markAgain writes the marks of the zones in memory, which a database that has gone back may lack.
func (p *paging) markAgain() {
	for _, id := range sortedIDs(p.byID) {
		if z := p.byID[id]; z.generated || z.Hooked {
			p.state.rows.placeGone(id, p.state.markClass, generatedMark(&wire.Op{Location: z.At})...)
		}
	}
}

// sweep begins to remove the rows below a deleted object, once its tombstone is written.
func (p *paging) sweep(parent do.ID, kind sweepKind) {
	if tomb, _ := tombstone(parent); p.byID[tomb] == nil {
		at := do.Location{Parent: parent, Zone: do.Zone(kind)}
		p.resume(wire.ZoneState{DO: tomb, At: at, Whole: true, Phase: wire.ZoneSweeping})
	}
}

// resume makes the record of an image, which goes on at the next Tick.
func (p *paging) resume(state wire.ZoneState) {
	z := new(zone)
	if state.Phase != wire.ZoneSweeping { // which is only in byID, since the parent may be created again
		z = p.add(state.At, state.Whole)
	}
	z.outdated, z.waking = state.Outdated, state.Waking
	state.Outdated, state.Waking = false, 0 // only an image has them
	z.ZoneState, z.heldUntil, p.byID[state.DO] = state, p.now+2*wire.HoldEvery, z
	switch {
	case z.Phase == wire.ZoneSweeping:
	case p.objects[z.At.Parent] == nil: // the daemon has restarted, and the parent waits for its AI
		z.Phase, z.Turn = wire.ZoneAsleep, 0
	case z.Phase == wire.ZoneQueued || z.Phase == wire.ZoneLoading:
		z.Phase = wire.ZoneQueued
		p.enqueue(z)
	case z.Phase == wire.ZoneClosing || z.Phase == wire.ZoneUnloading:
		p.state.autoDeletes.forget(z.DO)
	}
	p.note(z.DO)
	p.due.Add(p.now, z)
}

// sweeps reports whether there may still be rows below an earlier object with this id.
func (p *paging) sweeps(id do.ID) bool {
	tomb, _ := tombstone(id)
	return p.byID[tomb] != nil || p.state.rows.all[tomb] != nil
}

// enter begins a phase.
func (p *paging) enter(z *zone, phase wire.ZonePhase, out *wire.Outbox) {
	if z.Phase == wire.ZoneLoading && !z.Whole {
		p.loading--
	}
	was := z.Phase
	z.Phase, z.Turn, z.order, z.done = phase, 0, 0, nil
	if phase != wire.ZoneQueued && phase != wire.ZoneLoading && phase != wire.ZoneAwake {
		z.waking = 0
	}
	p.note(z.DO)
	p.due.Remove(z)
	parent := p.objects[z.At.Parent]
	hasAI := parent != nil && !parent.ai.IsZero()
	switch {
	case phase == wire.ZoneQueued:
		p.enqueue(z)
	case phase == wire.ZoneLoading && !z.Whole:
		p.loading++
	case phase == wire.ZoneGenerating, phase == wire.ZoneClosing, phase == wire.ZoneAwake && !z.Hooked && !z.Whole:
		z.Turn = p.newContext()
	}
	if hasAI && (z.Turn != 0 || was == wire.ZoneAwake || z.Whole || phase == wire.ZoneAsleep || phase == wire.ZoneAwake) {
		p.tell(z, out)
	}
	p.ask(z, false, out)
}

// ask asks for what a phase waits for, and sets when to do so again.
func (p *paging) ask(z *zone, again bool, out *wire.Outbox) {
	p.due.Remove(z)
	switch {
	case z.Turn != 0:
		if p.due.Add(p.now+repeatHook, z); again {
			p.tell(z, out)
		}
	case z.Phase == wire.ZoneSweeping && p.state.rows.all[z.DO] != nil: // a crash could still bring the parent back
		p.due.Add(p.now+int64(p.cfg.WriteInterval+p.state.rows.awayFor()), z)
	case z.Phase == wire.ZoneLoading, z.Phase == wire.ZoneUnloading, z.Phase == wire.ZoneSweeping:
		if z.order == 0 {
			z.order = p.newContext()
		}
		p.due.Add(p.now+repeatOrder, z)
		b := &wire.PageZone{Order: z.order, At: z.At, Whole: z.Whole, Phase: z.Phase}
		if z.Phase == wire.ZoneLoading {
			b.AI = p.objects[z.At.Parent].ai
		}
		p.order(b, out)
	}
}

// order sends an order to all States. This one gets it at the end of the Step.
func (p *paging) order(b *wire.PageZone, out *wire.Outbox) {
	p.state.post.send(b, out, do.ObjectChannel(b.At.Parent))
	if len(p.cfg.Partitions) != p.state.partitions {
		out.SendTo(do.Control(do.RoleStateServer), p.self, b)
	}
}

// tell tells the AI of the parent the phase of a zone.
func (p *paging) tell(z *zone, out *wire.Outbox) {
	if o := p.objects[z.At.Parent]; o != nil && !o.ai.IsZero() && (!z.Whole || !o.id.IsWellKnown() || p.askers[o.id] == o.ai) {
		out.SendTo(o.ai, o.channel(), new(z.ZoneState))
	}
}

// enterAI gives an object to its AI, with the phases of its zones. OnGenerate has to know that children are still missing, and a hook
// needs the object.
func (p *paging) enterAI(o *object, out *wire.Outbox) {
	delete(p.askers, o.id) // it may be another process
	zones := p.below(o.id)
	if len(zones) > 0 && zones[0].Whole {
		p.tell(zones[0], out)
		zones = nil
	}
	out.SendTo(o.ai, o.channel(), &wire.EnterAI{Entry: o.entry(aiView)})
	for _, z := range zones {
		p.tell(z, out)
	}
}

// answered handles the answer of a State to an order.
func (p *paging) answered(b *wire.ZonePaged, out *wire.Outbox) {
	z := p.find(b.At)
	if tomb, _ := tombstone(b.At.Parent); z == nil || z.order != b.Order {
		z = p.byID[tomb]
	}
	if z == nil || z.order != b.Order {
		return
	}
	if z.generated = z.generated || b.Generated; b.TooLarge {
		p.enter(z, wire.ZoneTooLarge, out)
		p.order(&wire.PageZone{At: z.At, Phase: wire.ZoneUnloading}, out)
		p.release(z, out)
		return
	}
	if !slices.Contains(z.done, b.Partitions[0]) {
		z.done = append(z.done, b.Partitions...)
	}
	p.advance(z, out)
}

// advance ends a phase if all States have done their parts.
func (p *paging) advance(z *zone, out *wire.Outbox) {
	switch parent := p.objects[z.At.Parent]; {
	case len(z.done) == 0 || len(z.done) < p.state.partitions || p.state.partitions == 0:
	case z.Phase == wire.ZoneSweeping:
		p.state.rows.placeGone(z.DO, p.state.markClass, eraseRow)
		p.drop(z, out)
	case z.Phase == wire.ZoneUnloading && (z.heldUntil > p.now || p.places[z.At] != nil):
		p.state.autoDeletes.watch(z.DO, parent.class.Traits().Paged, z)
		p.enter(z, wire.ZoneQueued, out)
	case z.Phase == wire.ZoneUnloading:
		p.drop(z, out)
	case !z.Whole && !z.generated && !z.Hooked && !parent.ai.IsZero():
		p.enter(z, wire.ZoneGenerating, out)
	default:
		p.open(z, out)
	}
}

// open is called when all that is stored in a zone is in memory.
func (p *paging) open(z *zone, out *wire.Outbox) {
	p.state.capacity.report(z.At, out)
	if p.enter(z, wire.ZoneAwake, out); z.Whole {
		p.drop(z, out)
		return
	}
	p.counters.Wakes, p.counters.WakeTime = p.counters.Wakes+1, p.counters.WakeTime+p.now-cmp.Or(z.queuedAt, p.now)
	p.release(z, out)
}

// sleep is called when nobody has needed a zone for long enough. Its objects take no children any more.
func (p *paging) sleep(z *zone, out *wire.Outbox) {
	if z.Hooked && !p.objects[z.At.Parent].ai.IsZero() {
		p.enter(z, wire.ZoneClosing, out)
		return
	}
	z.Hooked = false
	p.enter(z, wire.ZoneUnloading, out)
}

// drop forgets a record.
func (p *paging) drop(z *zone, out *wire.Outbox) {
	p.setReasons(z, 0, out)
	if !z.Whole || z.Phase != wire.ZoneAwake && z.Phase != wire.ZoneSweeping {
		p.enter(z, wire.ZoneAsleep, out)
	}
	p.note(z.DO)
	p.due.Remove(z)
	p.state.autoDeletes.forget(z.DO)
	if delete(p.byID, z.DO); z.Phase != wire.ZoneSweeping {
		if delete(p.byParent[z.At.Parent], z.At.Zone); len(p.byParent[z.At.Parent]) == 0 {
			delete(p.byParent, z.At.Parent)
		}
	}
	p.release(z, out)
}

// checkHook refuses the bundle of a hook that has been answered before, or whose zone has gone on.
func (p *paging) checkHook(op *wire.Op) *wire.Failed {
	z := p.byID[op.DO]
	if z == nil || z.Turn == 0 || z.Turn != op.Had {
		return refused(wire.CodeGone, "the zone does not wait for this hook any more")
	}
	return nil
}

// setPrepared notes that a bundle is prepared, or is so no longer. That matters if it is the bundle of an OnZoneWake.
func (p *paging) setPrepared(b *wire.Bundle, prepared bool) {
	for i := range b.Ops {
		op := &b.Ops[i]
		if op.Kind != wire.OpZone || p.byID[op.DO] == nil {
			continue
		}

		z := p.byID[op.DO]
		z.waking = 0
		if prepared && z.Phase == wire.ZoneAwake {
			z.waking = op.Had
		}
		p.note(z.DO)
	}
}

// generatedMark returns the row that says that a zone has been generated, if a step says so.
func generatedMark(op *wire.Op) []fields.Pair {
	if op.Class == wire.AnyClass {
		return nil
	}
	return []fields.Pair{putRow, placePair(op.Location.String())}
}

// hookDone does an OpZone. The zone may have gone on since a two-phase commit has checked it. It does so at the end of the Step: the
// bundle has more steps.
func (p *paging) hookDone(op *wire.Op, out *wire.Outbox) {
	mark, z := generatedMark(op), p.byID[op.DO]
	if mark != nil {
		p.state.rows.placeGone(cmp.Or(op.Mark, op.DO), p.state.markClass, mark...)
	}
	if mark != nil && z != nil { // a read that is under way may miss the mark
		z.generated = true
	}

	// A zone that is read again during the commit of its OnZoneWake keeps what that has spawned, and gets no second.
	woke := z != nil && z.waking == op.Had
	if woke && z.Phase != wire.ZoneAwake {
		z.Hooked = true
		p.note(z.DO)
		return
	}

	if woke || z != nil && (z.Turn == op.Had || mark != nil && z.Phase == wire.ZoneGenerating) {
		z.Turn, z.Hooked = 0, z.Phase == wire.ZoneAwake
		p.note(z.DO)
		p.due.Remove(z)
		p.state.post.send(new(z.ZoneState), out, do.ObjectChannel(z.DO))
	}
}

// afterHook begins the phase that follows a hook.
func (p *paging) afterHook(z *zone, out *wire.Outbox) {
	switch {
	case z == nil || z.Turn != 0:
	case z.Phase == wire.ZoneGenerating:
		if z.generated = true; len(p.cfg.Partitions) == p.state.partitions && !z.outdated {
			p.open(z, out)
		} else { // other States answer when they have announced what the hook has created there
			p.enter(z, wire.ZoneQueued, out)
		}
	case z.Phase == wire.ZoneClosing:
		p.enter(z, wire.ZoneUnloading, out)
	}
}

// park has a request wait until some zones of a parent are awake, and reports whether it has taken care of it. With wake, those that are
// asleep count, too.
func (p *paging) park(m *wire.Message, parent do.ID, zones []do.Zone, wake bool, out *wire.Outbox) bool {
	if wake && p.paged(parent) != nil {
		p.hold(m.From, &wire.HoldZones{Parent: parent, Zones: zones}, out)
	}
	for i := 0; i < len(zones) && len(p.byParent[parent]) > 0; i++ {
		switch z := p.find(do.Location{Parent: parent, Zone: zones[i]}); {
		case z == nil || z.Phase == wire.ZoneAwake:
			continue
		case z.Phase == wire.ZoneTooLarge:
			_ = p.fail(requestOf(m), wire.CodeOverload, "zone "+z.At.String()+" has too many rows: the limit is "+strconv.Itoa(mostZoneRows), out)
		case len(z.parked) >= p.cfg.MaxParked:
			_ = p.fail(requestOf(m), wire.CodeOverload, "too many messages wait for zone "+z.At.String(), out)
		default:
			z.parked = append(z.parked, *m)
			p.note(z.DO)
		}
		return true
	}
	return false
}

// release handles the requests that have waited for a zone, at the end of the Step. If it has not woken, nothing is deleted in it.
func (p *paging) release(z *zone, out *wire.Outbox) {
	for _, m := range z.parked {
		if _, asks := m.Body.(*wire.GetZonesObjects); asks || z.Phase != wire.ZoneAsleep {
			p.state.post.local = append(p.state.post.local, m)
		} else {
			_ = p.fail(requestOf(&m), wire.CodeAsleep, "", out)
		}
	}
	z.parked = nil
}

// enqueue gives a zone its turn.
func (p *paging) enqueue(z *zone) {
	p.state.resets.revoke(z.At)
	z.outdated = false
	if z.queuedAt = p.now; z.Whole {
		p.wholes = append(p.wholes, z)
	} else {
		p.queue = append(p.queue, z)
	}
}

// step begins to read the next zones, and reports whether it has.
func (p *paging) step(out *wire.Outbox) (began bool) {
	begin := func(z *zone) {
		if z.Phase == wire.ZoneQueued {
			p.enter(z, wire.ZoneLoading, out)
			began = true
		}
	}
	for _, z := range slices.Backward(p.wholes) {
		begin(z)
	}
	for p.wholes = nil; len(p.queue) > 0 && p.loading < mostLoading; p.queue = p.queue[1:] {
		begin(p.queue[0])
	}
	return began
}

// tick repeats what has no answer, and forgets the zones of parents that have not come back after a restart.
func (p *paging) tick(out *wire.Outbox) {
	for p.due.Due(p.now) && p.repeatAt <= p.now {
		z := p.due.First()
		if z.order != 0 {
			p.repeatAt = max(p.repeatAt, p.now-repeatOrder) + repeatOrder/mostRepeats
		}
		switch p.due.Remove(z); {
		case z.Phase == wire.ZoneAsleep && p.state.restorer.awaits(z.At.Parent):
			p.due.Add(p.now+repeatHook, z)
		case z.Phase == wire.ZoneAsleep:
			p.drop(z, out)
		case z.Phase == wire.ZoneClosing && p.objects[z.At.Parent].ai.IsZero():
			p.sleep(z, out)
		default:
			p.ask(z, true, out)
		}
	}
}

// appendOpen adds the record that an id stands for.
func (p *paging) appendOpen(img *wire.Image) {
	if z := p.byID[img.Entry.DO]; z != nil {
		state := z.ZoneState
		state.Outdated, state.Waking = z.outdated, z.waking
		img.Open = append(img.Open, wire.Message{To: []do.Channel{p.self}, Body: &state})
		for _, m := range z.parked {
			img.Open = append(img.Open, wire.Message{To: []do.Channel{do.ObjectChannel(z.DO)}, From: m.From, Body: m.Body})
		}
	}
}
