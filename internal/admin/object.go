package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

func (s *Server) objectSubject() Subject {
	return Subject{Title: "Objects", Routes: []Route{
		{
			Method: "GET", Path: "/objects", Role: api.RoleViewer, Handle: s.find,
			Summary: "Searches memory and database by `q`, `class`, `zone`, `field` and `value`, page by page.",
		},
		{
			Method: "GET", Path: "/tree", Role: api.RoleViewer, Handle: s.tree,
			Summary: "The children of `parent`, or the objects that have no parent, page by page.",
		},
		{
			Method: "GET", Path: "/objects/{id}", Role: api.RoleViewer, Handle: s.object,
			Summary: "A live or stored object: its fields, location, owner, AI and shard, and whether it is saved.",
		},
		{
			Method: "PATCH", Path: "/objects/{id}", Role: api.RoleDeveloper, Handle: s.set,
			Summary: "Sets `fields`, all or none, if they still have the values in `expect`.",
		},
		{
			Method: "POST", Path: "/objects/{id}/calls", Role: api.RoleModerator, Handle: s.call,
			Summary: "Calls or sends `field` with `args`, if the object is still as `seen`. " +
				"Below developer, only what the game's `operator=` allows.",
		},
		{
			Method: "POST", Path: "/objects/{id}/unload", Role: api.RoleDeveloper, Handle: s.unload,
			Summary: "Saves a stored object, and removes it and everything below it from memory.",
		},
		{
			Method: "DELETE", Path: "/objects/{id}", Role: api.RoleDeveloper, Handle: s.deleteObject,
			Summary: "Deletes a live or stored object, and lists what is below it. With `dry_run=true` it only lists.",
		},
		{
			Method: "GET", Path: "/schema", Role: api.RoleViewer, Handle: s.describeSchema,
			Summary: "The classes, with the types, constraints and keywords of their fields.",
		},
		{
			Method: "GET", Path: "/schema/clients", Role: api.RoleViewer, Handle: s.clientSchemas,
			Summary: "How many sessions have which schema.",
		},
	}, Questions: []Answerer{
		lookQuestion.AnsweredBy(s.look),
		scanQuestion.AnsweredBy(s.scan),
		liveQuestion.AnsweredBy(s.live),
		turnQuestion.AnsweredBy(newTurns().answer),
		clientSchemaQuestion.AnsweredBy(s.countSchemas),
	}}
}

// Snapshot is an object as it was read a moment ago. Its values include secrets. Unless it is live, its Location is the stored one.
type Snapshot struct {
	wire.Entry
	Class  *do.Class
	Row    uint64 // the version of its row; 0 if that was not read
	rowErr error  // why Fields lacks the fields that only the row has
	sighting
}

// sighting is what only the host of an object knows of it.
type sighting struct {
	Live, HasRow, Unsaved bool
	Children              int
	Daemon                string
}

var lookQuestion = Question[do.ID, sighting]{Name: "object"}

func (s *Server) look(ctx context.Context, _ api.Role, id do.ID) (seen sighting, err error) {
	state, err := s.StateOf(id)
	if err != nil {
		return seen, err
	}
	seen = sighting{HasRow: true, Daemon: s.Name}
	err = state.Inspect(ctx, func(st *stateserver.State) {
		if o, ok := st.Object(id); ok {
			seen.Live, seen.HasRow, seen.Unsaved, seen.Children = true, o.HasRow(), o.Unsaved(), st.ChildCount(id)
		}
	})
	return seen, err
}

// Read returns a live or stored object. Its State answers, so no transaction is seen in part, and no row lacks its last write.
func (r *Request) Read(id do.ID) (*Snapshot, error) {
	for range MaxAttempts {
		seen, err := lookQuestion.AskHost(r, id, id)
		if err != nil {
			return nil, err
		}
		o, err := r.Entry(id)
		if err != nil {
			return nil, err
		}
		if o.sighting = seen; seen.Live != (o.Version.Inc != 0) {
			continue // it was loaded or unloaded between the two questions
		}
		if (seen.HasRow && slices.ContainsFunc(o.Class.Fields(), OnlyInRow)) ||
			(!seen.Live && o.Class.Traits().Persistent) {
			o.rowErr = r.Server.AddRow(r.Context(), o)
		} else if !seen.Live {
			o.Row = uint64(o.Version.N)
		}
		return o, nil
	}
	return nil, Errorf(http.StatusConflict, "object %s keeps being loaded and unloaded: try again", id)
}

// MaxAttempts is how often something is tried that a change of the object can spoil.
const MaxAttempts = 10

