package aicore

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/stored/storedvalue"
	"github.com/otpd/otpd/wire"
)

// The function of a transaction may rely on any stored field of its objects. So the database compares those that it
// has left unchanged, too. They are the transaction's conditions. If only conditions differ, the objects are refreshed,
// and the function is called again for another attempt.
//
// A field that never stops changing must not make the transaction fail. So a field that has differed twice is no
// condition any more, and the last attempt has none at all.

const (
	// maxAttempts is how often one Transact asks the database.
	maxAttempts = 4
	// busyAfter is how often a field may differ before it is left out.
	busyAfter = 2
	// maxConditionBytes bounds the values that a request carries as conditions.
	maxConditionBytes = 1 << 20
)

// attempts is what a transaction remembers from one attempt to the next.
type attempts struct {
	failed   int             // because conditions differed
	differed map[fieldOf]int // in how many of these each field did

	nextIsLast bool // before maxAttempts

	// Of the present attempt.
	hasNext  bool       // another one may follow, so this one has conditions
	conflict do.ID      // the row that the database has refused
	present  fields.Map // the compared values of that row
}

// fieldOf names a field of an object.
type fieldOf struct {
	id     do.ID
	number fields.Number
}

// isHere reports whether the part is an object that its State keeps up to date here, and not a copy.
func (ts *transactions) isHere(p *transactionPart) bool {
	o := ts.s.Objects[p.id]
	return o != nil && o.Instance == p.in
}

// knows reports whether the Go object of a part has a field, with a value that can be refreshed.
func (ts *transactions) knows(p *transactionPart, f *do.Field) bool {
	if _, declared := p.in.Value(f.Number); !declared {
		return false
	}

	if ts.isHere(p) {
		return f.Stored() && f.Keywords.Audience().Any(ts.s.Objects[p.id].Relation())
	}
	loaded := p.in.Object().Version().IsZero() // other copies come from memory, which lacks fields that are only db
	return f.Stored() || loaded
}

// addConditions notes the values that the function has seen and left unchanged, and has the database compare them.
func (ts *transactions) addConditions(t *transaction) {
	t.hasNext = !t.nextIsLast && t.failed < maxAttempts-1
	if !t.hasNext {
		return
	}

	room := maxConditionBytes
	for i := range t.parts {
		p := &t.parts[i]
		var expect []fields.Pair
		for _, f := range p.in.Object().Class().Fields() {
			if f.Kind != do.FieldState || !transacted(f) || p.Changes(f.Class, f.Number) || !ts.knows(p, f) {
				continue
			}

			saved, _ := p.in.Saved(f.Number)
			seen := fields.Pair{Number: f.Number, Value: bytes.Clone(orInitial(f, saved))}
			p.unchanged = append(p.unchanged, seen)

			switch {
			case t.differed[fieldOf{p.id, f.Number}] >= busyAfter:
			case seen.Value == nil:
				p.where.Absent = append(p.where.Absent, f.Number)
			case len(seen.Value) <= room && f.Check(seen.Value) == nil: // an old row may be beyond today's limits
				room -= len(seen.Value)
				expect = append(expect, seen)
			}
		}
		p.where.Expect = fields.Merge(p.where.Expect, fields.MapOf(expect...))
	}
}

// noteConflict keeps what the database says about the row that has made a transaction fail.
func (ts *transactions) noteConflict(b *wire.Failed) {
	if t := ts.requests[b.Context]; t != nil && b.Code == wire.CodeConflict {
		t.conflict, t.present = b.DO, slices.Clone(b.Fields)
	}
}

// sameInDatabase reports whether two values of a field are the same once they are stored. nil is an unset field.
func sameInDatabase(f *do.Field, a, b []byte) bool {
	a, b = orInitial(f, a), orInitial(f, b)
	if a == nil || b == nil || bytes.Equal(a, b) {
		return repository.Equal(a, b)
	}

	a, errA := storedvalue.Normal(f.Type, a)
	b, errB := storedvalue.Normal(f.Type, b)
	return errA == nil && errB == nil && bytes.Equal(a, b)
}

// differences returns the fields of a part that no longer have the values which the function saw. present returns a
// field's value, and false if that is not known.
//
// conflict is true if the function has changed one of them. The handler may have checked its old value before it called
// Transact, so another call of the function is not enough. That does not apply to a value that only the function has
// seen, because an earlier attempt has refreshed it.
func (t *transaction) differences(
	p *transactionPart, present func(fields.Number) ([]byte, bool),
) (differ []fieldOf, conflict bool) {
	differs := func(n fields.Number, seen []byte) bool {
		now, known := present(n)
		return known && !sameInDatabase(p.in.Object().Class().Field(n), seen, now)
	}

	for _, set := range p.sets {
		if field := (fieldOf{p.id, set.Number}); differs(set.Number, set.old) {
			differ = append(differ, field)
			conflict = conflict || t.differed[field] == 0
		}
	}
	for _, seen := range p.unchanged {
		if differs(seen.Number, seen.Value) {
			differ = append(differ, fieldOf{p.id, seen.Number})
		}
	}
	return differ, conflict
}

