package sim

import (
	"fmt"
	"reflect"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/clientcore"
	"github.com/otpd/otpd/wire"
)

// Calls of avatars are numbered. None is handled twice, each gets its own answer, and no answer reports success for a handler
// that failed. If the caller sees the object, it has seen what the handler set before the answer arrives.

// asks are all calls, by their numbers.
type asks struct {
	w    *world
	list []ask
}

// ask is a call, by its number.
type ask struct {
	handled  int
	runs     int // since its AI was asked
	answered bool
	fails    bool // its handler returned an error
	set      do.ID
	mood     string         // what the handler set of that, if anything
	told     []*participant // that were sent the mood
}

// newAsk draws a question. Its last digits decide what becomes of it.
func (l *asks) newAsk() uint32 {
	l.list = append(l.list, ask{})
	return uint32(len(l.list)-1)*askBase + l.w.rand.Uint32N(askBase)
}

// askBase is how many questions differ in what they ask for.
const askBase = 1000

// ask is a call by its question.
func (l *asks) ask(q uint32) *ask { return &l.list[q/askBase] }

// isAsked notes that an AI is asked. It may be so more than once, where the object was handed over before a handler had done anything.
func (l *asks) isAsked(b *wire.Call) {
	if b.Field != l.w.game.Schema().Class("Avatar").FieldByName("Ask").Number || slices.ContainsFunc(l.w.keepers.tills[:], func(x till) bool { return x.id == b.DO }) {
		return
	}
	if q, _, err := fields.ReadUint(b.Args); err == nil && int(q/askBase) < len(l.list) {
		l.ask(uint32(q)).runs = 0
	}
}

// mostRuns is far more than three runs and those that follow the refusals of other handlers.
const mostRuns = 30

// handles notes that a call's handler runs. It may run again when its values were old, but not without end; never when there was an
// answer.
func (l *asks) handles(who *actor, q uint32) *ask {
	x := l.ask(q)
	x.handled++
	if x.runs++; x.runs > mostRuns || x.answered {
		l.w.problem("%s handles call %d for the %d. time", who.name, q, x.runs)
	}
	x.fails, x.mood = false, ""
	return x
}

// sets notes and returns the value that a handler sets before its answer.
func (x *ask) sets(id do.ID, q uint32) string {
	x.set, x.mood = id, fmt.Sprint("a", q)
	return x.mood
}

// tellsMood notes the recipients of an Update with what a handler has set.
func (l *asks) tellsMood(m wire.Message, to []*participant) {
	b, ok := m.Body.(*wire.Update)
	if !ok {
		return
	}
	v, ok := b.Fields.Get(l.w.game.Schema().Class("Avatar").FieldByName("Mood").Number)
	if !ok {
		return
	}
	for i := range l.list {
		if x := &l.list[i]; x.set == b.DO && x.mood != "" && string(v) == string(fields.AppendString(nil, x.mood)) {
			x.told = append(x.told, to...)
		}
	}
}

// loads reports whether an interest that may cover a place is still being opened for a client.
func (a *player) loads(l do.Location) bool {
	return slices.ContainsFunc(a.handles, func(h *clientcore.Handle) bool {
		if done, _ := h.Done(); done || h.Closed() {
			return false
		}
		parent, zones := h.Where()
		_, follows := a.follows[h]
		return follows || parent == l.Parent && slices.Contains(zones, l.Zone)
	})
}

// refuses is how a handler fails.
func (x *ask) refuses() error {
	x.fails = true
	return errNo
}

// answered judges an answer.
func (a *actor) answered(q, r uint32) {
	x := a.w.asks.ask(q)
	x.answered = true
	switch {
	case r != q+1:
		a.w.problem("%s asked %d and was answered %d", a.name, q, r)
	case x.handled == 0:
		a.w.problem("%s was answered %d, which nobody has handled", a.name, q)
	case x.fails:
		a.w.problem("%s was answered %d, whose handler failed", a.name, q)
	case x.mood != "":
		a.sawReceipt(q, x)
	}
}

// unseen reports whether an object may be out of view though its owner was not told so: it is a session object (rules 103, 120).
func (a *actor) unseen(v *repository.ObjectView) bool {
	return v.Owned && a.player != nil && a.w.tied[tie{do.Session(a.player.conn.session), v.ID}]
}

