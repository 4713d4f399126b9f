package belongings

import (
	"cmp"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/wire"
)

// Containers returns the rows of a set whose deletion could take the object of another account along.
func (w *World) Containers(set *Set) map[do.ID]*Row {
	if !slices.ContainsFunc(w.Schema.Classes(), func(c *do.Class) bool { return c.Traits().OnMap }) {
		return nil
	}
	return byID(slices.DeleteFunc(slices.Clone(set.Rows), func(r *Row) bool { return !r.Class.Traits().Persistent }))
}

// Contents reads one of the Containers again, and returns its row followed by all that is inside of it. It returns
// nothing if the row is gone. The error is stale if the container has changed hands since it was read, or holds the
// object of another account by now.
func (w *World) Contents(id do.ID, containers map[do.ID]*Row) (rows []*Row, err error) {
	container, err := w.Get(id)
	if container == nil {
		return nil, err
	}

	// Complete stops at each object that names an account, even the same one.
	for next := []*Row{container}; len(next) > 0; {
		for _, r := range next {
			if known := containers[r.ID]; known == nil || known.Account() != r.Account() {
				return nil, changingHands(r)
			}
		}

		inside, err := w.Complete(append(rows, next...))
		if err != nil {
			return nil, err
		}
		rows = inside.Rows
		next = inside.Foreign
	}
	return rows, nil
}

// DeleteContainer deletes a container that is in memory, with its Contents. It deletes nothing, and the error is stale,
// if one of these objects has got another child or another account since.
//
// That check covers only what is in memory, and only the container if the contents are too many. So the States spare
// every row inside that names an account, and take its location away. The caller deletes those of its own account.
func (w *World) DeleteContainer(contents []*Row) error {
	container := contents[0]
	tooMany := len(contents) > wire.MaxExpected
	if tooMany {
		contents = contents[:1]
	}

	deletion := wire.Op{Kind: wire.OpDelete, DO: container.ID, Within: true, Final: tooMany}
	b := wire.Bundle{DO: container.ID, Ops: []wire.Op{deletion}}
	for _, r := range contents {
		e, err := w.unchanged(r)
		if err != nil {
			return err
		}
		e.Children = !tooMany
		b.Expect = append(b.Expect, e)
	}
	return w.sendDeletion(container, &b)
}

// DeleteUnsold deletes a persistent object that is in memory, and is none of the Containers. It deletes nothing, and
// the error is stale, if the object has got another account since its row was read.
func (w *World) DeleteUnsold(row *Row) error {
	e, err := w.unchanged(row)
	if err != nil {
		return err
	}
	e.Children = false

	deletion := wire.Op{Kind: wire.OpDelete, DO: row.ID}
	return w.sendDeletion(row, &wire.Bundle{DO: row.ID, Ops: []wire.Op{deletion}, Expect: []wire.Expected{e}})
}

// sendDeletion sends a bundle whose first expectation is that the object to delete is unchanged.
func (w *World) sendDeletion(row *Row, b *wire.Bundle) error {
	if f := persist.AccountField(row.Class); f != nil && f.Stored() && b.Expect[0].Kind != wire.ExpectSame {
		return changingHands(row) // it has left memory, and could come back with another account
	}

	// A game that takes the object for inactive sells it by writing its row.
	if !persist.ComesWithZone(row.Class) {
		fresh, err := w.Unsold(row)
		if fresh == nil {
			return cmp.Or(err, changingHands(row))
		}
		addChange(b, Change{Old: fresh})
	}
	return w.send(b)
}

// unchanged returns the expectation that an object keeps the account in its row, and gets no children.
func (w *World) unchanged(r *Row) (wire.Expected, error) {
	e := wire.Expected{Kind: wire.ExpectAny, DO: r.ID, Fields: fields.EmptyMap(), Children: true, AllZones: true}
	account := persist.AccountField(r.Class)
	if account == nil || !account.Stored() {
		return e, nil
	}

	fresh, err := w.inMemory(r)
	if err != nil || !fresh.live {
		return e, err
	}
	if fresh.Account() != r.Account() {
		return e, changingHands(r)
	}

	e.Kind = wire.ExpectSame
	e.Parent = fresh.Location().Parent
	e.Fields = fields.MapOf(fields.Pair{Number: account.Number, Value: fields.AppendNil(nil)})
	e.Had = fresh.had(e.Fields)
	return e, nil
}

// GoneWith returns the rows of a set that are among some deleted objects, or inside of these.
func (s *Set) GoneWith(deleted map[do.ID]bool) (rows []*Row) {
	gone := map[do.ID]bool{}
	for _, row := range parentsFirst(s.Rows, func(r *Row) (id, parent do.ID) { return r.ID, r.Location().Parent }) {
		if deleted[row.ID] || (persist.ComesWithZone(row.Class) && gone[row.Location().Parent]) {
			gone[row.ID] = true
			rows = append(rows, row)
		}
	}
	return rows
}