// outdatedConditions reports whether another attempt can help after an error, and returns the fields for which the
// database has refused this one. There are none if it compares a value in another form than it returns.
func (t *transaction) outdatedConditions(err error) (differ []fieldOf, again bool) {
	if !errors.Is(err, wire.CodeConflict) || unsure(err) || !t.hasNext || t.removes(t.conflict) {
		return nil, false
	}
	i := slices.IndexFunc(t.parts, func(p transactionPart) bool { return p.id == t.conflict })
	if i < 0 {
		return nil, false
	}

	p := &t.parts[i]
	differ, conflict := t.differences(p, func(n fields.Number) ([]byte, bool) {
		_, expected := p.where.Expect.Get(n)
		value, _ := t.present.Get(n)
		return value, expected || slices.Contains(p.where.Absent, n)
	})
	return differ, !conflict && len(differ)+len(p.unchanged) > 0
}

// removes reports whether the transaction removes a row. The database then compares the row's version instead.
func (t *transaction) removes(id do.ID) bool {
	return slices.ContainsFunc(t.rows.Ops, func(p Op) bool {
		return p.Kind == OpRemove && p.Object.ID == id
	})
}

// prepareAgain is prepare for the attempt after one whose conditions were outdated. refusal is that attempt's error,
// which stands if a field that the function changes turns out to differ, too.
func (ts *transactions) prepareAgain(
	ctx context.Context, h *Handler, t *transaction, fn func() error, refusal error,
) error {
	differ, _ := t.outdatedConditions(refusal)
	if len(differ) == 0 { // no refresh would meet that condition
		t.nextIsLast = true
	}

	rows := ts.readAgain(ctx, h, t)
	ts.decided(t, false)

	for i := range t.parts {
		p := &t.parts[i]
		more, conflict := t.differences(p, ts.presentValues(p, rows[p.id]))
		if conflict {
			return refusal
		}
		differ = append(differ, more...)
	}

	for i := range t.parts {
		p := &t.parts[i]
		if row := rows[p.id]; row != nil && !ts.isHere(p) {
			p.refresh(row.Fields, differ)
		}
		*p = transactionPart{in: p.in, id: p.id, where: wire.DBPart{DO: p.id}}
	}
	t.countFailure(differ)

	var err error
	if t.tx, err = ts.s.newID(Place{Partition: 1}); err != nil {
		return err
	}
	if err := ts.collect(h, t, fn); err != nil {
		return err
	}
	ts.doubt(t)
	return nil
}

// readAgain brings the objects of this process up to date, and returns the rows of the copies. The refused attempt has
// had these rows written. An error only leaves values as they are: the next attempt compares them, or fails likewise.
func (ts *transactions) readAgain(
	ctx context.Context, h *Handler, t *transaction,
) map[do.ID]*wire.DBObject {
	rows := make(map[do.ID]*wire.DBObject)
	if err := ts.catchUp(ctx, h, t, false); err != nil {
		return rows
	}

	h.AwaitsTransaction = true
	h.Query(func() {
		for i := range t.parts {
			p := &t.parts[i]
			if ts.isHere(p) {
				continue
			}

			get := func(c uint32) wire.Body { return &wire.DBGet{Context: c, DO: p.id} }
			b, err := ts.s.Request(ctx, "transact "+p.id.String(), do.Control(do.RoleDatabase), get)
			if err != nil {
				return
			}
			if row, ok := b.(*wire.DBObject); ok {
				rows[p.id] = &wire.DBObject{Fields: slices.Clone(row.Fields)}
			}
		}
	})
	h.AwaitsTransaction = false
	return rows
}

// presentValues returns the values of a part after readAgain, as differences takes them. row may be nil.
func (ts *transactions) presentValues(p *transactionPart, row *wire.DBObject) func(fields.Number) ([]byte, bool) {
	return func(n fields.Number) ([]byte, bool) {
		if row == nil || ts.isHere(p) {
			value, _ := p.in.Saved(n)
			return value, true
		}

		value, _ := row.Fields.Get(n)
		return value, true
	}
}

// refresh gives a copy the values that its row has in some fields.
func (p *transactionPart) refresh(row fields.Map, differ []fieldOf) {
	for _, field := range differ {
		if field.id != p.id {
			continue
		}

		if value, ok := row.Get(field.number); ok {
			_, _, _ = p.in.Apply(field.number, value) // a value that the Go type cannot hold keeps differing
		} else {
			p.in.Forget(field.number)
		}
	}
}

// countFailure counts an attempt whose conditions were outdated. differ may have a field twice.
func (t *transaction) countFailure(differ []fieldOf) {
	if t.differed == nil {
		t.differed = make(map[fieldOf]int)
	}

	counted := make(map[fieldOf]bool, len(differ))
	for _, field := range differ {
		if !counted[field] {
			t.differed[field]++
		}
		counted[field] = true
	}
	t.failed++
	t.conflict, t.present = do.ID{}, nil
}

// hurry makes the next attempt the last one if the deadline leaves no time for more, as with a slow database. began is
// when the refused attempt did.
func (ts *transactions) hurry(ctx context.Context, t *transaction, began int64) {
	now := ts.s.Now()
	left, ok := loop.TimeLeft(ctx, time.Unix(0, now))
	if ok && int64(left) < maxAttempts*(now-began) {
		t.nextIsLast = true
	}
}
