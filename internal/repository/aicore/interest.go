package aicore

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/sys/ordered"
	"github.com/otpd/otpd/wire"
)

// openingTimeout is how long an opening waits for a State that does not answer (rule 114).
const openingTimeout = 3 * time.Second

// Watch is an interest of an AI.
type Watch struct {
	repository.BaseInterest
	s     *State
	takes bool // it takes what is in its zones, and shows nothing: see TakeZones

	ofCells bool // TakeCells has opened it
}

var _ repository.Interest = (*Watch)(nil)

// zoneView is what an AI sees through its interests. It opens zones as an agent does for its clients: it subscribes to them, asks
// their parent for its list, and takes in entries until every listed object is accounted for.
type zoneView struct {
	s            *State
	watches      ordered.Set[*Watch]
	watchesBelow map[do.ID]*ordered.Set[*Watch] // the same, by their parents
	watched      map[do.Location]*watched
	watchedBelow map[do.ID]int // number of watched locations by parent, whose children channel announces its end (rule 123)
	openings     openings
	unsubscribed bool // the director has forgotten the subscriptions
	holds        bool // the holds of its interests are going to be repeated
	reopens      bool // see reopenSoon
}

// watched is a location that this AI is subscribed to.
type watched struct {
	users   int      // interests that cover it
	takers  int      // those of them that take what is there
	taken   bool     // what was there has been claimed, so that only arrivals are
	opening *opening // nil: complete
	waiting []*Watch // the interests that have waited for opening. They may have changed since
}

// count adds n to the interests of one kind, and returns how many of that kind there are then.
func (x *watched) count(takes bool, n int) int {
	if x.users += n; takes {
		x.takers += n
		x.taken = x.taken && x.takers > 0
		return x.takers
	}
	return x.users - x.takers
}

// sees reports whether the objects at a location are visible.
func (v *zoneView) sees(at do.Location) bool {
	x := v.watched[at]
	return x != nil && x.users > x.takers
}

// watchesZonesOf reports whether this side has an interest in a zone of a parent.
func (v *zoneView) watchesZonesOf(parent do.ID) bool { return v.watchedBelow[parent] > 0 }

// AddInterest opens an interest.
func (s *State) AddInterest(parent do.ID, zones ...do.Zone) (*Watch, error) {
	return s.watch(parent, zones, false)
}

func (s *State) watch(parent do.ID, zones []do.Zone, takes bool) (*Watch, error) {
	if s.failure != nil {
		return nil, s.failure
	}
	w := &Watch{BaseInterest: repository.BaseInterest{Scheduler: &s.Scheduler}, s: s, takes: takes}
	s.view.watches.Add(w)
	w.cover(parent, zones)
	return w, nil
}

// cover changes what the interest covers. It opens new zones, and closes those that no interest covers any more.
func (w *Watch) cover(parent do.ID, zones []do.Zone) {
	oldParent, old := w.Parent, w.Zones
	w.s.view.unlistBelow(w)
	w.Parent, w.Zones = parent, slices.Compact(slices.Sorted(slices.Values(zones)))
	w.s.view.listBelow(w)
	w.Completed, w.Err = false, nil
	var fresh []do.Zone
	for _, z := range w.Zones {
		at := do.Location{Parent: parent, Zone: z}
		x := w.s.view.watched[at]
		if x == nil {
			x = new(watched)
			w.s.view.watched[at] = x
			w.s.view.watchedBelow[parent]++
		}
		if x.count(w.takes, 1) == 1 {
			fresh = append(fresh, z)
		}
	}
	w.s.view.uncover(oldParent, old, w.takes)
	w.s.view.open(parent, fresh, false)
	w.checkComplete()
	w.s.Scheduler.Drain()
}

func (v *zoneView) listBelow(w *Watch) {
	if v.watchesBelow[w.Parent] == nil {
		v.watchesBelow[w.Parent] = new(ordered.Set[*Watch])
	}
	v.watchesBelow[w.Parent].Add(w)
}

func (v *zoneView) unlistBelow(w *Watch) {
	if set := v.watchesBelow[w.Parent]; set.Len() > 1 {
		set.Remove(w)
	} else if set.Has(w) {
		delete(v.watchesBelow, w.Parent)
	}
}

