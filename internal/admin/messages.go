package admin

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/operator/belongings"
	"github.com/otpd/otpd/internal/stored/crashes"
	"github.com/otpd/otpd/internal/stored/messagerow"
	"github.com/otpd/otpd/wire"
)

// A retry can do no harm, because a message takes effect once. A drop destroys what the message carries.
func (s *Server) messageSubject() Subject {
	return Subject{Title: "Durable messages", Routes: []Route{
		{
			Method: "GET", Path: "/messages", Role: api.RoleViewer, Handle: s.listMessages,
			Summary: "A page of the messages that have failed, or of those with a state or a target.",
		},
		{
			Method: "POST", Path: "/messages/retry", Role: api.RoleSupport, Handle: s.retryMessages,
			Summary: "Try some messages that have failed again now.",
		},
		{
			Method: "POST", Path: "/messages/drop", Role: api.RoleDeveloper, Handle: s.dropMessages,
			Summary: "Remove some messages without delivering them.",
		},
	}}
}

// stuckStates are those of messages whose last attempt has failed.
var stuckStates = []messagerow.State{messagerow.Failed, messagerow.Gone, messagerow.Unknown}

// parseMessageState also takes an empty text.
func parseMessageState(text string) (messagerow.State, error) {
	state := messagerow.State(text)
	if state != "" && state != messagerow.Waiting && !slices.Contains(stuckStates, state) {
		return "", Errorf(http.StatusBadRequest, "state: %.60q is none of waiting, failed, gone and unknown", text)
	}
	return state, nil
}

// messageFilter is the parameters of a list. Its zero members select all.
type messageFilter struct {
	id     do.ID
	state  messagerow.State
	target do.ID
	kind   string
	after  do.ID
	limit  int
}

func (r *Request) messageFilter() (f messageFilter, err error) {
	f.kind = r.Param("kind")
	if f.kind != "" && !strings.Contains(f.kind, ".") {
		return f, Errorf(http.StatusBadRequest, "kind: %.60q lacks its class: write it as in Hero.Pay", f.kind)
	}
	if f.state, err = parseMessageState(r.Param("state")); err != nil {
		return f, err
	}

	for name, id := range map[string]*do.ID{"id": &f.id, "target": &f.target, "after": &f.after} {
		if r.Param(name) == "" {
			continue
		}
		if *id, err = r.ID(name); err != nil {
			return f, err
		}
	}

	f.limit, err = r.Int("limit", api.MaxMessages, 1, api.MaxMessages)
	return f, err
}

// queries returns the searches of indexes that together find at least the next page, and one message more.
func (f *messageFilter) queries(class *do.Class) (ops []database.Op) {
	find := func(field fields.Number, value []byte) {
		ops = append(ops, database.Op{
			Kind: database.OpFind, Class: class, Field: field, Value: value,
			After: f.after, Limit: f.limit + 1, All: true,
		})
	}

	switch {
	case !f.target.IsZero():
		find(messagerow.FieldTarget, messagerow.ID(f.target))
	case f.state != "":
		find(messagerow.FieldState, messagerow.Text(string(f.state)))
	default:
		for _, state := range stuckStates {
			find(messagerow.FieldState, messagerow.Text(string(state)))
		}
	}
	return ops
}

func (f *messageFilter) matches(m *messagerow.Row) bool {
	return (f.state == "" || m.State == f.state) && (f.kind == "" || m.Name() == f.kind) &&
		(f.target.IsZero() || m.Target == f.target)
}

// read returns the message with the filter's id, or else the results of its queries.
func (f *messageFilter) read(r *Request, class *do.Class) (rows []messagerow.Row, err error) {
	if !f.id.IsZero() {
		row, of, err := r.Server.LoadRow(r.Context(), f.id)
		switch {
		case err == nil && messagerow.Is(of):
			return []messagerow.Row{messagerow.Read(row)}, nil
		case IsNotFound(err):
			return nil, nil
		}
		return nil, err
	}

	for _, op := range f.queries(class) {
		found, err := r.Server.ReadRows(r.Context(), op)
		if err != nil {
			return nil, err
		}
		for _, row := range found.Rows {
			rows = append(rows, messagerow.Read(&wire.DBObject{DO: row.ID, Row: row.Version, Fields: row.Fields}))
		}
	}
	return rows, nil
}

