package gifts

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/wire"
)

// An addition to a class walks through its tables by id. A search would go through memory first, and so miss a player
// who logs in between the two.

const (
	additionPage = 500 // ids
	// A request begins no further page after this time, or with so many objects to report.
	additionTime    = 5 * time.Second
	additionReports = 10_000
)

// selection says which objects of a class get an addition. The zero selection includes all.
type selection struct {
	place admin.ObjectFilter // only its Parent and Zone
	field *do.Field          // may be nil
	value []byte             // of field, canonical
}

func newSelection(asked *api.AddRequest, class *do.Class) (selection, error) {
	var only selection
	if asked.Zone != "" {
		parent, zone, err := admin.ParseZone(asked.Zone)
		if err != nil {
			return only, err
		}
		only.place = admin.ObjectFilter{Parent: &parent, Zone: zone}
	}
	if asked.Field+asked.Value == "" {
		return only, nil
	}

	f, err := admin.FieldOf(class, asked.Field)
	if err != nil {
		return only, err
	}
	only.field = f
	only.value, err = admin.SoughtValue(api.RoleDeveloper, f, asked.Value)
	return only, err
}

func (s *selection) condition() database.Condition {
	return database.Condition{Field: s.field.Number, Is: wire.Equal, Value: s.value}
}

func (s *selection) includes(o *admin.Snapshot) bool {
	switch {
	case !s.place.Covers(o.Location):
		return false
	case s.field == nil:
		return true
	case o.Value(s.field) == nil, o.Version.Inc == 0 && !s.field.Keywords.Has(fields.DB):
		return false
	case s.field.Keywords.Has(fields.NoCase):
		return s.condition().Holds(s.field, o.Value(s.field))
	}
	return bytes.Equal(s.field.Type.AppendCanonical(nil, o.Value(s.field)), s.value)
}

// conditions returns what an index can check in advance. That excludes values whose writes are postponed by save=.
func (s *selection) conditions(class *do.Class) (where []database.Condition) {
	if f := s.field; f != nil && f.Keywords.Any(fields.Index|fields.Unique) && f.Save == 0 {
		where = append(where, s.condition())
	}
	if s.place.Zone == nil || !class.Traits().Persistent {
		return where
	}

	if position := class.Marked(fields.Position); position == nil || position.Save == 0 {
		at := do.Location{Parent: *s.place.Parent, Zone: *s.place.Zone}
		place := fields.AppendString(nil, at.String())
		where = append(where, database.Condition{Field: decl.PlaceField, Is: wire.Equal, Value: place})
	}
	return where
}

// additionsTo returns an addition for a class and for each of its heirs, in the order of their numbers.
func additionsTo(r *admin.Request, asked *api.AddRequest) ([]*addition, error) {
	schema, err := r.Server.Schema(r.Context())
	if err != nil {
		return nil, err
	}
	base := schema.Class(asked.Class)
	if base == nil {
		hint := admin.SimilarClass(schema, asked.Class)
		return nil, admin.Errorf(http.StatusBadRequest, "there is no class %.60q%s", asked.Class, hint)
	}

	var all []*addition
	for _, class := range schema.Classes() {
		if !class.IsA(base) {
			continue
		}
		a, err := newAddition(r, asked, class)
		if err != nil {
			return nil, err
		}
		a.toMany = true
		a.only, err = newSelection(asked, class)
		if err != nil {
			return nil, err
		}
		all = append(all, a)
	}
	return all, nil
}

func addToMany(r *admin.Request) (any, error) {
	var asked api.AddRequest
	if err := r.Decode(&asked); err != nil {
		return nil, err
	}
	tables, err := additionsTo(r, &asked)
	if err != nil {
		return nil, err
	}

	a := tables[0]
	walk := additionWalk{tables: tables, result: api.AddedToMany{DryRun: asked.DryRun}}
	if err := walk.seek(asked.After); err != nil {
		return nil, err
	}
	if err := a.claimName(); err != nil {
		return nil, err
	}

	err = a.audited(a.name, &asked, func() (any, error) {
		if err := walk.run(); err != nil {
			return walk.result.AddCounts, a.interrupted(err)
		}
		return walk.result.AddCounts, nil
	})
	if err != nil && walk.result.Next == "" {
		return nil, err
	}

	// The counts of whole pages are worth more than an error, which the next request meets again if it lasts.
	return walk.result, nil
}

// additionWalk is one request's part of the walk through the tables.
type additionWalk struct {
	tables []*addition // those that are left
	after  do.ID       // in the first of them
	result api.AddedToMany
}

// seek continues where an earlier request has ended. A cursor is CLASS:ID.
func (w *additionWalk) seek(cursor string) error {
	if cursor == "" {
		return nil
	}

	class, text, _ := strings.Cut(cursor, ":")
	table := slices.IndexFunc(w.tables, func(a *addition) bool { return a.class.Name() == class })
	id, err := do.ParseID(text)
	if table < 0 || err != nil {
		return admin.CursorError()
	}

	w.tables = w.tables[table:]
	w.after = id
	return nil
}

func (w *additionWalk) run() error {
	for began := time.Now(); time.Since(began) < additionTime && len(w.result.LeftOut) < additionReports; {
		if err := w.nextPage(); err != nil {
			return err
		}
		if len(w.tables) == 0 {
			w.result.Next = ""
			break
		}
		w.result.Next = w.tables[0].class.Name() + ":" + w.after.String()
	}
	return nil
}

func (w *additionWalk) nextPage() error {
	a := w.tables[0]
	page, err := a.r.Server.ReadRows(a.r.Context(), database.Op{
		Kind: database.OpSelect, Class: a.class, Where: a.only.conditions(a.class), After: w.after, Limit: additionPage,
	})
	if err != nil {
		return err
	}

	deliveries := make([]*delivery, len(page.Rows))
	for i, row := range page.Rows {
		deliveries[i] = &delivery{ObjectRef: api.ObjectRef{ID: row.ID, Class: a.class.Name()}}
	}
	if err := a.deliver(deliveries); err != nil {
		return err
	}
	for _, d := range deliveries {
		w.count(d)
	}

	if len(page.Rows) == additionPage {
		w.after = page.Rows[additionPage-1].ID
	} else {
		w.tables = w.tables[1:]
		w.after = do.ID{}
	}
	return nil
}

func (w *additionWalk) count(d *delivery) {
	switch d.state {
	case deliveryAdded:
		w.result.Added++
	case deliveryHad:
		w.result.Had++
	case deliveryAtLimit:
		w.result.AtLimit++
	case deliveryFailed:
		w.result.Failed++
	}

	if d.state == deliveryAtLimit || d.state == deliveryFailed {
		reason := fmt.Sprintf("%.300s", d.err)
		w.result.LeftOut = append(w.result.LeftOut, api.LeftOut{ObjectRef: d.ObjectRef, Reason: reason})
	}
}
