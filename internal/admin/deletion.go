package admin

import (
	"errors"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/wire"
)

// The list of what is below an object ends at this length, or after this time. The deletion has no limit.
const (
	maxBelow  = database.MaxPage
	belowTime = 5 * time.Second
)

func (s *Server) deleteObject(r *Request) (any, error) {
	id, err := r.ID("id")
	if err != nil {
		return nil, err
	}
	dryRun := r.Param("dry_run")
	if !slices.Contains([]string{"", "true", "false"}, dryRun) {
		return nil, Errorf(http.StatusBadRequest, "dry_run: %.60q is neither true nor false", dryRun)
	}

	o, err := r.Read(id)
	if err != nil {
		return nil, err
	}
	if accounts, err := s.AccountClass(r.Context()); err == nil && o.Class.Name() == accounts.Name() {
		return nil, Errorf(http.StatusUnprocessableEntity, "%s is an account: use otpd account delete", id)
	}

	deletion := api.ObjectDeletion{Object: Ref(r.Operator.Role, id, o.Class, o.Fields)}
	deletion.Owned = o.Owner.Kind == do.KindSession || o.Owner.Kind == do.KindAccount // an AI can own objects, too
	deletion.Below, deletion.More, err = r.listBelow(o)
	if err != nil || dryRun == "true" {
		return deletion, err
	}

	// Like that of an account, the entry does not keep what was deleted.
	old := map[string]any{"class": o.Class.Name(), "below": len(deletion.Below)}
	if deletion.More {
		old["more"] = true
	}
	deletion.Deleted = true
	change := Change{Action: "object delete", Target: id.String(), Old: old, Filing: r.FilingOf(o)}
	return deletion, r.Audit(change, func(*Change) error {
		present := strconv.Itoa(len(deletion.Below))
		if deletion.Owned {
			present += " owned"
		}
		if err := CheckSeen(r.Param("seen"), present, "the owner of the object, or what is below it,"); err != nil {
			return err
		}
		return r.destroy(id)
	})
}

// destroy deletes an object with its row, and waits for the database.
func (r *Request) destroy(id do.ID) error {
	for range MaxAttempts {
		o, err := r.Read(id)
		if err != nil {
			return err
		}
		schema, err := r.Server.Schema(r.Context())
		if err != nil {
			return err
		}

		_, err = r.Bus().Ask(r.Context(), do.ObjectChannel(id), func(context uint32) wire.Body {
			return deletionOf(context, schema, o)
		})
		loadedOrUnloaded := errors.Is(err, wire.CodeActive) || errors.Is(err, wire.CodeNoObject)
		if !loadedOrUnloaded && !errors.Is(err, wire.CodeConflict) {
			return err
		}
	}
	return Errorf(http.StatusConflict, "object %s keeps being loaded and unloaded: try again", id)
}

// deletionOf returns the bundle that deletes an object. It is refused if the object has entered or left memory since it
// was read.
func deletionOf(context uint32, schema *do.Schema, o *Snapshot) *wire.Bundle {
	b := &wire.Bundle{Context: context, DO: o.DO}
	if o.Live {
		b.Ops = []wire.Op{{Kind: wire.OpDelete, DO: o.DO, Had: uint32(o.Version.Inc)}}
	}

	switch {
	case !o.HasRow:
	case !o.Class.Traits().Persistent:
		b.Rows = []wire.DBWrite{{Kind: wire.DBWriteDelete, DO: o.DO, Class: o.Class.Number()}}
	case o.Live: // its State removes the row, and those below it
		b.Durable = true
	default: // the tombstone has the States remove the rows below it, also after a crash
		place := wire.TombstonePrefix + o.DO.String()
		b.Rows = []wire.DBWrite{
			{Kind: wire.DBWriteErase, DO: o.DO, Class: o.Class.Number()},
			{
				Kind: wire.DBWritePut, DO: wire.MarkID(o.DO, place), Class: schema.Class(decl.PlaceMark).Number(),
				Fields: fields.MapOf(fields.Pair{Number: decl.PlaceField, Value: fields.AppendString(nil, place)}),
			},
		}
	}
	return b
}

