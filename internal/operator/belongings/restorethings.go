package belongings

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/wire"
)

// batchRows is how many things one transaction restores. Players are among them, and wait while it holds them.
const batchRows = 2000

// thingPlanner is PlanThings at work.
type thingPlanner struct {
	*planner
	zones  map[do.Location]zoneRows // those of the source, as they are now
	saved  map[do.ID]*Row           // the things of the source
	owners map[do.ID]do.ID          // of the present things: see ownersOf
}

// PlanThings compares a source from ReadThings with what is in its places at present.
func (w *World) PlanThings(source *Source, options api.RestoreOptions) (*Plan, error) {
	p := thingPlanner{planner: w.newPlanner(source, new(Set), options), zones: map[do.Location]zoneRows{}}
	if err := p.readPresent(); err != nil {
		return nil, err
	}

	for _, s := range parentsFirst(source.Objects, savedAndParent) {
		if err := p.planThing(s); err != nil {
			return nil, err
		}
	}
	p.spareOwned()
	if err := p.finish(); err != nil {
		return nil, err
	}

	p.Batch = batchRows
	if slices.ContainsFunc(p.Changes, func(c Change) bool { return isMark(c.Row().Class) }) {
		// A thing that has zones of its own would have them generated if it came back before their marks.
		p.Batch = len(p.Changes) + len(p.zones)
		p.checkSize()
	}
	return &p.Plan, p.planZones()
}

// readPresent finds the things that are still in the places of the source, and have not changed hands.
func (p *thingPlanner) readPresent() (err error) {
	var saved, roots []*Row
	for _, s := range p.source.Objects {
		saved = append(saved, s.row().at(*s.at))
	}
	p.saved = byID(saved)

	for _, at := range p.source.locations() {
		p.zones[at], err = p.readZone(at)
		if err != nil {
			return err
		}
		for _, row := range p.zones[at].things {
			if p.source.wholeZones || p.saved[row.ID] != nil {
				roots = append(roots, row)
			}
		}
	}

	p.present, err = p.withContents(roots)
	if err != nil {
		return err
	}

	p.owners = ownersOf(p.present.Rows)
	earlier := ownersOf(saved)
	for _, row := range p.present.Rows {
		if p.owners[row.ID] == earlier[row.ID] {
			p.own[row.ID] = row
		}
	}
	return nil
}

func (s *Source) locations() []do.Location {
	return slices.SortedFunc(maps.Keys(s.zones), func(a, b do.Location) int {
		return cmp.Or(a.Parent.Compare(b.Parent), cmp.Compare(a.Zone, b.Zone))
	})
}

// ownersOf returns for each thing the account that it names, or else the owner of its container.
func ownersOf(things []*Row) map[do.ID]do.ID {
	owners := make(map[do.ID]do.ID, len(things))
	for _, row := range parentsFirst(things, rowAndParent) {
		owners[row.ID] = cmp.Or(row.Account(), owners[row.Location().Parent])
	}
	return owners
}

// planThing is planSaved, but brings back nothing of a deleted account, and nothing that no zone would load.
func (p *thingPlanner) planThing(s *Saved) error {
	if err := p.planSaved(s); err != nil {
		return err
	}

	it := p.items[s.ID]
	if it.Fate == api.FateCreated && it.New.Location() != *s.at {
		it.leave(api.FateSkipped, "it was inside of "+s.at.Parent.String()+", which is gone: restore that, too")
	}

	owner := p.saved[s.ID].Account()
	changesHands := it.Fate == api.FateCreated || it.Fate == api.FateReclaimed
	if !changesHands || owner.IsZero() || p.Schema.Class("Account") == nil {
		return nil
	}
	account, err := p.planned(owner)
	if account == nil {
		it.leave(api.FateSkipped, "its account "+owner.String()+" is gone: otpd account restore brings both back")
	}
	return err
}

// spareOwned keeps the newer things that belong to an account, as the reset of a zone does.
func (p *thingPlanner) spareOwned() {
	for _, row := range p.present.Rows {
		if owner := p.owners[row.ID]; p.items[row.ID] == nil && !owner.IsZero() {
			it := &Item{Change: Change{Old: row}}
			it.leave(api.FateNewer, "it belongs to the account "+owner.String()+", so it stays in any case")
			p.add(row.ID, it)
		}
	}
}

