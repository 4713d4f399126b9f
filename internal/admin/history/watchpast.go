package history

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/admin/watch"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

// The history has no snapshots of living objects. The past of one is its present, with the changes since then undone.

type pastQuery struct {
	Object do.ID     `json:"object"`
	At     time.Time `json:"at"`
}

// presentQuestion asks for an object in memory. The answer is nil if it is not there.
var presentQuestion = admin.Question[do.ID, *api.PastObject]{Name: "present"}

func (s *Service) answerPresent(ctx context.Context, role api.Role, id do.ID) (*api.PastObject, error) {
	state, err := s.StateOf(id)
	if err != nil {
		return nil, err
	}
	var dot watch.Dot
	var values fields.Map
	err = state.Inspect(ctx, func(st *stateserver.State) {
		if o, ok := st.Object(id); ok {
			dot, values = watch.PastDot(o), watch.Values(o)
		}
	})
	if err != nil || dot.Class == nil {
		return nil, err
	}
	return s.lens(ctx, role).whole(&dot, values), nil
}

func (l *lens) whole(d *watch.Dot, values fields.Map) *api.PastObject {
	o := &api.PastObject{
		ID: d.ID.String(), Class: d.Class.Name(), Name: l.name(d), Location: admin.UnlessZero(d.Location),
		Owner: admin.UnlessZero(d.Owner), Fields: []api.PastField{},
	}
	for _, f := range d.Class.Stored() {
		if watch.Keeps(f) {
			value, _ := values.Get(f.Number)
			v := l.show(d.Class, f, value)
			o.Fields = append(o.Fields, api.PastField{Field: f.Name, Value: v.Value, Hidden: v.Hidden})
		}
	}
	return o
}

// past has the changes of an object that are nearest to a time: on either side one for each field, and one for each other kind.
type past struct {
	Oldest time.Time  `json:"oldest"`
	Before []recorded `json:"before"`
	After  []undoStep `json:"after"`
}

type undoStep struct {
	recorded
	Begins bool            `json:"begins"`
	Owner  string          `json:"owner"`           // before the change
	Whole  *api.PastObject `json:"whole,omitempty"` // as it left memory
}

var pastQuestion = admin.Question[pastQuery, past]{Name: "past"}

func (s *Service) answerPast(ctx context.Context, role api.Role, q pastQuery) (a past, _ error) {
	if !s.watching.HasHistory() {
		return a, errNoHistory
	}
	type aspect struct {
		kind  watch.Kind
		field string
	}
	all, oldest := s.watching.Changes()
	before, after := map[aspect]*watch.Change{}, map[aspect]*watch.Change{}
	for c := range all {
		if c.ID != q.Object {
			continue
		}
		key := aspect{kind: c.Kind}
		if c.Field != nil {
			key.field = c.Field.Name
		}
		if c.Stamp.Unix <= q.At.UnixNano() {
			before[key] = c
		} else if after[key] == nil {
			after[key] = c
		}
	}
	l := s.lens(ctx, role)
	for _, c := range before {
		a.Before = append(a.Before, l.change(c))
	}
	for _, c := range after {
		step := undoStep{recorded: l.change(c), Begins: c.Kind.Begins(), Owner: admin.UnlessZero(c.Owner)}
		if c.Kind.Ends() {
			step.Whole = l.whole(&c.Dot, c.Old)
		}
		a.After = append(a.After, step)
	}
	a.Oldest = oldest
	return a, nil
}

func (s *Service) pastObject(r *admin.Request) (any, error) {
	id, err := r.ID("id")
	if err != nil {
		return nil, err
	}
	at, err := parseMoment(r, "at")
	if err != nil {
		return nil, err
	}
	at = cmp.Or(at, s.Director.Now())
	o, err := presentQuestion.AskHost(r, id, id) // first, so that the history has every change that it has
	if err != nil && !admin.IsNotFound(err) {
		return nil, err
	}
	answers, silent := pastQuestion.AskAll(r, pastQuery{id, at})
	var all past
	for _, a := range answers {
		all = past{later(all.Oldest, a.Value.Oldest), append(all.Before, a.Value.Before...), append(all.After, a.Value.After...)}
	}
	if at.Before(all.Oldest) {
		return nil, errTooOld(all.Oldest)
	}
	slices.SortFunc(all.After, func(a, b undoStep) int { return b.Stamp.Compare(a.Stamp) })
	for _, step := range all.After {
		o = step.undo(o)
	}
	if o == nil {
		return nil, admin.Errorf(http.StatusNotFound,
			"object %s was not in memory at %s%s", id, at.Format(time.RFC3339), all.nearest())
	}
	o.Time, o.Oldest, o.Silent = at, all.Oldest, silent
	slices.SortFunc(all.Before, compareRecorded)
	for _, c := range credit(r, all.Before) {
		for i := range o.Fields {
			if c.Kind == watch.Created.String() || c.Field == o.Fields[i].Field {
				o.Fields[i].Set = &c
			}
		}
	}
	return o, nil
}