// findWatches returns those of the interests below a parent for which is reports true.
func (v *zoneView) findWatches(parent do.ID, is func(*Watch) bool) (list []*Watch) {
	for w := range v.watchesBelow[parent].All {
		if is(w) {
			list = append(list, w)
		}
	}
	return list
}

// uncover removes an interest from zones. It closes zones without any, whose objects leave the view (rule 117).
func (v *zoneView) uncover(parent do.ID, zones []do.Zone, takes bool) {
	var channels []do.Channel
	closed := make(map[do.Location]bool)
	for _, z := range zones {
		at := do.Location{Parent: parent, Zone: z}
		x := v.watched[at]
		if x == nil {
			continue
		}
		if x.count(takes, -1) == 0 && !takes {
			closed[at] = true
		}
		if x.users > 0 {
			continue
		}
		delete(v.watched, at)
		channels = append(channels, do.At(at))
		if v.watchedBelow[parent]--; v.watchedBelow[parent] == 0 {
			delete(v.watchedBelow, parent)
			channels = append(channels, do.Children(parent))
		}
	}
	if len(channels) > 0 {
		v.s.control(&wire.RemoveChannels{Channels: channels})
	}
	for _, o := range v.s.VisibleIn(closed) {
		o.Visible = false
		o.EndIfUnreferenced()
	}
}

// open asks a parent for zones, after the subscriptions to them are known everywhere (rule 106).
func (v *zoneView) open(parent do.ID, zones []do.Zone, refresh bool) {
	if len(zones) == 0 {
		return
	}
	p := v.openings.add(parent, zones)
	p.context = v.s.Requests.Add(p)
	channels := make([]do.Channel, 0, len(zones)+1)
	for _, z := range zones {
		at := do.Location{Parent: parent, Zone: z}
		v.watched[at].opening = p
		channels = append(channels, do.At(at))
	}
	if v.watchedBelow[parent] == len(zones) {
		channels = append(channels, do.Children(parent)) // the first ones below it
	}
	end := v.s.Now() + int64(openingTimeout)
	p.timer = v.s.Timers.After(openingTimeout/2, func() {
		v.askMissing(p)
		p.timer = v.s.Timers.Add(end, 0, func() { v.timedOut(p) })
	})
	if refresh {
		v.subscribed(p.context)
		return
	}
	v.s.control(&wire.AddChannels{Context: p.context, Channels: channels})
}

// timedOut handles an opening that is not complete in time. If the parent has not answered, its zones may still be
// waking, or the daemon may be away. New interests fail then. One that was open before waits for as long as it takes,
// because nobody would hear of its end.
func (v *zoneView) timedOut(p *opening) {
	v.askMissing(p) // late answers are still shown
	if !p.asked || p.last || !v.holds {
		v.opened(p, nil)
		return
	}

	asleep := &wire.Error{Code: wire.CodeAsleep}
	if len(v.findWatches(p.parent, func(w *Watch) bool { return w.Completed && p.concerns(w) })) == 0 {
		v.opened(p, asleep)
		return
	}

	p.timer = v.s.Timers.After(openingTimeout, func() { v.timedOut(p) })
	v.closeWatches(v.findWatches(p.parent, func(w *Watch) bool { return !w.Completed && p.concerns(w) }), asleep)
}

// concerns reports whether an interest covers one of the opening's zones.
func (p *opening) concerns(w *Watch) bool { return w.Parent == p.parent && overlap(w.Zones, p.zones) }

// subscribed sends the request of an opening whose subscriptions are in place.
func (v *zoneView) subscribed(context uint32) {
	p, _ := v.s.Requests.Open[context].(*opening)
	if p == nil || p.asked {
		return
	}
	v.openings.noteAsked(p)
	v.hold(p.parent, p.zones)
	v.s.send(do.ObjectChannel(p.parent), &wire.GetZonesObjects{Context: context, Parent: p.parent, Zones: p.zones})
}

// askMissing asks the States of listed objects that are not accounted for. The parent's State has asked them already, but
// their answers to this AI may have been lost.
func (v *zoneView) askMissing(p *opening) {
	ids := slices.Collect(maps.Keys(p.missing))
	ask := wire.AskEntries{Context: p.context, Asker: v.s.channel, Parent: p.parent, Zones: p.zones, DOs: ids}
	for _, b := range ask.Split() {
		v.s.send(do.ObjectChannel(b.DOs[0]), b)
	}
}

