package admin

import (
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/operator/api"
)

// addValues gives the objects of a page their fields with operator=, and their codes for actions. It reads each object
// as an action does, and leaves out those that are gone or no longer match.
func (q *search) addValues() error {
	listed := q.found.Objects
	objects, errs := make([]*Snapshot, len(listed)), make([]error, len(listed))
	InLanes(q.r.Context(), len(listed), func(i int) { objects[i], errs[i] = q.r.Read(listed[i].ID) })
	if err := q.r.Context().Err(); err != nil {
		return err
	}

	role := q.r.Operator.Role
	q.found.Objects = nil
	for i, o := range objects {
		if IsNotFound(errs[i]) {
			continue
		}
		if errs[i] != nil {
			return errs[i]
		}
		if err := o.checkSeen(role, ""); err != nil { // the values that only its row has are missing
			return err
		}
		if !q.stillHas(o) {
			continue
		}

		one := listed[i]
		one.Live = o.Live
		one.Seen = o.seenBy(role)
		for _, f := range openFields(role, o.Class) {
			one.Fields = append(one.Fields, api.Field{Name: f.Name, Value: Show(role, f, o.Value(f))})
		}
		q.found.Objects = append(q.found.Objects, one)
	}
	return nil
}

// stillHas reports whether an object that was found by a value has it.
func (q *search) stillHas(o *Snapshot) bool {
	f := o.Class.FieldByName(q.Field)
	if f == nil || f.Keywords.Has(fields.NoCase) || o.Value(f) == nil { // only the index can tell
		return true
	}
	return q.has(f, o.Value(f))
}