// Entry returns an object with the fields that its State knows.
func (r *Request) Entry(id do.ID) (*Snapshot, error) {
	schema, err := r.Server.Schema(r.Context())
	if err != nil {
		return nil, err
	}
	answer, err := r.Server.Bus.Ask(r.Context(), do.ObjectChannel(id), func(context uint32) wire.Body {
		return &wire.GetAll{Context: context, DO: id}
	})
	all, ok := answer.(*wire.GetAllResp)
	switch {
	case errors.Is(err, wire.CodeNoObject):
		return nil, errNoObject(id)
	case !ok:
		return nil, fmt.Errorf("read %s: %w", id, cmp.Or(Unquoted(err), errors.New("the answer is not an object")))
	case schema.ByNumber(all.Entry.Class) == nil:
		return nil, Errorf(http.StatusServiceUnavailable, "the class of %s is new, and this daemon does not know it yet: try again", id)
	case IsMark(schema.ByNumber(all.Entry.Class)):
		return nil, errNoObject(id)
	}
	return &Snapshot{Entry: all.Entry, Class: schema.ByNumber(all.Entry.Class)}, nil
}

// OnlyInRow reports whether a field is in the database and not in memory.
func OnlyInRow(f *do.Field) bool {
	return f.Kind == do.FieldState && f.Keywords.Has(fields.DB) && !f.Stored()
}

// AddRow adds the fields that only the object's row has, and the location of an object that is not live.
func (s *Server) AddRow(ctx context.Context, o *Snapshot) error {
	op := database.Op{Kind: database.OpGet, ID: o.DO, Class: o.Class}
	for _, f := range o.Class.Fields() {
		if OnlyInRow(f) {
			op.Want = append(op.Want, f.Number)
		}
	}
	if !o.Live && o.Class.Traits().Persistent {
		op.Want = append(op.Want, decl.PlaceField)
	}
	ctx, cancel := context.WithTimeout(ctx, s.Patience)
	defer cancel()
	row, err := s.ReadRows(ctx, op)
	if err == nil {
		o.Row, o.Fields = row.Version, fields.Merge(o.Fields, row.Fields.Without(decl.PlaceField))
		o.Location = cmp.Or(o.Location, wire.StoredAt(row.Fields))
	}
	return err
}

// ReadRows runs one operation that only reads, and names its class.
func (s *Server) ReadRows(ctx context.Context, op database.Op) (database.Result, error) {
	schema, err := s.Schema(ctx)
	if err != nil {
		return database.Result{}, err
	}
	results, err := s.Database.Do(ctx, schema, []database.Op{op})
	if err != nil {
		return database.Result{}, err
	}
	return results[0], Unquoted(results[0].Err)
}

// Value returns the value of a field, nil if it has none.
func (o *Snapshot) Value(f *do.Field) []byte {
	value, _ := o.Fields.Get(f.Number)
	return value
}

func (s *Server) object(r *Request) (any, error) {
	id, err := r.ID("id")
	if err != nil {
		return nil, err
	}
	o, err := r.Read(id)
	if err != nil {
		return nil, err
	}
	role := r.Operator.Role
	out := api.Object{
		ObjectRef: Ref(role, id, o.Class, o.Fields), Live: o.Live, Saved: api.SavedYes, Row: o.Row, Zone: o.Location.Zone, Children: o.Children,
		Owner: UnlessZero(o.Owner), AI: UnlessZero(o.AI), Partition: id.Partition(),
		Shard: int(id.Partition()) % s.Shards, Daemon: o.Daemon, Seen: o.seenBy(role),
	}
	if r.Param("player") == "true" {
		out.Player = r.playerOfObject(o)
	}
	if !o.HasRow {
		out.Saved = api.SavedNever
	} else if o.Unsaved {
		out.Saved = api.SavedPending
	}
	if o.Live {
		out.Version = o.Version.String()
	}
	if o.rowErr != nil {
		out.Warning = "the fields that only the database has are missing: " + o.rowErr.Error()
	}
	if parent := o.Location.Parent; !parent.IsZero() {
		out.Parent = &api.ObjectRef{ID: parent}
		if p, err := r.Entry(parent); err == nil { // else it is being deleted, or does not exist yet
			*out.Parent = Ref(role, parent, p.Class, p.Fields)
		}
	}
	for _, f := range o.Class.Fields() {
		if f.Kind == do.FieldState {
			out.Fields = append(out.Fields, api.Field{Name: f.Name, Value: Show(role, f, o.Value(f))})
		}
	}
	return out, nil
}

func (s *Server) unload(r *Request) (any, error) {
	id, err := r.ID("id")
	if err != nil {
		return nil, err
	}
	o, err := r.Read(id)
	if err != nil {
		return nil, err
	}
	err = r.Audit(Change{Action: "object unload", Target: id.String(), Filing: r.FilingOf(o)}, func(*Change) error {
		_, err := r.Bus().Ask(r.Context(), do.ObjectChannel(id), func(context uint32) wire.Body { return &wire.Unload{Context: context, DO: id} })
		switch {
		case errors.Is(err, wire.CodeNoObject):
			return Errorf(http.StatusUnprocessableEntity, "%s is not in memory, so there is nothing to unload", id)
		case errors.Is(err, wire.CodeNotDB):
			return Errorf(http.StatusUnprocessableEntity, "%s has no row in the database, so unloading it would delete it", id)
		}
		return Unquoted(err)
	})
	return Ref(r.Operator.Role, id, o.Class, o.Fields), err
}
