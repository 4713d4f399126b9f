package admin

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/rules/secret"
	"github.com/otpd/otpd/internal/stored/accountrow"
	"github.com/otpd/otpd/internal/stored/scores"
	"github.com/otpd/otpd/wire"
)

func (s *Server) set(r *Request) (any, error) {
	id, err := r.ID("id")
	if err != nil {
		return nil, err
	}
	var asked api.SetRequest
	if err := r.Decode(&asked); err != nil {
		return nil, err
	}
	o, err := r.Read(id)
	if err != nil {
		return nil, err
	}
	values, err := parseValues(o.Class, asked.Fields)
	if err != nil {
		return nil, err
	}
	expect, err := parseValues(o.Class, asked.Expect)
	if err != nil {
		return nil, fmt.Errorf("expect: %w", err)
	}
	return r.setFields("object set", o, values, expect)
}

// FieldError is an error about one field.
func FieldError(status int, field, format string, args ...any) error {
	return &Error{status, fmt.Sprintf(format, args...), field}
}

// FieldOf returns a field by its name.
func FieldOf(c *do.Class, name string) (*do.Field, error) {
	if f := c.FieldByName(name); f != nil {
		return f, nil
	}
	return nil, Errorf(http.StatusBadRequest, "class %s has no field %.60q%s", c, name, SimilarField(name, c))
}

// parseValues encodes the values of state fields. null becomes msgpack's nil.
func parseValues(c *do.Class, texts map[string]json.RawMessage) (fields.Map, error) {
	var pairs []fields.Pair
	for _, name := range slices.Sorted(maps.Keys(texts)) {
		f, err := FieldOf(c, name)
		if err != nil {
			return nil, err
		}
		value := fields.AppendNil(nil)
		switch {
		case f.Kind == do.FieldMolecular:
			err = FieldError(http.StatusBadRequest, name, "%s is a molecular field: set its parts", name)
		case f.Kind != do.FieldState:
			err = FieldError(http.StatusBadRequest, name, "%s has no value: call it instead", name)
		case string(texts[name]) != "null":
			value, err = ParseValue(f, texts[name])
		}
		if err != nil {
			return nil, err
		}
		pairs = append(pairs, fields.Pair{Number: f.Number, Value: value})
	}
	return fields.MapOf(pairs...), nil
}

// ParseValue encodes the JSON of a value or argument, and checks its constraints. No text is the zero value.
func ParseValue(f *do.Field, text json.RawMessage) (value []byte, err error) {
	var v any
	if len(text) > 0 {
		err = fields.ParseJSON(text, &v)
	}
	if err == nil {
		value, err = wire.ParseFieldJSON(f, v)
	}
	switch {
	case err == nil:
		return value, nil
	case secret.Is(f): // the error would quote the value
		return nil, FieldError(http.StatusUnprocessableEntity, f.Name,
			"%s: the value does not fit the type %s", f.Name, f.Type)
	}
	return nil, FieldError(http.StatusUnprocessableEntity, f.Name, "%.500s", err)
}

// SetFields sets state fields of a live or stored object through its State, all or none, and logs that as action. msgpack's nil removes
// a value, or resets a required field. If expect has a value for one of the fields, or nil for none, and the field has another one, the
// status is 409.
func (r *Request) SetFields(action string, id do.ID, values, expect fields.Map) (api.Changed, error) {
	o, err := r.Read(id)
	if err != nil {
		return api.Changed{}, err
	}
	return r.setFields(action, o, values, expect)
}

func (r *Request) setFields(action string, o *Snapshot, values, expect fields.Map) (api.Changed, error) {
	w, err := newWrite(o.Class, values, expect)
	if err != nil {
		return api.Changed{}, err
	}
	for _, f := range w.fields {
		if err := r.MaySet(f); err != nil {
			return api.Changed{}, err
		}
	}
	if err := r.CheckEditable(o.Class); err != nil {
		return api.Changed{}, err
	}

	const role = api.RoleDeveloper // only these read the log
	change := Change{action, o.DO.String(), w.before(role, o), w.after(role), r.FilingOf(o)}
	err = r.Audit(change, func(c *Change) error {
		for attempt := 1; ; attempt++ {
			c.Old = w.before(role, o)
			if err := w.check(r.Operator.Role, o); err != nil {
				return err
			}
			if w.isDurable(o) && r.Server.backlog.waitsForOutage() {
				return Errorf(http.StatusServiceUnavailable,
					"nothing was set, because the database is away: try again later")
			}

			// Comparing makes the old values in the log exact. A field that changes all the time must still be settable.
			compare := attempt < MaxAttempts || expect.Len() > 0
			err := r.sendWrite(w, o, compare)
			if !errors.Is(err, wire.CodeConflict) || attempt == MaxAttempts {
				return r.failure(w, o, err)
			}
			again, err := r.Read(o.DO)
			if err != nil {
				return err
			}
			o = again
		}
	})
	return api.Changed{Object: Ref(r.Operator.Role, o.DO, o.Class, o.Fields), Old: w.before(r.Operator.Role, o), New: w.after(r.Operator.Role)}, err
}

