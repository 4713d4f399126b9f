package belongings

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/stored/tending"
	"github.com/otpd/otpd/wire"
)

// World is a running world, or the database of a backup, for the time of one operation.
type World struct {
	Schema *do.Schema
	// Ask sends the request that build makes, and waits for its answer. The error of a refusal wraps its wire.Code.
	Ask func(to do.Channel, build func(context uint32) wire.Body) (wire.Body, error)

	// Now returns the world's time, and Sleep waits. A backup has neither.
	Now   func() time.Time
	Sleep func(d time.Duration) error
	// Notify tells the game's couriers of the hooks that were just stored. A backup lacks it, too.
	Notify func(notice *wire.MessagesDue)
}

// pageRows is how many rows are read at once.
const pageRows = 100

// ask is World.Ask for an answer of the type A.
func ask[A wire.Body](w *World, to do.Channel, build func(context uint32) wire.Body) (answer A, err error) {
	body, err := w.Ask(to, build)
	if err != nil {
		return answer, err
	}

	answer, ok := body.(A)
	if !ok {
		return answer, fmt.Errorf("%s has answered with %s", to, body.Type())
	}
	return answer, nil
}

func rowOf(class *do.Class, o *wire.DBObject) *Row {
	return &Row{ID: o.DO, Class: class, Version: o.Row, Fields: o.Fields}
}

// Get returns a row, or nil if there is none.
func (w *World) Get(id do.ID) (*Row, error) {
	o, err := ask[*wire.DBObject](w, do.Control(do.RoleDatabase), func(context uint32) wire.Body {
		return &wire.DBGet{Context: context, DO: id}
	})
	if errors.Is(err, wire.CodeNoObject) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	class := w.Schema.ByNumber(o.Class)
	if class == nil {
		return nil, fmt.Errorf("the class of %s is new: %w", id, wire.CodeNotReady)
	}
	return rowOf(class, o), nil
}

// Find returns the rows of a class that have a value in an indexed field.
func (w *World) Find(class *do.Class, f *do.Field, value []byte) (rows []*Row, err error) {
	err = w.each(class, func(r *Row) { rows = append(rows, r) }, func(context uint32, after do.ID) wire.Body {
		return &wire.DBFind{
			Context: context, Class: class.Number(), Field: f.Number, Value: value, After: after, Limit: pageRows,
		}
	})
	return rows, err
}

// PointingTo returns the rows of a class that have one of some ids in a field. Without an index, it reads all rows.
func (w *World) PointingTo(class *do.Class, f *do.Field, ids ...do.ID) (rows []*Row, err error) {
	if IsIndexed(f) {
		for _, id := range ids {
			more, err := w.Find(class, f, fields.AppendBin(nil, id[:]))
			if err != nil {
				return nil, err
			}
			rows = append(rows, more...)
		}
		return rows, nil
	}

	sorted := slices.SortedFunc(slices.Values(ids), do.ID.Compare)
	visit := func(r *Row) {
		if _, found := slices.BinarySearchFunc(sorted, idOf(r.Value(f)), do.ID.Compare); found {
			rows = append(rows, r)
		}
	}
	err = w.eachRow(class, visit)
	return rows, err
}

// eachRow visits all rows of a class.
func (w *World) eachRow(class *do.Class, visit func(*Row)) error {
	return w.each(class, visit, func(context uint32, after do.ID) wire.Body {
		return &wire.DBList{Context: context, Class: class.Number(), After: after, Limit: pageRows}
	})
}

// each visits the rows on all pages of a query.
func (w *World) each(class *do.Class, visit func(*Row), page func(context uint32, after do.ID) wire.Body) error {
	for after := (do.ID{}); ; {
		found, err := ask[*wire.DBFound](w, do.Control(do.RoleDatabase), func(context uint32) wire.Body {
			return page(context, after)
		})
		if err != nil {
			return err
		}

		for i := range found.Objects {
			after = found.Objects[i].DO
			visit(rowOf(class, &found.Objects[i]))
		}
		if len(found.Objects) < pageRows {
			return nil
		}
	}
}

// Below returns the rows of a persistent class that are directly inside of some objects.
func (w *World) Below(class *do.Class, parents []do.ID) (rows []*Row, err error) {
	m := tending.Map{Ask: w.Ask}
	err = m.ScanBelow(class, parents, func(o *wire.DBObject) { rows = append(rows, rowOf(class, o)) })
	return rows, err
}

// Set is what belongs to an account.
type Set struct {
	Rows    []*Row // those that were listed, and then the objects inside of them
	Marks   []*Row // of the generated zones inside of them
	Foreign []*Row // objects directly inside of Rows that name an account, and were not listed
}

// Complete adds to some rows what is inside of them.
func (w *World) Complete(listed []*Row) (*Set, error) {
	set := &Set{Rows: slices.Clone(listed)}
	seen := byID(listed)

	for done := 0; done < len(set.Rows); {
		parents := slices.DeleteFunc(slices.Clone(set.Rows[done:]), func(r *Row) bool { return !r.mayHaveChildren() })
		done = len(set.Rows)

		children, err := w.children(IDs(parents))
		if err != nil {
			return nil, err
		}
		for _, child := range children {
			switch {
			case seen[child.ID] != nil:
			case isMark(child.Class):
				set.Marks = append(set.Marks, child)
			case !child.Account().IsZero():
				set.Foreign = append(set.Foreign, child)
			default:
				set.Rows = append(set.Rows, child)
			}
			seen[child.ID] = child
		}
	}
	return set, nil
}

// children returns the rows that are loaded and deleted with some objects, one level deep.
func (w *World) children(parents []do.ID) (all []*Row, err error) {
	for _, class := range w.Schema.Classes() {
		if !persist.ComesWithZone(class) {
			continue
		}

		rows, err := w.Below(class, parents)
		if err != nil {
			return nil, fmt.Errorf("look for nested %s rows: %w", class, err)
		}
		all = append(all, rows...)
	}
	return all, nil
}

// Swept reports whether all rows inside of some deleted objects are gone. States remove them in the background.
func (w *World) Swept(deleted []*Row) (bool, error) {
	parents := slices.DeleteFunc(slices.Clone(deleted), func(r *Row) bool { return !r.mayHaveChildren() })
	left, err := w.children(IDs(parents))
	if err != nil {
		return false, err
	}

	// A parent that still has its row was spared with its contents, or is itself among those that are left.
	exists := map[do.ID]bool{}
	for _, child := range left {
		id := child.Location().Parent
		if exists[id] {
			continue
		}
		if parent, err := w.Get(id); parent == nil {
			return false, err
		}
		exists[id] = true
	}
	return true, nil
}