// seenMessage returns the code of a message as support sees it. A further attempt that fails does not change the code.
func seenMessage(m *messagerow.Row) string {
	shown := belongings.ShowMessage(m)
	return SeenCode(m.ID, m.State, shown.Due.UnixNano(), shown.Args)
}

func (s *Server) listMessages(r *Request) (any, error) {
	filter, err := r.messageFilter()
	if err != nil {
		return nil, err
	}
	schema, err := s.Schema(r.Context())
	if err != nil {
		return nil, err
	}
	class := messagerow.ClassIn(schema)
	if class == nil {
		return api.Messages{}, nil
	}

	rows, err := filter.read(r, class)
	if err != nil {
		return nil, err
	}

	// A message whose state has changed between two queries may be there twice.
	slices.SortFunc(rows, func(a, b messagerow.Row) int { return a.ID.Compare(b.ID) })
	rows = slices.CompactFunc(rows, func(a, b messagerow.Row) bool { return a.ID == b.ID })

	var page api.Messages
	if len(rows) > filter.limit {
		rows = rows[:filter.limit]
		page.Next = rows[len(rows)-1].ID.String()
	}
	rows = slices.DeleteFunc(rows, func(m messagerow.Row) bool { return !filter.matches(&m) })
	page.Messages = r.ShowMessages(schema, rows)
	if r.Operator.Role.Includes(api.RoleSupport) {
		for i := range rows {
			page.Messages[i].Seen = seenMessage(&rows[i])
		}
	}
	return page, nil
}

// ShowMessages returns messages with their states, and with the names of targets that can be found in time.
func (r *Request) ShowMessages(schema *do.Schema, rows []messagerow.Row) []api.Message {
	shown := make([]api.Message, len(rows))
	targets := map[do.ID]api.ObjectRef{}
	for i := range rows {
		m := &rows[i]
		shown[i] = belongings.ShowMessage(m)
		shown[i].State = string(m.State)
		shown[i].Tries = int(m.Tries)
		if !m.ParkedAfterCrashes() {
			shown[i].Next = m.Next
		}
		shown[i].Error = m.Error
		if !r.Operator.Role.Includes(api.RoleSupport) {
			hidePrivate(&shown[i])
		}
		targets[m.Target] = shown[i].Target
	}

	r.NameRows(schema, targets)
	for i := range shown {
		shown[i].Target = targets[rows[i].Target]
	}
	return shown
}

// hidePrivate removes what a message carries, its error, which may quote that, and who has sent it.
func hidePrivate(m *api.Message) {
	m.Hidden = cmp.Or(m.Hidden, api.Private)
	m.Args = nil
	m.Error = ""
	m.Sender = ""
	m.Account = ""
}

func (*Server) retryMessages(r *Request) (any, error) {
	return r.changeMessages("messages retry", stuckStates, func(w *belongings.World, m *messagerow.Row) error {
		_, err := w.Ask(do.Control(do.RoleDatabase), func(context uint32) wire.Body {
			anew := *m
			anew.Crashes = crashes.Record{}
			write := anew.Retry()
			write.Context = context
			return write
		})
		if err == nil { // without this, the next poll finds it
			due := wire.DueTarget{DO: m.Target, Class: m.TargetClass}
			r.Bus().Send(wire.CouriersChannel(), &wire.MessagesDue{Targets: []wire.DueTarget{due}})
		}
		return err
	})
}

func (*Server) dropMessages(r *Request) (any, error) {
	anyState := append(slices.Clone(stuckStates), messagerow.Waiting)
	return r.changeMessages("messages drop", anyState, func(w *belongings.World, m *messagerow.Row) error {
		if !m.IsAction() || m.IsRefused() {
			return w.DropMessages(*m)
		}

		// The daemon that has sent an action takes a row that is gone for a delivery.
		_, err := w.Ask(do.Control(do.RoleDatabase), func(context uint32) wire.Body {
			write := m.Refuse(messagerow.Refused, "an operator has dropped it", w.Now())
			write.Context = context
			return write
		})
		return err
	})
}

// messageChange is a retry or a drop of one message.
type messageChange struct {
	id      do.ID
	before  *messagerow.Row // nil: it was not changed
	skipped string          // why not
	err     error
}