// write is a set by an operator.
type write struct {
	fields             []*do.Field
	set, unset, expect fields.Map
}

func newWrite(c *do.Class, values, expect fields.Map) (*write, error) {
	w := &write{expect: expect}
	var set, unset []fields.Pair
	for it := values.Iter(); it.Next(); {
		f, pair := c.Field(it.Number()), fields.Pair{Number: it.Number(), Value: it.Value()}
		switch {
		case f == nil || f.Kind != do.FieldState:
			return nil, Errorf(http.StatusBadRequest, "class %s has no state field with the number %s", c, it.Number())
		case !fields.IsNil(pair.Value):
			set = append(set, pair)
		case f.Keywords.Has(fields.Required):
			set = append(set, fields.Pair{Number: f.Number, Value: f.Initial()})
		default:
			unset = append(unset, pair)
		}
		w.fields = append(w.fields, f)
	}
	if len(w.fields) == 0 {
		return nil, Errorf(http.StatusBadRequest, "name at least one field to set")
	}
	for n := range expect.Numbers() {
		switch i := slices.IndexFunc(w.fields, func(f *do.Field) bool { return f.Number == n }); {
		case i < 0:
			return nil, Errorf(http.StatusBadRequest, "only a field that is set can have an expected value")
		case secret.Is(w.fields[i]): // the answer would confirm a guess
			return nil, FieldError(http.StatusForbidden, w.fields[i].Name,
				"%s is secret, so it cannot have an expected value", w.fields[i].Name)
		}
	}
	w.set, w.unset = fields.MapOf(set...), fields.MapOf(unset...)
	return w, nil
}

func (w *write) before(role api.Role, o *Snapshot) map[string]api.Value {
	return w.show(role, o.Fields)
}

func (w *write) after(role api.Role) map[string]api.Value { return w.show(role, w.set) }

func (w *write) show(role api.Role, values fields.Map) map[string]api.Value {
	all := map[string]api.Value{}
	for _, f := range w.fields {
		value, _ := values.Get(f.Number)
		all[f.Name] = Show(role, f, value)
	}
	return all
}

// check refuses values that the State would drop without a word, and fields that do not have their expected value.
func (w *write) check(role api.Role, o *Snapshot) error {
	if !o.Live && w.set.Len() > 0 && w.unset.Len() > 0 {
		return Errorf(http.StatusUnprocessableEntity, "%s is only in the database: set and remove values in separate requests", o.DO)
	}
	for _, f := range w.fields {
		want, expected := w.expect.Get(f.Number)
		switch {
		case !o.Live && !f.Keywords.Has(fields.DB):
			return FieldError(http.StatusUnprocessableEntity, f.Name,
				"%s is only kept in memory, and %s is only in the database now", f.Name, o.DO)
		case !o.HasRow && OnlyInRow(f):
			return FieldError(http.StatusUnprocessableEntity, f.Name,
				"%s is only kept in the database, and %s has no row", f.Name, o.DO)
		case o.rowErr != nil && OnlyInRow(f):
			return o.rowErr
		case expected && !same(f, want, o.Value(f)):
			now := Show(role, f, o.Value(f)).Value
			if now == nil {
				return FieldError(http.StatusConflict, f.Name, "conflict: %s has changed, so nothing was set", f.Name)
			}
			return FieldError(http.StatusConflict, f.Name, "conflict: %s has changed to %.200s, so nothing was set",
				f.Name, string(now))
		}
	}
	return nil
}

