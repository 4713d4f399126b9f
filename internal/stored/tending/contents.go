package tending

import (
	"bytes"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/wire"
)

// contents is what the database has of a zone.
type contents struct {
	at     do.Location
	status wire.SurveyedZone // from before the rows were read
	marks  []*row
	rows   []*row // all others that would be deleted with the zone, each after its parent
	digest Digest // of rows
	pinned bool   // one of them has a true awake field. After a crash, it may not have woken the zone yet

	awaited bool // a message is stored for one of them. Only a pruning looks
}

// row is a row without its values.
type row struct {
	id       do.ID
	version  uint64
	class    *do.Class
	isParent bool // there may be things below it
	zone     *contents
	top      *row // the row itself, or its ancestor that stands directly in the zone
	owned    bool // of a top: it, or something in it, belongs to an account
}

func isMark(c *do.Class) bool { return c.Name() == decl.PlaceMark }

func (r *row) isOwned() bool { return r.top.owned }

func countThings(rows []*row) (n int) {
	for _, r := range rows {
		if !isMark(r.class) {
			n++
		}
	}
	return n
}

// changed reports whether the zone has anything else than what it was generated with, or whether that is unknown.
func (c *contents) changed() bool {
	if len(c.marks) == 0 {
		return len(c.rows) > 0
	}
	return len(c.marks) > 1 || c.marks[0].id != c.digest.Mark(c.at) || slices.ContainsFunc(c.rows, (*row).isOwned)
}

// read returns the contents of some different zones. A zone whose ticket stays valid has no other rows than these.
// It leaves out the rows of the zones for which skip, which may be nil, returns true.
func (m *Map) read(zones []do.Zone, tickets bool, skip func(wire.SurveyedZone) bool) ([]*contents, error) {
	statuses, err := m.survey(wire.SurveyZones{Zones: zones, Tickets: tickets})
	if err != nil {
		return nil, err
	}
	if err := m.flush(); err != nil {
		return nil, err
	}

	all := make([]*contents, len(zones))
	level := make(map[span]*row, len(zones))
	for i, zone := range zones {
		all[i] = &contents{at: do.Location{Parent: m.Parent, Zone: zone}, status: statuses[i]}
		if skip == nil || !skip(statuses[i]) {
			level[exactly(all[i].at)] = &row{zone: all[i], isParent: true} // stands for the zone
		}
	}

	seen := map[do.ID]bool{m.Parent: true}
	for len(level) > 0 {
		level, err = m.readLevel(level, seen)
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

// readLevel adds the children of some rows to their zones, and returns them. Both maps are by the span below each row.
func (m *Map) readLevel(parents map[span]*row, seen map[do.ID]bool) (map[span]*row, error) {
	schema, err := m.Schema()
	if err != nil {
		return nil, err
	}

	var withThings, withGuests []span
	for s, parent := range parents {
		if parent.isParent {
			withThings = append(withThings, s)
		}
		if parent.top != nil { // an avatar that has logged out on a raft needs it, but one on the ground needs nothing
			withGuests = append(withGuests, s)
		}
	}
	sortSpans(withThings)
	sortSpans(withGuests)

	children := make(map[span]*row)
	for _, class := range schema.Classes() {
		switch {
		case persist.ComesWithZone(class):
			err = m.scan(class, withThings, func(in span, stored *wire.DBObject) {
				if seen[stored.DO] { // it has moved since an earlier page
					return
				}
				seen[stored.DO] = true
				if child := parents[in].addChild(class, stored); !isMark(class) {
					children[below(child.id)] = child
				}
			})
		case class.Traits().Persistent:
			err = m.scan(class, withGuests, func(in span, _ *wire.DBObject) { parents[in].top.owned = true })
		}
		if err != nil {
			return nil, err
		}
	}
	return children, nil
}

// addChild adds a row below r to r's zone.
func (r *row) addChild(class *do.Class, stored *wire.DBObject) *row {
	zone := r.zone
	child := &row{id: stored.DO, version: stored.Row, class: class, zone: zone, top: r.top}
	if r.top == nil {
		child.top = child
		if isMark(class) {
			zone.marks = append(zone.marks, child)
			return child
		}
	}

	_, hadChildren := stored.Fields.Get(decl.ParentField)
	child.isParent = hadChildren || child.id.IsWellKnown() || class.Traits().Paged != 0
	if f := persist.AccountField(class); f != nil {
		if account, set := stored.Fields.Get(f.Number); set && !bytes.Equal(account, f.Type.Zero()) {
			child.top.owned = true
		}
	}

	zone.pinned = zone.pinned || staysAwake(class, stored.Fields)
	zone.rows = append(zone.rows, child)
	zone.digest.Add(DigestOf(child.id, class, stored.Fields))
	return child
}

// staysAwake reports whether a row has a true field with the keyword awake.
func staysAwake(class *do.Class, values fields.Map) bool {
	return slices.ContainsFunc(class.Fields(), func(f *do.Field) bool {
		if !f.Keywords.Has(fields.Awake) {
			return false
		}
		value, _ := values.Get(f.Number)
		return bytes.Equal(value, fields.AppendBool(nil, true))
	})
}
