package aicore

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// takeover is the transfer of an object, and of all that inherits its AI, to this AI (rule 48).
type takeover struct {
	named   map[do.ID]bool // objects that are to be reported as done
	done    map[do.ID]bool // objects that were reported, maybe before they were named, since States do not wait for each other
	waiting loop.Waitlist
	err     error
}

func (t *takeover) complete() bool {
	for id := range t.named {
		if !t.done[id] {
			return false
		}
	}
	return true
}

// takeovers are those under way.
type takeovers struct {
	s      *State
	byRoot map[do.ID]*takeover
}

// TakeOver makes this the AI of an object, and waits until that and all that inherits from it has entered, from whatever
// State.
func (ts *takeovers) TakeOver(ctx context.Context, id do.ID) error {
	if ts.byRoot[id] != nil {
		return fmt.Errorf("repository: take over %s: %w", id, &wire.Error{Code: wire.CodeOverload, Text: "it is being taken over"})
	}
	t := &takeover{named: map[do.ID]bool{id: true}, done: make(map[do.ID]bool)}
	ts.byRoot[id] = t
	defer delete(ts.byRoot, id)
	if err := ts.s.SetAI(ctx, id, ts.s.channel); err != nil {
		return err
	}
	err := t.waiting.Until(&ts.s.Scheduler, ctx, "take over "+id.String(), func() bool {
		return t.err != nil || t.complete()
	})
	if err = cmp.Or(err, t.err); err != nil {
		return fmt.Errorf("repository: take over %s: %w", id, err)
	}
	return nil
}

// entered notes which objects have entered.
func (ts *takeovers) entered(b *wire.AIEntered) {
	t := ts.byRoot[b.Root]
	if t == nil {
		return
	}
	for _, id := range b.Elsewhere {
		t.named[id] = true
	}
	for _, id := range b.DOs {
		t.done[id] = true
	}
	if t.complete() {
		t.end(ts.s, nil)
	}
}

// lose ends the waits for which a message may have been lost.
func (ts *takeovers) lose() {
	for _, id := range slices.SortedFunc(maps.Keys(ts.byRoot), do.ID.Compare) {
		ts.byRoot[id].end(ts.s, &wire.Error{Code: wire.CodeLinkLost})
	}
}

func (t *takeover) end(s *State, err error) {
	t.err = err
	t.waiting.Wake(&s.Scheduler)
}

// An AI takes a zone by listening to it like any interest, and claiming each object whose entry names another AI. The objects are not
// shown: they enter when their State has made this their AI. Only an arrival causes a claim, so two AIs that take the same zone do not
// pass its objects back and forth.

// TakeZones opens an interest that makes this the AI of all objects that are in some zones, or come there. It is complete when those
// that were there have entered.
func (s *State) TakeZones(parent do.ID, zones ...do.Zone) (*Watch, error) {
	return s.watch(parent, zones, true)
}

// claim claims the object of an entry that has arrived in a taken zone, or that was there when the zone was taken.
func (v *zoneView) claim(e *wire.Entry, arrived bool) {
	x := v.watched[e.Location]
	if x == nil || x.takers == 0 || e.AI == v.s.channel || !arrived && x.taken {
		return
	}
	v.s.send(do.ObjectChannel(e.DO), &wire.ClaimObject{DO: e.DO, AI: v.s.channel, At: e.Location})
	if p := x.opening; p != nil && (!p.last || p.listed[e.DO]) { // later arrivals must not keep it open for ever
		v.openings.claim(p, e.DO)
	}
}

// claimed is called when an object has come to this AI, or a claim of it was refused.
func (v *zoneView) claimed(id do.ID) {
	v.openings.claimed(id)
	v.checkOpenings()
}