// same reports whether a field has the expected value. Values are compared as operators see them.
func same(f *do.Field, want, is []byte) bool {
	if is == nil || fields.IsNil(want) {
		return is == nil && fields.IsNil(want)
	}
	return bytes.Equal(wire.AppendFieldJSON(nil, f, want), wire.AppendFieldJSON(nil, f, is))
}

// isDurable reports whether the State has to answer a write to a live object only when the database has it. That holds
// for the fields for which a call waits, and for those that only the row has, or the next read might not see them.
func (w *write) isDurable(o *Snapshot) bool {
	waits := func(f *do.Field) bool { return persist.AtOnce(f) || OnlyInRow(f) }
	return o.Live && o.HasRow && slices.ContainsFunc(w.fields, waits)
}

// isIn reports whether a live object has all values of the write, apart from those that only its row has.
func (w *write) isIn(o *Snapshot) bool {
	return !slices.ContainsFunc(w.fields, func(f *do.Field) bool {
		value, _ := w.set.Get(f.Number)
		return !OnlyInRow(f) && !bytes.Equal(value, o.Value(f))
	})
}

// failure returns the error of a write for its operator. The State applies a durable write before the database sees it,
// so the database's refusal must not pass for one that has changed nothing.
func (r *Request) failure(w *write, o *Snapshot, err error) error {
	shown := w.refusal(o, err)
	if OutcomeOf(shown) != api.OutcomeRefused || errors.Is(err, wire.CodeConflict) || !w.isDurable(o) || w.isIn(o) {
		return shown
	}

	if now, unread := r.Entry(o.DO); unread != nil || !w.isIn(now) {
		return shown
	}
	return Errorf(http.StatusInternalServerError,
		"%s has the new values in memory, but the database has not stored them: %v", o.DO, shown)
}

// message returns the request for the State. With compare, that refuses it if a field has changed since o was read.
func (w *write) message(context uint32, o *Snapshot, compare bool) wire.Body {
	had := func(set fields.Map) uint32 {
		if !compare {
			return 0
		}
		return fieldset.Had(o.Class, set, func(slot int) []byte { return o.Value(o.Class.Stored()[slot]) })
	}
	durable := w.isDurable(o)
	switch {
	case w.unset.Len() == 0:
		return &wire.SetFields{Context: context, DO: o.DO, Fields: w.set, Had: had(w.set), Durable: durable}
	case w.set.Len() == 0:
		return &wire.DeleteFields{Context: context, DO: o.DO, Fields: slices.Collect(w.unset.Numbers()), Had: had(w.unset), Durable: durable}
	}
	return &wire.Bundle{Context: context, DO: o.DO, Durable: durable, Ops: []wire.Op{
		{Kind: wire.OpSet, DO: o.DO, Fields: w.set, Had: had(w.set)}, {Kind: wire.OpUnset, DO: o.DO, Fields: w.unset, Had: had(w.unset)},
	}}
}

// refusal returns the State's error as an operator may see it.
func (w *write) refusal(o *Snapshot, err error) error {
	if errors.Is(err, wire.CodeNoObject) {
		return Errorf(http.StatusNotFound, "object %s is gone", o.DO)
	}
	if slices.ContainsFunc(w.fields, secret.Is) {
		return withoutText(err)
	}
	return err
}

// withoutText returns only the code of a refusal, whose text may quote a secret.
func withoutText(err error) error {
	if e, ok := errors.AsType[*wire.Error](err); ok && e.Code != wire.CodeAway {
		return fmt.Errorf("%w (the details are hidden, because the field is secret)", e.Code)
	}
	return err
}

// CheckEditable refuses the rows of Auth and of leaderboards. Their fields depend on each other, so an edit could lock
// a player out, or falsify ranks.
func (r *Request) CheckEditable(c *do.Class) error {
	schema, err := r.Server.Schema(r.Context())
	if err != nil {
		return err
	}

	switch {
	case c.Name() == "Account" && accountrow.AuthClass(schema) != nil && c.FieldByName("Roles") != nil:
		return Errorf(http.StatusUnprocessableEntity,
			"an account cannot be edited: use otpd account rename, roles, password or ban")
	case c.Name() == "AccountLogin" && LoginsClass(schema) != nil:
		return Errorf(http.StatusUnprocessableEntity, "a login cannot be edited: use otpd account link or unlink")
	case scores.IsClass(schema, c):
		return Errorf(http.StatusUnprocessableEntity, "a leaderboard cannot be edited: use otpd scores remove")
	}
	return nil
}
