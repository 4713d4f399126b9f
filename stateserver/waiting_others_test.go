package stateserver

import (
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// trade is a transaction as its coordinator knows it.
type trade struct {
	id      do.ID
	tag     int64
	of      []do.ID
	vote    *wire.Vote
	decided bool
	done    bool // committed
	told    bool // the decision was sent, or lost
}

// rootSchema has the first class of the schema only.
func rootSchema(t *rapid.T) []byte {
	schema, err := do.ParseSchema([]byte("dclass Place {\n  string(0-24) Title = \"\" required broadcast;\n};\n"))
	require.NoError(t, err)
	return schema.Text()
}

// schemaAnswers answers the oldest question for the schema, or loses it.
func (c *crowd) schemaAnswers() {
	if len(c.schemas) == 0 {
		return
	}
	get := c.schemas[0].(*wire.SchemaGet)
	c.schemas = c.schemas[1:]
	if c.chance(4, "lost") {
		return
	}
	c.step(wire.Message{To: []do.Channel{c.state.self}, From: database, Body: &wire.SchemaRecord{
		Context: get.Context, Version: 2, Text: c.schema.Text(),
	}})
}

// probeAnswers answers a Probe, in any order.
func (c *crowd) probeAnswers() {
	if len(c.probes) == 0 {
		return
	}
	i := rapid.IntRange(0, len(c.probes)-1).Draw(c.t, "probe")
	p := c.probes[i]
	c.probes = slices.Delete(c.probes, i, i+1)
	if c.chance(6, "lost") {
		return
	}
	answer := &wire.Probed{Context: p.Context, Mover: p.Mover}
	if c.chance(5, "cycle") {
		answer.Code = wire.CodeCycle
	}
	c.step(wire.Message{To: []do.Channel{p.Asker}, From: do.ObjectChannel(p.At), Body: answer})
}

// visit has an object of another State go below one of ours.
func (c *crowd) visit() {
	c.context++
	c.visits[c.context] = true
	child := do.NewID(5, int64(c.context), 3)
	if rapid.Bool().Draw(c.t, "low") {
		child = do.NewID(1<<15, int64(c.context), 3)
	}
	at := rapid.SampledFrom(c.objects).Draw(c.t, "below").id
	c.step(wire.Message{To: []do.Channel{do.ObjectChannel(at)}, From: elsewhere, Body: &wire.Probe{
		Context: c.context, Asker: elsewhere, Mover: child, Lead: child, At: at, Arrival: true, Leaf: rapid.Bool().Draw(c.t, "leaf"),
	}})
}

// elsewhere is another State.
var elsewhere = do.ControlOf(do.RoleStateServer, do.WellKnown(77))

// lastWord has an AI say that it has written all.
func (c *crowd) lastWord() {
	if len(c.words) == 0 {
		return
	}
	w, ai := c.words[0], c.asksAI[0]
	c.words, c.asksAI = c.words[1:], c.asksAI[1:]
	if c.chance(4, "lost") {
		return
	}
	c.wordsEnd(ai, w.DO)
	c.step(wire.Message{To: []do.Channel{do.ObjectChannel(w.DO)}, From: ai, Body: &wire.LastWord{DO: w.DO, Version: w.Version}})
}

// beginTrade has the State prepare a DBTransact over one or two objects. The context of its attempt is its tag.
func (c *crowd) beginTrade(o *plain) {
	tr := &trade{id: do.NewID(9, 1, uint64(c.tag)), tag: c.tag, of: []do.ID{o.id}}
	if other := rapid.SampledFrom(c.objects).Draw(c.t, "with"); other != o {
		tr.of = append(tr.of, other.id)
	}
	c.trades = append(c.trades, tr)
	b := &wire.Prepare{Context: uint32(tr.tag), Writer: askers[1], Bundle: wire.Bundle{DO: o.id}, Tx: tr.id, Recorded: true}
	for _, id := range tr.of {
		part := wire.DBPart{DO: id}
		if p := c.plain(id); p.class == "Avatar" {
			part.Fields = fieldsOf(p.field("Gold"), strconv.FormatInt(tr.tag, 10))
		}
		b.Parts = append(b.Parts, part)
	}
	c.step(wire.Message{To: []do.Channel{do.ObjectChannel(o.id)}, From: elsewhere, Body: b})
}

// tradeGoesOn decides about a transaction, or tells the State what was decided.
func (c *crowd) tradeGoesOn() {
	if len(c.trades) == 0 {
		return
	}
	tr := rapid.SampledFrom(c.trades).Draw(c.t, "trade")
	if !tr.decided {
		c.decide(tr)
		return
	}
	if tr.told {
		return
	}
	if tr.told = true; c.chance(5, "lost") && tr.vote != nil {
		return // the State asks what became of it
	}
	b := &wire.Decision{Context: uint32(tr.tag), DO: tr.of[0], Committed: tr.done}
	known := !c.chance(3, "versions unknown")
	for _, id := range tr.of {
		if p := c.plain(id); p.still == tr {
			p.still = nil
		}
		if r := c.rows[id]; r != nil && tr.done && known {
			b.Rows = append(b.Rows, wire.DBRow{DO: id, Row: r.version})
		}
	}
	c.step(wire.Message{To: []do.Channel{do.ObjectChannel(tr.of[0])}, From: elsewhere, Body: b})
}

// decide commits a transaction that may be, or gives it up.
func (c *crowd) decide(tr *trade) {
	tr.decided = true
	may := tr.vote != nil && len(tr.vote.Refusal) == 0
	for _, id := range tr.of {
		may = may && c.rows[id] != nil
	}
	if !may || rapid.IntRange(0, 3).Draw(c.t, "abort") == 0 {
		return
	}
	tr.done = true
	for _, id := range tr.of {
		p := c.plain(id)
		set := valuesOf(fieldsOf(p.field("Gold"), strconv.FormatInt(tr.tag, 10)))
		c.rows[id].version++
		c.rows[id].fields.merge(set)
		p.stored.merge(set)
		if p.alive {
			p.mem.merge(set)
		}
	}
}

// plainRow is a row of the database.
type plainRow struct {
	version uint64
	fields  values
}

// databaseDoes does what the database is asked, in the order of asking. The answer comes later, or not at all.
func (c *crowd) databaseDoes(b wire.Body) {
	fate := "done"
	if !c.calm {
		fate = rapid.SampledFrom([]string{"done", "done", "done", "done", "done", "request lost", "answer lost", "away", "read-only", "done, and away"}).Draw(c.t, "fate")
	}
	switch b := b.(type) {
	case *wire.DBGet:
		r := c.rows[b.DO]
		switch {
		case fate == "request lost" || fate == "answer lost":
		case fate == "away":
			c.answer(b.DO, &wire.Failed{Context: b.Context, Of: b.Type(), DO: b.DO, Code: wire.CodeAway})
		case r == nil:
			c.answer(b.DO, &wire.Failed{Context: b.Context, Of: b.Type(), DO: b.DO, Code: wire.CodeNoObject})
		default:
			c.answer(b.DO, &wire.DBObject{Context: b.Context, DO: b.DO, Class: c.plain(b.DO).schemaClass().Number(), Row: r.version, Fields: r.fields.encoded()})
		}
	case *wire.DBSet:
		code, lost := c.writes(fate, func() wire.Code { return c.write(b) })
		switch {
		case lost:
		case code != wire.CodeOK:
			c.answer(b.DO, &wire.Failed{Context: b.Context, Of: b.Type(), DO: b.DO, Code: code})
		default:
			c.answer(b.DO, &wire.Done{Context: b.Context, Of: b.Type(), DO: b.DO, Row: c.rows[b.DO].version})
		}
	case *wire.DBWriteAll:
		written := &wire.DBWritten{Context: b.Context}
		var fault do.ID
		code, lost := c.writes(fate, func() (code wire.Code) {
			fault, code = c.writeAll(b, written)
			return code
		})
		switch {
		case lost:
		case code != wire.CodeOK:
			c.answer(b.Writes[0].DO, &wire.Failed{Context: b.Context, Of: b.Type(), DO: fault, Code: code})
		default:
			c.answer(b.Writes[0].DO, written)
		}
	case *wire.DBDelete:
		switch {
		case fate == "request lost":
			c.erasing[b.DO] = true
			return
		case fate == "away" && !c.erasing[b.DO]:
			c.answer(b.DO, &wire.Failed{Context: b.Context, Of: b.Type(), DO: b.DO, Code: wire.CodeAway})
			return
		}
		c.erasing[b.DO] = true
		had := c.rows[b.DO] != nil
		delete(c.rows, b.DO)
		c.plain(b.DO).hadRow = c.plain(b.DO).hadRow || had
		switch {
		case fate == "answer lost":
		case had:
			c.answer(b.DO, &wire.Done{Context: b.Context, Of: b.Type(), DO: b.DO})
		default:
			c.answer(b.DO, &wire.Failed{Context: b.Context, Of: b.Type(), DO: b.DO, Code: wire.CodeNoObject})
		}
	case *wire.DBOutcome:
		if fate == "request lost" || fate == "answer lost" {
			return
		}
		i := slices.IndexFunc(c.trades, func(tr *trade) bool { return tr.id == b.Tx })
		c.trades[i].decided = true
		c.answer(b.Tx, &wire.DBDecided{Context: b.Context, Tx: b.Tx, Committed: c.trades[i].done})
	}
}

// writes does what is to be written, or not, and says with what code that is answered, if it is.
func (c *crowd) writes(fate string, do func() wire.Code) (code wire.Code, lost bool) {
	switch fate {
	case "request lost":
		return wire.CodeOK, true
	case "away":
		return wire.CodeAway, false
	case "read-only":
		return wire.CodeReadOnly, false
	case "done, and away":
		_ = do()
		return wire.CodeAway, false
	}
	return do(), fate == "answer lost"
}

// writeAll writes all rows of a group or none. Like the database role, it leaves out a unique value that is taken, and writes the rest.
func (c *crowd) writeAll(b *wire.DBWriteAll, written *wire.DBWritten) (fault do.ID, code wire.Code) {
	handle := c.schema.Class("Avatar").FieldByName("Handle").Number
	before := make(map[do.ID]*plainRow, len(b.Writes))
	for i := range b.Writes {
		w := &b.Writes[i]
		if r := c.rows[w.DO]; r != nil {
			before[w.DO] = &plainRow{r.version, maps.Clone(r.fields)}
		}
		set := &wire.DBSet{DO: w.DO, Row: w.Row, Fields: w.Fields, Delete: w.Delete}
		if code = c.write(set); code == wire.CodeUnique {
			written.Lost = append(written.Lost, wire.DBLost{DO: w.DO, Fields: []fields.Number{handle}, Code: code})
			set.Fields = set.Fields.Filter(func(n fields.Number) bool { return n != handle })
			code = c.write(set)
		}
		if code != wire.CodeOK {
			maps.Copy(c.rows, before)
			return w.DO, code
		}
		written.Rows = append(written.Rows, c.rows[w.DO].version)
	}
	return do.ID{}, wire.CodeOK
}

// write is one write of the database.
func (c *crowd) write(b *wire.DBSet) wire.Code {
	r := c.rows[b.DO]
	set := valuesOf(b.Fields)
	handle := c.schema.Class("Avatar").FieldByName("Handle").Number
	switch {
	case r == nil:
		return wire.CodeNoObject
	case b.Row != 0 && b.Row != r.version:
		return wire.CodeConflict
	}
	for id, o := range c.rows {
		if v, ok := set[handle]; ok && id != b.DO && o.fields[handle] == v {
			return wire.CodeUnique
		}
	}
	r.version++
	r.fields.merge(set)
	for _, n := range b.Delete {
		delete(r.fields, n)
	}
	return wire.CodeOK
}

func (v values) encoded() fields.Map {
	var pairs []fields.Pair
	for _, n := range slices.Sorted(maps.Keys(v)) {
		pairs = append(pairs, fields.Pair{Number: n, Value: []byte(v[n])})
	}
	return fields.MapOf(pairs...)
}

func (c *crowd) answer(id do.ID, b wire.Body) { c.answers[id] = append(c.answers[id], b) }

// databaseAnswers gives the oldest answer about some object.
func (c *crowd) databaseAnswers() {
	if len(c.answers) == 0 {
		return
	}
	ids := slices.SortedFunc(maps.Keys(c.answers), do.ID.Compare)
	id := rapid.SampledFrom(ids).Draw(c.t, "answer")
	b := c.answers[id][0]
	if c.answers[id] = c.answers[id][1:]; len(c.answers[id]) == 0 {
		delete(c.answers, id)
	}
	if d, ok := b.(*wire.DBDecided); ok {
		for _, o := range c.objects {
			// What the State held still for it goes on, but for what it has to ask the row of.
			if o.still != nil && o.still.id == d.Tx {
				o.still = nil
			}
		}
	}
	c.step(wire.Message{To: []do.Channel{c.state.self}, From: database, Body: b})
}

// voted is the State's answer to Prepare: if it is prepared, nothing happens to the objects from now on.
func (c *crowd) voted(b *wire.Vote) {
	tr := c.trades[slices.IndexFunc(c.trades, func(tr *trade) bool { return uint32(tr.tag) == b.Context })]
	require.Nil(c.t, tr.vote, "%v is a second vote", b)
	require.False(c.t, tr.told, "%v after the decision", b)
	tr.vote = b
	for _, id := range tr.of {
		if len(b.Refusal) == 0 {
			c.plain(id).still = tr
		}
	}
}

// orphans reports whether somebody wants the children of an object deleted.
func (c *crowd) orphans(above do.ID) bool {
	for _, a := range c.asks {
		if b, ok := a.body.(*wire.DeleteChildren); ok && b.Parent == above && !a.done {
			return true
		}
	}
	return false
}

// askLastWord is a question to an AI for its last word, or the same question again.
func (c *crowd) askLastWord(ai do.Channel, b *wire.AskLastWord) {
	c.words, c.asksAI = append(c.words, b), append(c.asksAI, ai)
	if o := c.plain(b.DO); o.version != b.Version {
		o.lastAI, o.version, o.awaited = ai, b.Version, c.now+6*time.Second
		if ai == c.deadAI {
			o.awaited = 0
		}
		if len(o.queue) > 0 {
			_, o.queue[0].begun = o.queue[0].body.(*wire.DeleteDisk)
		}
	}
}

// wordsEnd is called when what waits for the last words of an AI may go on.
func (c *crowd) wordsEnd(ai do.Channel, of do.ID) {
	for _, o := range c.objects {
		if o.lastAI == ai && (of.IsZero() || o.id == of) {
			o.awaited = 0
		}
	}
}

// update is what watchers hear. What a transaction set is heard when it is over.
func (c *crowd) update(m wire.Message, b *wire.Update) {
	o := c.plain(b.DO)
	gold := valuesOf(b.Fields)
	for _, tr := range c.trades {
		if o.class == "Avatar" && m.From == askers[1] && len(gold) == 1 && gold[o.field("Gold").Number] == string(fields.AppendInt(nil, tr.tag)) {
			require.True(c.t, tr.done, "%v of a transaction that was not done", b)
			return
		}
	}
	c.updates = append(c.updates, b)
}