// sawReceipt checks that a caller that sees the object saw the effects of the call before its answer.
func (a *actor) sawReceipt(q uint32, x *ask) {
	v, ok := a.state().ViewOf(x.set)
	if !ok || !v.Visible || v.Pending || v.AI || a.unseen(&v) {
		return
	}
	f := a.w.game.Schema().Class("Avatar").FieldByName("Mood")
	is := ""
	for _, p := range v.Fields {
		if p.Number == f.Number {
			is = string(p.Value)
		}
	}
	at := slot{x.set, int(f.Number)}
	list := a.w.tellings.list[at]
	told := slices.Index(list, string(fields.AppendString(nil, x.mood)))
	if is == "" || a.sight.wrote[at][is] || told >= 0 && slices.Contains(list[told:], is) {
		return
	}
	if c := a.player; c != nil && !slices.Contains(x.told, c.conn.agent.participant) && (c.loads(v.Location) || c.conn.moved && c.conn.agent.astray(a.w.now)) {
		return // it moved to where its agent did not listen yet: what was set there comes with the opening, or it leaves behind all openings
	}
	a.w.problem("%s is answered %d, and sees the mood of %s as %s, not as %q or what came after it",
		a.name, q, a.w.nameOf(x.set), text(f, []byte(is)), x.mood)
}

// The tool asks States about objects. Each question must get one answer, and no answer may name a
// location that the object has left long ago.

// askAround asks about a random object, which may be active, dormant or deleted.
func (w *tool) askAround() {
	id := w.someone()
	if w.chance(20) {
		id = pick(w, append(slices.Clone(w.posts), id))
	}
	class := w.schema.Class("Avatar")
	w.count.Queries++
	w.asTool(do.ObjectChannel(id), pick(w, []wire.Body{
		&wire.GetLocation{DO: id}, &wire.GetAI{DO: id}, &wire.GetOwner{DO: id}, &wire.GetClass{DO: id}, &wire.GetActivated{DO: id},
		&wire.GetChildren{DO: id}, &wire.GetChildCount{DO: id}, &wire.GetActiveZones{DO: id}, &wire.GetZonesCount{Parent: id, Zones: w.someZones()},
		&wire.GetField{DO: id, Field: class.FieldByName(pick(w, []string{"Name", "Nick", "Mood"})).Number},
	}))
}

// toldTool checks where an answer to the tool says that an object is.
func (w *tool) toldTool(from *participant, m wire.Message) {
	b, ok := m.Body.(*wire.GetLocationResp)
	if !ok || len(m.To) != 1 || m.To[0] != toolChannel {
		return
	}
	if at := w.told.latelyAt(b.DO); len(at) > 0 && !slices.Contains(at, b.Location) {
		w.problem("%s says that %s is at %v, where it was not lately", from.name, w.nameOf(b.DO), b.Location)
	}
}

// answersTo returns the answers of the States to a question about an object.
func (w *world) answersTo(id do.ID, question wire.Body) (answers []wire.Body) {
	asker := do.ControlOf(do.RoleClientAgent, do.WellKnown(9999))
	for _, s := range w.states {
		if !slices.Contains(w.shards[s.place], id.Partition()) {
			continue
		}
		var out wire.Outbox
		_ = s.state.Step(wire.Message{To: []do.Channel{do.ObjectChannel(id)}, From: asker, Body: question}, &out)
		for _, m := range out.Messages {
			answers = append(answers, m.Body)
		}
	}
	return answers
}

// judgeAnswers compares the answers about an object with the scan.
func (t truth) judgeAnswers(id do.ID, children []do.ID) {
	const context = 78
	o := t.objects[id]
	var active []do.Zone
	for _, child := range children {
		active = append(active, t.objects[child].Location.Zone)
	}
	slices.Sort(active)
	some := []do.Zone{0, 1, 1, 40}
	within := uint32(0)
	for _, z := range active {
		if slices.Contains(some, z) {
			within++
		}
	}
	for _, x := range []struct{ question, answer wire.Body }{
		{&wire.GetLocation{Context: context, DO: id}, &wire.GetLocationResp{Context: context, DO: id, Version: o.Version, Location: o.Location}},
		{&wire.GetAI{Context: context, DO: id}, &wire.GetAIResp{Context: context, DO: id, AI: o.AI}},
		{&wire.GetOwner{Context: context, DO: id}, &wire.GetOwnerResp{Context: context, DO: id, Owner: o.Owner}},
		{&wire.GetClass{Context: context, DO: id}, &wire.GetClassResp{Context: context, DO: id, Class: o.Class.Number()}},
		{&wire.GetActivated{Context: context, DO: id}, &wire.Activated{Context: context, DO: id, Active: true}},
		{&wire.GetChildCount{Context: context, DO: id}, &wire.GetChildCountResp{Context: context, DO: id, Count: uint32(len(children))}},
		{&wire.GetZonesCount{Context: context, Parent: id, Zones: some}, &wire.GetZonesCountResp{Context: context, Parent: id, Count: within}},
		{&wire.GetActiveZones{Context: context, DO: id}, &wire.GetActiveZonesResp{Context: context, DO: id, Zones: slices.Compact(active)}},
	} {
		got := t.w.answersTo(id, x.question)
		if len(got) != 1 || !reflect.DeepEqual(got[0], x.answer) {
			t.w.problem("asked %v, %s answers %v; it is %v", x.question, t.w.nameOf(id), got, x.answer)
		}
	}
}