// messageWrite changes a message if its row still has the version that was read.
type messageWrite func(*belongings.World, *messagerow.Row) error

// loggedMessage is what the audit log keeps of a message. It has no argument, which a deletion could not erase.
type loggedMessage struct {
	ID     do.ID  `json:"id"`
	Kind   string `json:"kind"`
	Target do.ID  `json:"target"`
	State  string `json:"state"`
}

// changeMessages writes each message of a request that is in one of some states.
func (r *Request) changeMessages(action string, states []messagerow.State, write messageWrite) (any, error) {
	var asked api.MessagesRequest
	if err := r.Decode(&asked); err != nil {
		return nil, err
	}
	if len(asked.IDs) == 0 || len(asked.IDs) > api.MaxMessages || slices.Contains(asked.IDs, do.ID{}) {
		return nil, Errorf(http.StatusBadRequest, "ids: name 1 to %d messages", api.MaxMessages)
	}
	only, err := parseMessageState(asked.State)
	if err != nil {
		return nil, err
	}
	objection := func(m *messagerow.Row) string {
		switch {
		case !slices.Contains(states, m.State), only != "" && m.State != only:
			return "its state is " + string(m.State)
		case len(asked.Seen) > 0 && !slices.Contains(asked.Seen, seenMessage(m)):
			return "it has changed since it was listed"
		}
		return ""
	}

	w, err := r.World()
	if err != nil {
		return nil, err
	}

	var changes []messageChange
	for _, id := range slices.Compact(slices.SortedFunc(slices.Values(asked.IDs), do.ID.Compare)) {
		changes = append(changes, messageChange{id: id})
	}

	var answer api.ChangedMessages
	err = r.Audit(Change{Action: action, New: asked.IDs}, func(entry *Change) error {
		InLanes(r.Context(), len(changes), func(i int) { changes[i].apply(w, objection, write) })

		var done []messagerow.Row
		var failed error
		for _, c := range changes {
			switch {
			case c.before != nil:
				done = append(done, *c.before)
			case c.skipped != "":
				answer.Skipped = append(answer.Skipped, api.SkippedMessage{ID: c.id, Why: c.skipped})
			default: // without an error, the request has ended before its turn
				failed = cmp.Or(failed, c.err, r.Context().Err())
			}
		}

		entry.noteMessages(done)
		answer.Messages = r.ShowMessages(w.Schema, done)
		if failed == nil && len(done) == 0 {
			return Unchanged(answer.Skipped[0].Why)
		}
		if failed == nil {
			entry.New = nil
		} else if len(done) > 0 {
			failed = fmt.Errorf("%w: only some messages were done: %w", wire.CodeUnknown, failed)
		}
		return failed
	})
	return answer, err
}

// noteMessages completes an entry with the messages that were changed, and with their target if they have one.
func (c *Change) noteMessages(done []messagerow.Row) {
	logged := []loggedMessage{}
	for _, m := range done {
		logged = append(logged, loggedMessage{ID: m.ID, Kind: m.Name(), Target: m.Target, State: string(m.State)})
	}
	c.Old = logged

	differs := func(m messagerow.Row) bool { return m.Target != done[0].Target }
	if len(done) > 0 && !slices.ContainsFunc(done, differs) {
		c.Target = done[0].Target.String()
	}
}

// apply reads the message and writes it, unless there is an objection. If the game has tried it in between, it looks
// again.
func (c *messageChange) apply(w *belongings.World, objection func(*messagerow.Row) string, write messageWrite) {
	for range MaxAttempts {
		row, err := w.Get(c.id)
		switch {
		case err != nil:
			c.err = err
			return
		case row == nil:
			c.skipped = "there is no such message: it may have been delivered, cancelled or dropped"
			return
		case !messagerow.Is(row.Class):
			c.skipped = "it is no message, but a " + row.Class.Name()
			return
		}

		m := row.Message()
		c.skipped = objection(&m)
		if c.skipped != "" {
			return
		}

		c.err = write(w, &m)
		if c.err == nil {
			c.before = &m
		}
		if !errors.Is(c.err, wire.CodeConflict) && !errors.Is(c.err, wire.CodeNoObject) {
			return
		}
	}
}