// receiveZones handles a part of the parent's answer.
func (v *zoneView) receiveZones(b *wire.ZonesObjects) {
	p, _ := v.s.Requests.Open[b.Context].(*opening)
	if p == nil {
		return
	}
	for i := range b.List {
		v.openings.list(p, b.List[i].DO)
	}
	for i := range b.Entries {
		p.listed[b.Entries[i].DO] = true
		v.see(&b.Entries[i], false)
	}
	p.last = p.last || b.Last
	v.openings.check(p)
	v.checkOpenings()
}

// receiveEntries handles entries that were asked for. They count for every opening that lists their objects (rule 113).
func (v *zoneView) receiveEntries(b *wire.ZoneEntries) {
	for i := range b.Entries {
		v.see(&b.Entries[i], slices.Contains(b.Unseen, b.Entries[i].DO))
	}
	for i := range b.Gone {
		v.notThere(b.Parent, &b.Gone[i])
	}
	v.checkOpenings()
}

// see applies an entry. The object enters the view if its location is watched. If it is unseen, it waits for its parent, and
// is in no view.
func (v *zoneView) see(e *wire.Entry, unseen bool) {
	v.openings.account(e.DO)
	v.s.view.checkRelations(e)
	if !unseen {
		v.claim(e, false)
	}
	if v.sees(e.Location) && !unseen {
		v.s.takeEntry(e, fields.Views, func(o *Object) { o.Visible = true })
		return
	}
	o := v.s.Objects[e.DO]
	switch {
	case o == nil || e.Version.Compare(o.Version) < 0:
	case o.IsBefore(e.Version):
		o.End(repository.Delete)
	default:
		v.s.takeEntry(e, fields.Views, func(o *Object) { o.Visible = false })
		o.EndIfUnreferenced()
	}
}

// checkRelations notes that an object has another AI or owner now, which this AI may not have been told.
func (v *zoneView) checkRelations(e *wire.Entry) {
	o := v.s.Objects[e.DO]
	if o == nil || o.Creating != nil || e.Version.Compare(o.Version) < 0 {
		return
	}
	o.Runs = o.Runs && e.AI == v.s.channel
	o.Owned = o.Owned && e.Owner == v.s.channel
}

// notThere handles that an object is not where it was listed.
func (v *zoneView) notThere(parent do.ID, l *wire.Listed) {
	v.openings.account(l.DO)
	o := v.s.Objects[l.DO]
	if o == nil || o.Creating != nil || o.UberDOG {
		return
	}
	if l.Version.IsZero() || o.IsBefore(l.Version) {
		o.End(repository.Delete)
		return
	}
	if !o.Visible || o.ConfirmedLocation().Parent != parent && !parent.IsZero() {
		return
	}
	if l.Version.Compare(o.Version) >= 0 {
		o.Visible = false
		o.EndIfUnreferenced()
	}
}

// checkOpenings completes the openings whose objects are all accounted for.
func (v *zoneView) checkOpenings() {
	for p := v.openings.nextComplete(); p != nil; p = v.openings.nextComplete() {
		v.opened(p, nil)
	}
}

// opened ends an opening. Objects in its zones that were not listed leave the view, and interests are completed.
func (v *zoneView) opened(p *opening, err error) {
	v.forgetOpening(p)
	defer v.openings.prune()

	covered := make(map[do.Location]bool)
	var waiting []*Watch
	for _, z := range p.zones {
		at := do.Location{Parent: p.parent, Zone: z}
		if x := v.watched[at]; x != nil && x.opening == p {
			x.opening, x.taken = nil, x.takers > 0 && p.complete()
			covered[at] = true
			waiting, x.waiting = append(waiting, x.waiting...), nil
		}
	}
	if err == nil && p.last {
		for _, o := range v.s.VisibleIn(covered) {
			if !p.listed[o.ID] && !v.openings.isAccounted(p, o.ID) {
				o.Visible = false
				o.EndIfUnreferenced()
			}
		}
	}
	if err != nil {
		v.closeWatches(v.findWatches(p.parent, p.concerns), err)
	}
	for _, w := range waiting {
		w.checkComplete()
	}
}

