package stateserver

import (
	"maps"
	"slices"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// plain is an object as the model has it: what was sent about it and did not take place yet, and what it is after what did.
type plain struct {
	crowd  *crowd
	id     do.ID
	class  string
	queue  []*errand
	still  *trade // holds it, as its State has said
	hadRow bool   // ever

	alive   bool
	written bool // it is alive and has a row
	mem     values
	stored  values // of its row, with all that was acknowledged
	at      do.Location
	ai      do.Channel
	lastAI  do.Channel    // the AI whose last word may be awaited
	version do.Version    // of the life that ended
	awaited time.Duration // until when that is awaited at least
}

// values are what is set of an object.
type values map[fields.Number]string

func valuesOf(m fields.Map) values {
	v := make(values)
	v.merge(v.of(m))
	return v
}

func (values) of(m fields.Map) values {
	v := make(values)
	for it := m.Iter(); it.Next(); {
		v[it.Number()] = string(it.Value())
	}
	return v
}

func (v values) merge(o values) { maps.Copy(v, o) }

func (o *plain) schemaClass() *do.Class { return o.crowd.schema.Class(o.class) }

func (o *plain) field(name string) *do.Field { return o.schemaClass().FieldByName(name) }

// watched are the fields that the test sets and reads.
func (o *plain) watched() []string {
	if o.class == "Place" {
		return []string{"Title"}
	}
	return []string{"Gold", "Nick", "Handle"}
}

// row is what the database has, nil if there is none.
func (o *plain) row() *plainRow { return o.crowd.rows[o.id] }

// db are those of some values that the database keeps.
func (o *plain) db(v values) values {
	kept := make(values)
	for n, text := range v {
		if o.schemaClass().Field(n).Keywords.Has(fields.DB) {
			kept[n] = text
		}
	}
	return kept
}

// value is what the object, or its row, has in a field; "" if nothing.
func (o *plain) value(from values, f *do.Field) string {
	if v, ok := from[f.Number]; ok {
		return v
	}
	return string(f.Default)
}

// now is what a read must give.
func (o *plain) now() values {
	if o.alive {
		return o.mem
	}
	return o.stored
}

// apply does what a set does.
func (o *plain) apply(set values) {
	if o.alive {
		o.mem.merge(set)
	}
	if !o.alive || o.written {
		o.stored.merge(o.db(set))
	}
}

// doubt gives a row that may or may not have been written what it has.
func (o *plain) doubt(set values) {
	r := o.row()
	for n := range o.db(set) {
		delete(o.stored, n)
		if r != nil {
			if v, ok := r.fields[n]; ok {
				o.stored[n] = v
			}
		}
	}
}

// dies takes the object out of memory.
func (o *plain) dies() {
	o.alive, o.written, o.mem, o.at = false, false, nil, do.Location{}
}

// lives brings it there.
func (o *plain) lives(v values, at do.Location, ai do.Channel) {
	o.alive, o.mem, o.at, o.ai, o.lastAI = true, v, at, ai, do.Channel{}
}

// hear takes what the State has sent.
func (c *crowd) hear(out *wire.Outbox) {
	c.updates, c.gone, c.doomed = nil, nil, nil
	for _, m := range out.Messages {
		switch b := m.Body.(type) {
		case *wire.DBGet, *wire.DBSet, *wire.DBWriteAll, *wire.DBDelete, *wire.DBOutcome:
			c.databaseDoes(b)
		case *wire.SchemaGet:
			c.schemas = append(c.schemas, b)
		case *wire.Vote:
			c.voted(b)
		case *wire.Probe:
			if b.Asker != elsewhere {
				c.probes = append(c.probes, b)
				continue
			}
			require.True(c.t, c.visits[b.Context], "%v goes on twice", b)
			delete(c.visits, b.Context)
		case *wire.Probed:
			require.True(c.t, c.visits[b.Context], "%v is a second answer", b)
			delete(c.visits, b.Context)
		case *wire.AskLastWord:
			c.askLastWord(m.To[0], b)
		case *wire.Deleted:
			c.deleted(b)
		case *wire.Update:
			c.update(m, b)
		case *wire.Call:
			c.calls = append(c.calls, b)
			a := c.first(b.Context, b)
			require.True(c.t, c.plain(b.DO).alive, "%v of what is not there", b)
			a.late = true
		case *wire.CallReply:
			c.answered(b.Context, b)
		case *wire.Done:
			c.answered(b.Context, b)
		case *wire.Failed:
			c.answered(b.Context, b)
		case *wire.GetAllResp:
			c.answered(b.Context, b)
		case *wire.GetFieldsResp:
			c.answered(b.Context, b)
		case *wire.Activated:
			c.answered(b.Context, b)
		case *wire.GetLocationResp:
			c.answered(b.Context, b)
		case *wire.GetClassResp:
			c.answered(b.Context, b)
		}
	}
	require.Empty(c.t, c.updates, "of nothing that was done")
}

// deleted is an object's going: by a request, or with the one that it was below.
func (c *crowd) deleted(b *wire.Deleted) {
	o := c.plain(b.DO)
	require.True(c.t, o.alive, "%v went twice", o.id)
	above, ai := o.at.Parent, o.ai
	c.gone = append(c.gone, o.id)
	o.dies()
	for _, p := range c.objects {
		if p.alive && p.at.Parent == o.id {
			c.doomed = append(c.doomed, p.id)
		}
	}
	switch {
	case slices.Contains(c.doomed, o.id), !above.IsZero() && above == c.dead, !ai.IsZero() && ai == c.deadAI, !b.Unloaded && c.orphans(above):
		return
	}
	require.NotEmpty(c.t, o.queue, "%v went by itself", o.id)
	a := o.queue[0]
	switch a.body.(type) {
	case *wire.Unload:
		c.takesPlace(a)
		a.late = true
	case *wire.DeleteRAM:
	default:
		c.t.Fatalf("%v went while the first of its queue was %v", o.id, a)
	}
}

// first finds the request of an answer and checks that it is its turn; it takes place.
func (c *crowd) first(context uint32, answer wire.Body) *errand {
	a := c.asks[context]
	require.NotNil(c.t, a, "%v answers nothing", answer)
	require.False(c.t, a.done, "a second %v to %v", answer, a)
	for _, id := range a.ids {
		o := c.plain(id)
		if _, ok := a.body.(*wire.DeleteChildren); ok {
			continue // it goes before what waits for one that is there
		}
		require.Nil(c.t, o.still, "%v while a transaction holds %v still", answer, id)
		if from := rowAskedBy(&wire.Message{From: a.from, Body: a.body}); a.body.Facts().Waits == wire.WhileSaving && from != o.lastAI && !o.alive && !a.begun && !wentWith(answer) {
			require.GreaterOrEqual(c.t, c.now, o.awaited, "%v while a last word is awaited", answer)
		}
		if !c.passes(a, o) {
			require.Same(c.t, a, o.queue[0], "%v to %v comes before the answer to %v", answer, a, o.queue[0])
		}
	}
	c.takesPlace(a)
	return a
}

// passes reports whether a request may go before others: while an AI's last word is awaited, what that asks, and what
// does not concern the row.
func (c *crowd) passes(a *errand, o *plain) bool {
	if o.lastAI.IsZero() || o.alive {
		return false
	}
	switch a.body.(type) {
	case *wire.SetFields, *wire.DeleteFields, *wire.GetField, *wire.GetAll, *wire.DeleteDisk:
		return a.from == o.lastAI
	case *wire.Activate:
		return false
	}
	return true
}

// wentWith reports whether an answer says that the object went while the request was being done.
func wentWith(answer wire.Body) bool {
	f, ok := answer.(*wire.Failed)
	return ok && (f.Code == wire.CodeUnknown || f.Code == wire.CodeGone)
}

// takesPlace takes a request out of the queues.
func (c *crowd) takesPlace(a *errand) {
	a.done = true
	for _, id := range a.ids {
		o := c.plain(id)
		o.queue = slices.DeleteFunc(o.queue, func(q *errand) bool { return q == a })
	}
}

// answered takes the answer to a request.
func (c *crowd) answered(context uint32, b wire.Body) {
	if context == 0 {
		return
	}
	a := c.asks[context]
	require.NotNil(c.t, a, "%v answers nothing", b)
	require.False(c.t, a.said, "a second answer to %v: %v", a, b)
	a.said = true
	f, failed := b.(*wire.Failed)
	if r, ok := b.(*wire.CallReply); ok && r.Code != wire.CodeOK {
		f, failed = &wire.Failed{Code: r.Code, DO: r.DO}, true
	}
	switch {
	case a.late:
		lost := failed && f.Code == wire.CodeUnique && c.state.counters.Lost > 0 // see plain.lost
		require.True(c.t, !failed || lost || f.Code == wire.CodeGone || f.Code == wire.CodeUnknown, "%v to %v", b, a)
		return
	case failed && f.Code == wire.CodeOverload, failed && f.Code == wire.CodeActive && f.Text == "loading",
		failed && f.Code == wire.CodeGone && !c.deadAI.IsZero() && givesAI(a.body, c.deadAI):
		c.takesPlace(a)
		return
	}
	c.first(context, b)
	if failed && f.Text != wire.LastWriteKept { // a change that is kept has taken effect
		require.Empty(c.t, c.updates, "%v to %v, of which something was done", b, a)
		c.failed(a, f)
		return
	}
	c.succeeded(a, b)
	c.updates = nil
}

// alive reports whether all objects of a request are.
func (c *crowd) alive(a *errand) bool {
	return !slices.ContainsFunc(a.ids, func(id do.ID) bool { return !c.plain(id).alive })
}

// succeeded does in the model what was done, and checks what was read.
func (c *crowd) succeeded(a *errand, answer wire.Body) {
	if len(a.ids) == 0 {
		return // of nothing in particular
	}
	o := c.plain(a.ids[0])
	switch b := a.body.(type) {
	case *wire.DeleteChildren:
		require.True(c.t, o.alive, "%v was done", a)
	case *wire.SetFields:
		require.True(c.t, o.alive || o.row() != nil, "%v of nothing", a)
		if o.alive {
			c.heardOf(a, o, valuesOf(b.Fields))
		}
		o.apply(valuesOf(b.Fields))
	case *wire.DeleteFields:
		require.True(c.t, o.alive || o.row() != nil, "%v of nothing", a)
		o.unset(b.Fields)
	case *wire.Bundle:
		require.True(c.t, c.alive(a), "%v was done", a)
		for _, op := range b.Ops {
			switch p := c.plain(op.DO); op.Kind {
			case wire.OpSet:
				c.heardOf(a, p, valuesOf(op.Fields))
				p.apply(valuesOf(op.Fields))
			case wire.OpMove:
				p.at = op.Location
			}
		}
	case *wire.SetLocation:
		require.True(c.t, o.alive, "%v was done", a)
		o.at = b.Location
	case *wire.Activate:
		require.False(c.t, o.alive, "%v was done", a)
		require.NotNil(c.t, o.row(), "%v was done", a)
		o.lost()
		o.lives(maps.Clone(o.stored), b.Location, b.AI)
		o.written = true
	case *wire.Create:
		require.False(c.t, o.alive, "%v was done", a)
		require.Less(c.t, b.Class, uint32(9))
		o.lives(valuesOf(b.Fields), b.Location, b.AI)
	case *wire.DeleteRAM:
		require.Contains(c.t, c.gone, o.id, "%v was done", a)
	case *wire.DeleteDisk:
		require.Nil(c.t, o.row(), "%v was done", a)
		o.written, o.stored = false, make(values)
		delete(c.erasing, o.id)
	case *wire.Unload:
		c.t.Fatalf("%v was done, and it is there", a)
	case *wire.GetActivated:
		require.Equal(c.t, o.alive, answer.(*wire.Activated).Active, "%v", a)
	case *wire.GetLocation:
		require.True(c.t, o.alive)
		require.Equal(c.t, o.at, answer.(*wire.GetLocationResp).Location, "%v", a)
	case *wire.GetClass:
		require.True(c.t, o.alive || o.row() != nil, "%v of nothing", a)
	case *wire.GetField:
		f := o.schemaClass().Field(b.Field)
		o.read(a, f, valuesOf(answer.(*wire.GetFieldsResp).Fields))
	case *wire.GetAll:
		for _, name := range o.watched() {
			o.read(a, o.field(name), valuesOf(answer.(*wire.GetAllResp).Entry.Fields))
		}
	}
	require.Empty(c.t, c.updates, "besides what %v did", a)
}

// heardOf takes the Update of a set that was done, if there is one, from what was sent: they come in the order of the sets.
func (c *crowd) heardOf(a *errand, o *plain, set values) {
	if len(c.updates) > 0 && c.updates[0].DO == o.id {
		require.Equal(c.t, set, valuesOf(c.updates[0].Fields), "what is told of %v", a)
		c.updates = c.updates[1:]
	}
}

// unset removes values, or resets them.
func (o *plain) unset(numbers []fields.Number) {
	c := o.crowd
	for _, n := range numbers {
		v := o.schemaClass().Field(n).Default
		if o.alive && len(c.updates) > 0 && c.updates[0].DO == o.id {
			c.updates = c.updates[1:]
		}
		db := o.schemaClass().Field(n).Keywords.Has(fields.DB)
		if o.alive {
			delete(o.mem, n)
			if v != nil {
				o.mem[n] = string(v)
			}
		}
		if db && (!o.alive || o.written) {
			delete(o.stored, n)
			if v != nil && o.alive {
				o.stored[n] = string(v)
			}
		}
	}
}

// lost gives the row of an object the unique value that it has, where one was refused for good: the State took a set back
// whose outcome it did not know, and somebody else had taken the value before. That is counted.
func (o *plain) lost() {
	if o.crowd.state.counters.Lost > 0 && !o.alive && o.class == "Avatar" {
		o.doubt(values{o.field("Handle").Number: ""})
	}
}

// read checks what was read of a field.
func (o *plain) read(a *errand, f *do.Field, got values) {
	require.True(o.crowd.t, o.alive || o.row() != nil, "%v of nothing", a)
	o.lost()
	want := o.value(o.now(), f)
	if !o.alive && !f.Keywords.Has(fields.DB) {
		want = string(f.Default)
	}
	require.Equal(o.crowd.t, want, got[f.Number], "%s by %v", f.Name, a)
}

// failed checks that there is a reason, and that what may have been done is no surprise later.
func (c *crowd) failed(a *errand, f *wire.Failed) {
	o := c.plain(a.ids[0])
	trouble := f.Code == wire.CodeTimeout || f.Code == wire.CodeAway || f.Code == wire.CodeReadOnly
	unique := f.Code == wire.CodeUnique || f.Code == wire.CodeUnknown || f.Code == wire.CodeGone || trouble
	handle := c.schema.Class("Avatar").FieldByName("Handle").Number
	ok := false
	switch b := a.body.(type) {
	case *wire.SetFields:
		set := valuesOf(b.Fields)
		_, takes := set[handle]
		ok = takes && unique
		if !o.alive {
			ok = ok || trouble || f.Code == wire.CodeNoObject && o.row() == nil
			if f.Code != wire.CodeGone { // it had not been asked for yet
				o.doubt(set)
			}
		}
	case *wire.DeleteFields:
		ok = !o.alive && (trouble || f.Code == wire.CodeNoObject && o.row() == nil)
		if f.Code == wire.CodeNoField {
			ok = true
		}
		if !o.alive && trouble {
			set := make(values)
			for _, n := range b.Fields {
				set[n] = ""
			}
			o.doubt(set)
		}
	case *wire.Bundle:
		ok = f.Code == wire.CodeNoObject && !c.alive(a)
		for _, op := range b.Ops {
			switch op.Kind {
			case wire.OpMove:
				ok = ok || c.mayFail(op.Location, f.Code)
			case wire.OpReply: // it would have to wait for a database that takes no writes
				ok = ok || f.Code == wire.CodeAway || f.Code == wire.CodeReadOnly
			case wire.OpSet:
				if set := valuesOf(op.Fields); set[handle] != "" {
					ok = ok || unique
					if p := c.plain(op.DO); !p.alive && f.Code == wire.CodeUnknown {
						p.doubtAll(b, p.id)
					}
				}
			}
		}
	case *wire.SetLocation:
		ok = f.Code == wire.CodeNoObject && !o.alive || c.mayFail(b.Location, f.Code)
	case *wire.Activate:
		ok = f.Code == wire.CodeActive && o.alive || f.Code == wire.CodeNoObject && o.row() == nil ||
			!o.alive && (trouble || c.mayFail(b.Location, f.Code))
	case *wire.Create:
		unknown := f.Code == wire.CodeNoClass || f.Code == wire.CodeNotReady
		ok = f.Code == wire.CodeExists && o.alive || !o.alive && (b.Class == 9 && unknown || c.mayFail(b.Location, f.Code))
	case *wire.Unload:
		ok = f.Code == wire.CodeNoObject && !o.alive || f.Code == wire.CodeNotDB && o.alive && !o.written
	case *wire.DeleteDisk:
		// An earlier write is not taken: then the row was not touched.
		ok = f.Code == wire.CodeNotDB && o.alive && !o.written || f.Code == wire.CodeNoObject && o.row() == nil || f.Code == wire.CodeUnknown ||
			trouble && o.row() != nil
	case *wire.GetField, *wire.GetAll:
		ok = !o.alive && (trouble || f.Code == wire.CodeNoObject && o.row() == nil)
		if g, one := b.(*wire.GetField); one && f.Code == wire.CodeUnset {
			o.read(a, o.schemaClass().Field(g.Field), values{})
			ok = true
		}
	case *wire.GetClass:
		ok = !o.alive && (trouble || f.Code == wire.CodeNoObject && o.row() == nil)
	case *wire.Call:
		ok = f.Code == wire.CodeNoObject && !o.alive || f.Code == wire.CodeNoAI && o.alive
	default: // DeleteRAM, DeleteChildren, GetLocation
		ok = f.Code == wire.CodeNoObject && !o.alive
	}
	require.True(c.t, ok, "%v to %v; alive: %v, in the database: %v", f, a, o.alive, o.row() != nil)
}

// doubtAll is doubt for all that a bundle sets on an object.
func (o *plain) doubtAll(b *wire.Bundle, id do.ID) {
	for _, op := range b.Ops {
		if op.Kind == wire.OpSet && op.DO == id {
			o.doubt(valuesOf(op.Fields))
		}
	}
}

// mayFail reports whether a move to a place can be refused: not where nothing moves.
func (c *crowd) mayFail(at do.Location, code wire.Code) bool {
	return !at.IsZero() && at.Parent != c.root && (code == wire.CodeCycle || code == wire.CodeTimeout)
}

// ended checks that memory, the row and the model have the same.
func (o *plain) ended() {
	t, s := o.crowd.t, o.crowd.state
	live := s.objects[o.id]
	require.Equal(t, o.alive, live != nil, "%v is alive", o.id)
	for _, name := range o.watched() {
		f := o.field(name)
		if o.alive {
			require.Equal(t, o.value(o.mem, f), string(live.value(f.Slot)), "%v: %s in memory", o.id, name)
		}
		if r := o.row(); r != nil && f.Keywords.Has(fields.DB) && (s.counters.Lost == 0 || !f.Keywords.Has(fields.Unique)) {
			require.Equal(t, o.value(o.stored, f), o.value(r.fields, f), "%v: %s in the database", o.id, name)
		}
	}
}

// rowAskedBy returns the channel on whose behalf a message uses the row of an object. It is zero for an Activate, which begins a new life.
func rowAskedBy(m *wire.Message) do.Channel {
	if m.Body.Type() == wire.TypeActivate {
		return do.Channel{}
	}
	return m.From
}
