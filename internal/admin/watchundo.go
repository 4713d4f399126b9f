package admin

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/admin/api"
	"github.com/otpd/otpd/internal/admin/watch"
	"github.com/otpd/otpd/wire"
)

const deletedForGood = "a deleted object or row cannot be put back"

// undoable is a change, and what its undo would overwrite.
type undoable struct {
	recorded
	refusal string // if it is empty, the other members are set
	field   *do.Field
	current []byte // nil: the field has no value
}

// seen stands for the value that an operator was shown.
func (u *undoable) seen() string {
	sum := sha256.Sum256(append([]byte(u.ID), u.current...))
	return hex.EncodeToString(sum[:6])
}

// undoable finds the change in the path.
func (r *Request) undoable() (u undoable, err error) {
	stamp, err := r.stamp("id")
	if err != nil {
		return u, err
	}
	found := r.changes(changesQuery{Only: stamp, Limit: 1})
	switch {
	case len(found.Changes) == 0 && len(found.silent) > 0:
		return u, Errorf(http.StatusServiceUnavailable, "change %s may be on daemon %s, which is missing: %s", stamp, found.silent[0].Name, found.silent[0].Reason)
	case len(found.Changes) == 0:
		return u, Errorf(http.StatusNotFound, "change %s is not in the history, or no longer", stamp)
	}
	schema, err := r.server.Schema(r.Context())
	if err != nil {
		return u, err
	}
	u.recorded = found.Changes[0]
	if class := schema.Class(u.Class); class != nil {
		u.field = class.FieldByName(u.Field)
	}
	switch {
	case u.Kind == watch.Deleted.String():
		u.refusal = fmt.Sprintf("%s, but the history has its last values: see otpd history --at", deletedForGood)
	case u.Kind != watch.Set.String():
		u.refusal = fmt.Sprintf("only the value of a field can be put back, and this change is of the kind %s", u.Kind)
	case u.Hidden != "":
		u.refusal = fmt.Sprintf("%s.%s is %s", u.Class, u.Field, u.Hidden)
	case u.field == nil || !u.field.Stored():
		u.refusal = fmt.Sprintf("%s.%s is not kept in memory, so its old value is not known", u.Class, u.Field)
	}
	if u.refusal != "" {
		return u, nil
	}
	answer, err := r.server.Bus.Ask(r.Context(), do.ObjectChannel(u.Object), func(context uint32) wire.Body {
		return &wire.GetFields{Context: context, DO: u.Object, Fields: []fields.Number{u.field.Number}}
	})
	values, ok := answer.(*wire.GetFieldsResp)
	switch {
	case isNotFound(err):
		u.refusal = fmt.Sprintf("%s %s no longer exists, and %s", u.Class, u.Object, deletedForGood)
	case err != nil:
		return u, unquoted(err)
	case !ok:
		return u, fmt.Errorf("a request for a field was answered with %s", answer.Type())
	case values.Version.Inc == 0 && !u.field.Keywords.Has(fields.DB):
		u.refusal = fmt.Sprintf("%s %s is not in memory, and the database does not keep %s", u.Class, u.Object, u.Field)
	default:
		u.current, _ = values.Fields.Get(u.field.Number)
	}
	return u, nil
}

func (s *Server) previewUndo(r *Request) (any, error) {
	u, err := r.undoable()
	if err != nil {
		return nil, err
	}
	same := r.changes(changesQuery{Cause: u.Origin, Limit: 1000})
	list := slices.DeleteFunc(same.Changes, func(c recorded) bool { return c.Stamp == u.Stamp })
	others := len(list)
	if u.Field != "" {
		list = append(list, r.changes(changesQuery{Filter: watch.Filter{Object: u.Object, Field: u.Field}, After: u.Stamp, Limit: 100}).Changes...)
	}
	all := r.credit(append(list, u.recorded))
	p := api.UndoPreview{Change: all[len(list)], Others: all[:others], Later: all[others:len(list)], Refusal: u.refusal, Silent: same.silent}
	if u.refusal == "" {
		p.Current, p.Seen = Show(r.Operator.Role, u.field, u.current).Value, u.seen()
	}
	return p, nil
}

func (s *Server) undo(r *Request) (any, error) {
	var body api.Undo
	if err := r.Decode(&body); err != nil {
		return nil, err
	}
	u, err := r.undoable()
	switch {
	case err != nil:
		return nil, err
	case u.refusal != "":
		return nil, Errorf(http.StatusUnprocessableEntity, "it cannot be undone: %s", u.refusal)
	case body.Seen == "":
		return nil, Errorf(http.StatusBadRequest, "seen is missing: take it from the preview")
	case body.Seen != u.seen():
		return nil, Errorf(http.StatusConflict, "conflict: %s has changed since the preview, or the code is wrong, so nothing was set: look at it again", u.Field)
	}
	one := func(value []byte) fields.Map {
		if value == nil {
			value = fields.AppendNil(nil)
		}
		return fields.MapOf(fields.Pair{Number: u.field.Number, Value: value})
	}
	// The State compares, too: the field may have changed since it was read a moment ago.
	changed, err := r.SetFields("undo", u.Object, one(u.Before), one(u.current))
	if err != nil {
		return nil, err
	}
	return api.Undone{Object: u.Object.String(), Field: u.Field, Old: changed.Old[u.Field].Value, New: changed.New[u.Field].Value}, nil
}