// overlap reports whether two sorted lists have a zone in common.
func overlap(x, y []do.Zone) bool {
	return slices.ContainsFunc(x, func(z do.Zone) bool {
		_, found := slices.BinarySearch(y, z)
		return found
	})
}

func (v *zoneView) forgetOpening(p *opening) {
	v.s.Requests.Remove(p.context)
	v.s.Timers.Stop(p.timer)
	v.openings.remove(p)
}

// checkComplete completes the interest if none of its zones is opening (rule 107). Otherwise it waits for one of them.
func (w *Watch) checkComplete() {
	if w.Completed {
		return
	}

	for _, z := range w.Zones {
		if x := w.s.view.watched[do.Location{Parent: w.Parent, Zone: z}]; x != nil && x.opening != nil {
			x.waiting = append(x.waiting, w)
			return
		}
	}
	w.Complete(nil)
}

// closeWatches closes interests.
func (v *zoneView) closeWatches(closing []*Watch, err error) {
	for _, w := range closing {
		v.watches.Remove(w)
		v.unlistBelow(w)
	}
	for _, w := range closing {
		w.IsClosed = true
		v.s.loseCells(w)
		v.uncover(w.Parent, w.Zones, w.takes)
		w.Complete(err)
	}
}

// closeBelow closes the interests below an object that was deleted (rule 123).
func (v *zoneView) closeBelow(parent do.ID) {
	if closing := slices.Collect(v.watchesBelow[parent].All); len(closing) > 0 {
		gone := &wire.Error{Code: wire.CodeGone}
		v.closeWatches(closing, fmt.Errorf("repository: interest below %s: %w", parent, gone))
	}
}

// reopen opens all watched zones again.
func (v *zoneView) reopen() {
	zones := make(map[do.ID][]do.Zone)
	for at, x := range v.watched {
		if x.opening != nil {
			v.forgetOpening(x.opening)
		}
		x.taken = false // arrivals and claims may be lost
		zones[at.Parent] = append(zones[at.Parent], at.Zone)
	}
	parents := slices.SortedFunc(maps.Keys(zones), do.ID.Compare)
	for _, id := range parents {
		slices.Sort(zones[id])
		v.open(id, zones[id], !v.unsubscribed)
	}
}

// reopenSoon is one reopen for all calls of a Step.
func (v *zoneView) reopenSoon() {
	if !v.reopens {
		v.reopens = true
		v.s.Timers.After(0, func() { v.reopens = false; v.reopen() })
	}
}

// receiveEnter handles an object that came to a watched location (rule 32).
func (v *zoneView) receiveEnter(e *wire.Entry) {
	v.claim(e, true)
	if o := v.s.Objects[e.DO]; !v.sees(e.Location) || o != nil && o.Visible && e.Version.Compare(o.Version) < 0 {
		return
	}
	v.see(e, false)
	v.checkOpenings()
}

// receiveMoving handles a move out of view or to another watched location (rule 120).
func (v *zoneView) receiveMoving(m wire.Message, b *wire.ChangingLocation) {
	o := v.s.Objects[b.DO]
	if o == nil || b.Version.Compare(o.Version) <= 0 {
		return
	}
	o.ApplyMove(b.New, b.Version)
	if m.From != v.s.channel {
		o.Tell(repository.Moved, nil, nil, nil)
	}
	o.UpdateTarget()
	if o.Visible && !v.sees(b.New) {
		o.Visible = false
		o.EndIfUnreferenced()
	}
}

// Alter changes parent and zones. What is in both the old and the new zones stays in view (rule 118).
func (w *Watch) Alter(parent do.ID, zones ...do.Zone) error {
	if w.IsClosed {
		return fmt.Errorf("repository: alter interest: %w", loop.ErrClosed)
	}
	w.cover(parent, zones)
	return nil
}

// Remove closes the interest at once.
func (w *Watch) Remove() error {
	if w.IsClosed {
		return fmt.Errorf("repository: remove interest: %w", loop.ErrClosed)
	}
	w.s.view.closeWatches([]*Watch{w}, nil)
	w.s.view.checkOpenings()
	w.s.Scheduler.Drain()
	return nil
}

// Wait waits until the newest operation is complete. It is a save point.
func (w *Watch) Wait(ctx context.Context) error {
	if w.Completed {
		return cmp.Or(w.s.CheckWait(), w.Err)
	}
	return w.BaseInterest.Wait(ctx)
}