// descendant is an object that a deletion affects.
type descendant struct {
	api.Below
	class        *do.Class
	hasRow       bool
	liveChildren bool
	rowChildren  bool // there may be rows below it
}

// takesRowsAlong reports whether the rows of the things in an object are deleted with it.
func (d *descendant) takesRowsAlong() bool { return !d.Kept && d.hasRow && d.class.Traits().Persistent }

// listBelow lists what is below an object, level by level, and reports whether there may be more. It wakes no zone.
func (r *Request) listBelow(o *Snapshot) (below []api.Below, more bool, err error) {
	schema, err := r.Server.Schema(r.Context())
	if err != nil {
		return nil, false, err
	}

	top := descendant{class: o.Class, hasRow: o.HasRow, liveChildren: o.Children > 0, rowChildren: true}
	top.ID = o.DO
	seen := map[do.ID]bool{o.DO: true}
	began := time.Now()
	for parents := []descendant{top}; len(parents) > 0; parents = parents[1:] {
		if time.Since(began) > belowTime {
			return below, true, nil
		}

		parent := parents[0]
		live, err := r.liveChildren(schema, &parent)
		if err != nil {
			return nil, false, err
		}
		stored, err := r.storedChildren(schema, &parent)
		if err != nil {
			return nil, false, err
		}

		for _, child := range append(live, stored...) {
			if seen[child.ID] {
				continue
			}
			seen[child.ID] = true

			child.Parent = parent.ID
			child.Kept = child.hasRow && (!parent.takesRowsAlong() || !persist.ComesWithZone(child.class))
			parents = append(parents, child)
			below = append(below, child.Below)
			if len(below) == maxBelow {
				return below, true, nil
			}
		}
	}
	return below, false, nil
}

func (r *Request) liveChildren(schema *do.Schema, parent *descendant) ([]descendant, error) {
	if !parent.liveChildren {
		return nil, nil
	}
	answers, silent := scanQuestion.AskAll(r, ObjectFilter{Parent: &parent.ID, Limit: maxBelow})
	if len(silent) > 0 {
		return nil, Errorf(http.StatusServiceUnavailable,
			"nothing was deleted, because %s has not said what is below it: %s", silent[0].Name, silent[0].Reason)
	}

	var listed []api.Listed
	for _, a := range answers {
		listed = append(listed, a.Value...)
	}

	var children []descendant
	for _, o := range first(listed, maxBelow) {
		class := schema.Class(o.Class)
		if class == nil {
			return nil, Errorf(http.StatusServiceUnavailable, "the class %s is new to this daemon: try again", o.Class)
		}
		seen, err := lookQuestion.AskHost(r, o.ID, o.ID)
		if err != nil {
			return nil, err
		}

		children = append(children, descendant{
			Below: api.Below{ObjectRef: o.ObjectRef}, class: class, hasRow: seen.HasRow,
			liveChildren: o.Children > 0, rowChildren: class.Traits().Persistent,
		})
	}
	return children, nil
}

func (r *Request) storedChildren(schema *do.Schema, parent *descendant) ([]descendant, error) {
	if !parent.rowChildren {
		return nil, nil
	}

	role := r.Operator.Role
	prefix := fields.AppendString(nil, parent.ID.String()+"/")
	var children []descendant
	for _, class := range schema.Classes() {
		if !class.Traits().Persistent || IsMark(class) {
			continue
		}

		op := database.Op{
			Kind: database.OpSelect, Class: class, Limit: maxBelow, Want: []fields.Number{decl.ParentField},
			Where: []database.Condition{{Field: decl.PlaceField, Is: wire.Prefix, Value: prefix}},
			Order: &database.Order{Field: decl.PlaceField},
		}
		if name := NameField(role, class); name != nil {
			op.Want = []fields.Number{name.Number, decl.ParentField}
		}
		page, err := r.Server.ReadRows(r.Context(), op)
		if err != nil {
			return nil, err
		}

		for _, row := range page.Rows {
			_, isParent := row.Fields.Get(decl.ParentField)
			children = append(children, descendant{
				Below: api.Below{ObjectRef: Ref(role, row.ID, class, row.Fields)}, class: class, hasRow: true,
				rowChildren: isParent || row.ID.IsWellKnown() || class.Traits().Paged != 0,
			})
		}
	}
	return children, nil
}
