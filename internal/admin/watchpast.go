package admin

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/admin/api"
	"github.com/otpd/otpd/internal/admin/watch"
	"github.com/otpd/otpd/stateserver"
)

// The history has no snapshots of living objects. The past of one is its present, with the changes since then undone.

type pastQuery struct {
	Object do.ID     `json:"object"`
	At     time.Time `json:"at"`
}

// presentQuestion asks for an object in memory. The answer is nil if it is not there.
var presentQuestion = Question[do.ID, *api.PastObject]{"present", (*Server).answerPresent}

func (s *Server) answerPresent(ctx context.Context, role api.Role, id do.ID) (*api.PastObject, error) {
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
		ID: d.ID.String(), Class: d.Class.Name(), Name: l.name(d), Location: unlessZero(d.Location), Owner: unlessZero(d.Owner), Fields: []api.PastField{},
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

var pastQuestion = Question[pastQuery, past]{"past", (*Server).answerPast}

func (s *Server) answerPast(ctx context.Context, role api.Role, q pastQuery) (a past, _ error) {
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
		step := undoStep{recorded: l.change(c), Begins: c.Kind.Begins(), Owner: unlessZero(c.Owner)}
		if c.Kind.Ends() {
			step.Whole = l.whole(&c.Dot, c.Old)
		}
		a.After = append(a.After, step)
	}
	a.Oldest = oldest
	return a, nil
}

func (s *Server) pastObject(r *Request) (any, error) {
	id, err := r.ID("id")
	if err != nil {
		return nil, err
	}
	at, err := r.moment("at")
	if err != nil {
		return nil, err
	}
	at = cmp.Or(at, s.Director.Now())
	o, err := presentQuestion.AskHost(r, id, id) // first, so that the history has every change that it has
	if err != nil && !isNotFound(err) {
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
		return nil, Errorf(http.StatusNotFound, "object %s was not in memory at %s%s", id, at.Format(time.RFC3339), all.nearest())
	}
	o.Time, o.Oldest, o.Silent = at, all.Oldest, silent
	slices.SortFunc(all.Before, compareRecorded)
	for _, c := range r.credit(all.Before) {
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