// planZones looks for the doubles that ids cannot prevent: things that were generated or built a second time.
func (p *thingPlanner) planZones() error {
	returning := map[do.Location][]*Row{}
	for _, it := range p.Items {
		if it.moves() {
			at := it.New.Location()
			returning[at] = append(returning[at], it.New)
		}
	}

	for _, at := range p.source.locations() {
		pruned := p.zones[at].mark.IsZero() && !p.source.zones[at].IsZero()
		switch {
		case len(returning[at]) == 0:
			continue
		case pruned && p.source.wholeZones:
			if err := p.restoreMark(at); err != nil {
				return err
			}
		case pruned:
			p.Losses = append(p.Losses, fmt.Sprintf("the zone %s was pruned or reset since, and will be generated "+
				"again, which may double what comes back: otpd zones restore prevents that", at))
		case p.hasNewScenery(at):
			p.Losses = append(p.Losses, fmt.Sprintf("the zone %s seems to have been generated again since, so what "+
				"comes back may be there twice: otpd zones restore --remove-newer deletes the newer things", at))
		}
		p.checkSpots(at, returning[at])
	}
	return nil
}

// staysNewer reports whether a present thing is not in the source, and is still there after the restore.
func (p *thingPlanner) staysNewer(row *Row) bool {
	it := p.items[row.ID]
	return it == nil || (it.saved == nil && it.New != nil)
}

// hasNewScenery reports whether a zone keeps things from a later generation than that of the source.
func (p *thingPlanner) hasNewScenery(at do.Location) bool {
	zone, mark := p.zones[at], p.source.zones[at]
	isScenery := func(r *Row) bool { return p.staysNewer(r) && r.Account().IsZero() }
	if mark.IsZero() || !slices.ContainsFunc(zone.things, isScenery) {
		return false
	}
	if zone.mark != mark {
		return true
	}

	// A mark without a digest has the same id each time. Then the only sign is that nothing of the source is left.
	isLeft := func(r *Row) bool { return p.saved[r.ID] != nil && r.Account().IsZero() }
	return p.source.wholeZones && mark == wire.MarkID(at.Parent, at.String()) &&
		!slices.ContainsFunc(zone.things, isLeft)
}

// checkSpots warns of things that return to the very position of another one, such as a wall that was rebuilt.
func (p *thingPlanner) checkSpots(at do.Location, returning []*Row) {
	taken := map[string]*Row{}
	for _, row := range p.zones[at].things {
		if spot := spotOf(row); spot != "" && p.staysNewer(row) {
			taken[spot] = row
		}
	}

	n := 0
	for _, row := range returning {
		if other := taken[spotOf(row)]; other != nil {
			p.items[row.ID].Why = fmt.Sprintf("%s %s has the same position", other.Class, other.ID)
			n++
		}
	}
	if n > 0 {
		p.Losses = append(p.Losses, fmt.Sprintf("in the zone %s, other things have taken the position of %d "+
			"that would come back: leave these out by --skip, or remove the others", at, n))
	}
}

// spotOf returns the stored position of a thing. It is empty if there is none.
func spotOf(row *Row) string {
	f := row.Class.Marked(fields.Position)
	if f == nil || !isStored(f) || row.Value(f) == nil {
		return ""
	}
	return string(f.Type.AppendCanonical(nil, row.Value(f)))
}

// restoreMark keeps a pruned zone from being generated on top of what comes back. The mark keeps its id, so a zone that
// had not changed can be pruned again.
func (p *thingPlanner) restoreMark(at do.Location) error {
	class := p.Schema.Class(decl.PlaceMark)
	mark := (&Row{ID: p.source.zones[at], Class: class}).at(at)

	live, err := p.isLive(at.Parent)
	if err != nil {
		return err
	}
	if live || at.Parent.IsWellKnown() { // otherwise Commit holds the parent's row
		mark.ticket, err = p.ticketWithoutMark(class, at)
		if err != nil {
			return err
		}
	}

	p.Changes = slices.Insert(p.Changes, 0, Change{New: mark})
	p.Notes = append(p.Notes, "the zone "+at.String()+" was pruned or reset since: it will not be generated again")
	return nil
}

// ticketWithoutMark returns the ticket of a sleeping zone. As long as that is valid, the zone has not been generated.
func (w *World) ticketWithoutMark(marks *do.Class, at do.Location) (uint32, error) {
	survey, err := ask[*wire.ZonesSurveyed](w, do.ObjectChannel(at.Parent), func(context uint32) wire.Body {
		return &wire.SurveyZones{Context: context, Parent: at.Parent, Zones: []do.Zone{at.Zone}, Tickets: true}
	})
	if err != nil {
		return 0, err
	}

	rows, err := w.rowsAt(marks, at)
	if err != nil {
		return 0, err
	}
	if len(rows) > 0 || survey.Zones[0].Ticket == 0 {
		return 0, &wire.Error{Code: wire.CodeConflict, Text: "the zone " + at.String() + " is being generated"}
	}
	return survey.Zones[0].Ticket, nil
}
