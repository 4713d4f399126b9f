package belongings

import (
	"errors"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/wire"
)

// Things are the objects that are loaded with their zone. They are restored by their zone or their id, whoever has
// built them. This file reads them from a backup.

// zoneRows is what stands directly in a zone.
type zoneRows struct {
	things []*Row
	mark   do.ID // zero: the zone has not been generated
}

func (z zoneRows) markText() string {
	if z.mark.IsZero() {
		return ""
	}
	return z.mark.String()
}

func (w *World) readZone(at do.Location) (zone zoneRows, err error) {
	for _, class := range w.Schema.Classes() {
		if !persist.ComesWithZone(class) {
			continue
		}

		rows, err := w.rowsAt(class, at)
		if err != nil {
			return zone, fmt.Errorf("read the %s rows of %s: %w", class, at, err)
		}
		if !isMark(class) {
			zone.things = append(zone.things, rows...)
		} else if len(rows) > 0 {
			zone.mark = rows[0].ID
		}
	}
	return zone, nil
}

// rowsAt follows the index of places from a location to the first row that is elsewhere.
func (w *World) rowsAt(class *do.Class, at do.Location) (rows []*Row, err error) {
	order := []wire.DBOrder{{Field: decl.PlaceField, Value: fields.AppendString(nil, at.String())}}
	for after := (do.ID{}); ; {
		found, err := ask[*wire.DBFound](w, do.Control(do.RoleDatabase), func(context uint32) wire.Body {
			return &wire.DBSelect{Context: context, Class: class.Number(), After: after, Limit: pageRows, Order: order}
		})
		if err != nil {
			return nil, err
		}

		for i := range found.Objects {
			row := rowOf(class, &found.Objects[i])
			if row.Location() != at {
				return rows, nil
			}
			rows = append(rows, row)
			after = row.ID
		}
		if len(found.Objects) < pageRows {
			return rows, nil
		}
	}
}

// withContents returns some things, each once, with all that is inside of them. Unlike Complete, it does not stop at
// those that name an account.
func (w *World) withContents(things []*Row) (*Set, error) {
	for things = parentsFirst(things, rowAndParent); ; {
		set, err := w.Complete(things)
		if err != nil || len(set.Foreign) == 0 {
			return set, err
		}
		things = slices.Concat(set.Rows, set.Foreign)
	}
}

func rowAndParent(r *Row) (id, parent do.ID) { return r.ID, r.Location().Parent }

// SaveZones returns all things in some zones, with their secrets.
func (w *World) SaveZones(zones []do.Location) (api.SavedThings, error) {
	saved := api.SavedThings{WholeZones: true, Zones: map[string]string{}}
	var things []*Row
	for _, at := range zones {
		zone, err := w.readZone(at)
		if err != nil {
			return saved, err
		}
		if zone.mark.IsZero() && len(zone.things) == 0 {
			return saved, fmt.Errorf("it has nothing in the zone %s", at)
		}

		saved.Zones[at.String()] = zone.markText()
		things = append(things, zone.things...)
	}
	return w.save(saved, things)
}

// SaveThings returns some things and their contents, with their secrets.
func (w *World) SaveThings(ids []do.ID) (api.SavedThings, error) {
	saved := api.SavedThings{Zones: map[string]string{}}
	var things []*Row
	for _, id := range ids {
		row, err := w.Get(id)
		switch {
		case err != nil:
			return saved, err
		case row == nil:
			return saved, fmt.Errorf("it has no object %s", id)
		case !persist.ComesWithZone(row.Class) || isMark(row.Class):
			return saved, notAThing(row.Class, id)
		}
		things = append(things, row)

		at := row.Location()
		if _, known := saved.Zones[at.String()]; known || at.IsZero() {
			continue
		}
		zone, err := w.readZone(at)
		if err != nil {
			return saved, err
		}
		saved.Zones[at.String()] = zone.markText()
	}
	return w.save(saved, things)
}

func notAThing(class *do.Class, id do.ID) error {
	return fmt.Errorf("%s %s is not a thing on a map: if it is a player's, use otpd account restore", class, id)
}

func (w *World) save(saved api.SavedThings, things []*Row) (api.SavedThings, error) {
	set, err := w.withContents(things)
	if err != nil {
		return saved, err
	}

	e := exporter{true, map[string]api.ExportedClass{}}
	saved.Objects = e.objects(set)
	saved.Classes = e.classes
	saved.Step = w.Schema.Step()
	saved.Messages, err = w.MessagesOf(do.ID{}, IDs(set.Rows))
	return saved, err
}

// ReadThings is ReadSource for things.
func ReadThings(schema *do.Schema, saved *api.SavedThings) (*Source, error) {
	if (saved.WholeZones && len(saved.Zones) == 0) || (!saved.WholeZones && len(saved.Objects) == 0) {
		return nil, errors.New("it names nothing to restore")
	}

	s := &Source{typed: true, messages: saved.Messages, wholeZones: saved.WholeZones, zones: map[do.Location]do.ID{}}
	for text, mark := range saved.Zones {
		at, err := do.ParseLocation(text)
		if err != nil || at.Parent.IsZero() {
			return nil, fmt.Errorf("%.60q is not a location", text)
		}
		s.zones[at], err = do.ParseID(mark)
		if mark != "" && (err != nil || s.zones[at].Partition() != at.Parent.Partition()) {
			return nil, fmt.Errorf("%.60q is not the id of a mark of %s", mark, at)
		}
	}

	classes, err := s.readClasses(schema, &api.StoredForm{Step: saved.Step, Classes: saved.Classes})
	if err != nil {
		return nil, err
	}
	if err := s.readObjects(classes, saved.Objects, map[do.ID]bool{}); err != nil {
		return nil, err
	}

	for _, o := range s.Objects {
		if !persist.ComesWithZone(o.Class) || o.at == nil {
			return nil, notAThing(o.Class, o.ID)
		}
	}
	return s, nil
}