// nearest returns the end of an error, which names a time at which an absent object was in memory. After is sorted, newest first.
func (p *past) nearest() string {
	text := func(unix int64) string { return time.Unix(0, unix).UTC().Format(time.RFC3339Nano) }
	if len(p.Before) > 0 {
		return ": it last was at " + text(slices.MaxFunc(p.Before, compareRecorded).Stamp.Unix-1)
	}
	if len(p.After) > 0 {
		return ": it next was at " + text(p.After[len(p.After)-1].Stamp.Unix)
	}
	return ""
}

// undo returns an object as it was before the change. nil means that it is not in memory.
func (step *undoStep) undo(o *api.PastObject) *api.PastObject {
	switch {
	case step.Whole != nil:
		return step.Whole
	case step.Begins || o == nil:
		return nil
	}
	o.Name, o.Location, o.Owner = step.Name, step.Location, step.Owner
	for i, f := range o.Fields {
		if f.Field == step.Field {
			o.Fields[i].Value = step.Old
		}
	}
	return o
}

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

// findUndoable finds the change in the path.
func findUndoable(r *admin.Request) (u undoable, err error) {
	stamp, err := stamp(r, "id")
	if err != nil {
		return u, err
	}
	found := findChanges(r, changesQuery{Only: stamp, Limit: 1})
	switch {
	case len(found.Changes) == 0 && len(found.silent) > 0:
		return u, admin.Errorf(http.StatusServiceUnavailable,
			"change %s may be on daemon %s, which is missing: %s", stamp, found.silent[0].Name, found.silent[0].Reason)
	case len(found.Changes) == 0:
		return u, admin.Errorf(http.StatusNotFound, "change %s is not in the history, or no longer", stamp)
	}
	schema, err := r.Server.Schema(r.Context())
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
	answer, err := r.Server.Bus.Ask(r.Context(), do.ObjectChannel(u.Object), func(context uint32) wire.Body {
		return &wire.GetFields{Context: context, DO: u.Object, Fields: []fields.Number{u.field.Number}}
	})
	values, ok := answer.(*wire.GetFieldsResp)
	switch {
	case admin.IsNotFound(err):
		u.refusal = fmt.Sprintf("%s %s no longer exists, and %s", u.Class, u.Object, deletedForGood)
	case err != nil:
		return u, admin.Unquoted(err)
	case !ok:
		return u, fmt.Errorf("a request for a field was answered with %s", answer.Type())
	case values.Version.Inc == 0 && !u.field.Keywords.Has(fields.DB):
		u.refusal = fmt.Sprintf("%s %s is not in memory, and the database does not keep %s", u.Class, u.Object, u.Field)
	default:
		u.current, _ = values.Fields.Get(u.field.Number)
	}
	return u, nil
}

func (s *Service) previewUndo(r *admin.Request) (any, error) {
	u, err := findUndoable(r)
	if err != nil {
		return nil, err
	}
	same := findChanges(r, changesQuery{Cause: u.Origin, Limit: 1000})
	list := slices.DeleteFunc(same.Changes, func(c recorded) bool { return c.Stamp == u.Stamp })
	others := len(list)
	if u.Field != "" {
		later := changesQuery{Filter: watch.Filter{Object: u.Object, Field: u.Field}, After: u.Stamp, Limit: 100}
		list = append(list, findChanges(r, later).Changes...)
	}
	all := credit(r, append(list, u.recorded))
	p := api.UndoPreview{Change: all[len(list)], Others: all[:others], Later: all[others:len(list)], Refusal: u.refusal, Silent: same.silent}
	if u.refusal == "" {
		p.Current, p.Seen = admin.Show(r.Operator.Role, u.field, u.current).Value, u.seen()
	}
	return p, nil
}

func (s *Service) undo(r *admin.Request) (any, error) {
	var body api.Undo
	if err := r.Decode(&body); err != nil {
		return nil, err
	}
	u, err := findUndoable(r)
	switch {
	case err != nil:
		return nil, err
	case u.refusal != "":
		return nil, admin.Errorf(http.StatusUnprocessableEntity, "it cannot be undone: %s", u.refusal)
	case body.Seen == "":
		return nil, admin.Errorf(http.StatusBadRequest, "seen is missing: take it from the preview")
	case body.Seen != u.seen():
		return nil, admin.Errorf(http.StatusConflict,
			"conflict: %s has changed since the preview, or the code is wrong, so nothing was set: "+
				"look at it again", u.Field)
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