// takeEntry applies an entry. mark notes the reason why the object is here.
func (s *State) takeEntry(e *wire.Entry, as fields.Relation, mark func(o *Object)) *Object {
	if o := s.Objects[e.DO]; o != nil && e.Version.Compare(o.Version) < 0 {
		// The entry is old: it only shows why the object is here.
		mark(o)
		o.ReindexZone()
		return o
	}
	if o := s.Objects[e.DO]; o != nil && o.Runs && as != fields.Runs && s.schemas.retires(e.Class) {
		as = 0 // the entry lacks the retired fields, which are not unset
	}
	o, err := s.Enter(repository.Entry{
		ID: e.DO, Class: e.Class, At: e.Location, AI: e.AI, Owner: e.Owner, Version: e.Version, Serial: e.Serial,
		Fields: e.Fields, As: as,
	}, mark)
	if err != nil {
		if s.ClusterSchema.ByNumber(e.Class) == nil {
			s.schemas.requestNewer()
		}
		s.Report(err)
		return nil
	}
	s.transactions.entered(o)
	if o.Visible && !s.view.sees(o.ConfirmedLocation()) {
		o.Visible = false // it has moved out of view unnoticed
		o.EndIfUnreferenced()
	}
	return o
}

func (s *State) receiveEnterAI(e *wire.Entry) {
	if class := s.ClusterSchema.ByNumber(e.Class); class != nil {
		s.Zones.expect(e.DO, class, false)
	}

	zone := s.view.watched[e.Location]
	claimed := zone != nil && zone.takers > 0
	arrives := !s.Runs(e.DO)
	if o := s.reloads.brought(e); o != nil {
		if arrives && !claimed {
			o.s.transits.mayHaveOvertaken(o)
		} else if arrives {
			o.Claimed()
		}
		s.mistakes.reportOverlooked(o)
		o.s.transits.takenOver(o)
		o.BeginTenure()
		s.loadFields.check(o)
	}
	s.view.claimed(e.DO)
}

func (s *State) receiveEnterOwner(e *wire.Entry) {
	s.takeEntry(e, fields.Owns, func(o *Object) {
		o.Owned = true
		o.Owner = s.channel
	})
}

func (s *State) receiveChangingAI(b *wire.ChangingAI) {
	o := s.Objects[b.DO]
	if o == nil || b.Old != s.channel {
		return
	}
	if b.New == s.channel {
		o.s.transits.beginsToInherit(o)
		return
	}

	o.Runs, o.RanBefore, o.AI = false, true, b.New
	o.s.transits.handedOver(o)
	s.Zones.forget(o.ID)
	o.Renew(b.Version)
	o.EndIfUnreferenced()
}

// AskAI asks for the AI of an object, and whether that is inherited.
func (l *clusterLink) AskAI(context uint32, id do.ID) {
	l.send(do.ObjectChannel(id), &wire.GetAI{Context: context, DO: id, How: true})
}

func (s *State) receiveAI(b *wire.GetAIResp) {
	if q, ok := s.Requests.Open[b.Context].(*TransitQuestion); ok {
		q.Answered(b)
		return
	}
	s.Answer(b.Context, b, nil)
}

func (s *State) receiveChangingOwner(b *wire.ChangingOwner) {
	o := s.Objects[b.DO]
	if o == nil {
		return
	}
	o.Owner = b.New
	o.Owned = b.New == s.channel
	s.loadFields.check(o)
	o.Renew(b.Version)
	o.EndIfUnreferenced()
}

// receiveOwnerAway runs OnOwnerAway or OnOwnerBack.
func (s *State) receiveOwnerAway(b *wire.OwnerAway) {
	o := s.Objects[b.DO]
	if o == nil || !o.Runs || o.Behaviour == nil || !o.Behaviour.HearsOwner(b.Away) {
		return
	}
	what := "OnOwnerBack"
	if b.Away {
		what = "OnOwnerAway"
	}
	s.Spawn(&Handler{
		What: what, Object: o,
		Task: func(ctx context.Context) error { return o.Behaviour.Owner(ctx, o.Instance, b.Away) },
	})
}

func (s *State) receiveDeleted(from do.Channel, b *wire.Deleted) {
	s.view.closeBelow(b.DO)
	o := s.Objects[b.DO]
	if o != nil && !b.Version.IsZero() && b.Version.Inc < o.Version.Inc {
		return
	}
	if s.HideBelow(b.DO); o == nil {
		return
	}
	if comesBack := b.Unloaded && o.Class.Traits().Persistent && o.Owner.IsZero(); from.Kind == do.KindObject && !comesBack {
		s.lose(o) // its parent was lost with another State, whose end may be known since long
	}
	if b.Unloaded {
		o.End(repository.Disable)
		return
	}
	o.End(repository.Delete)
}
