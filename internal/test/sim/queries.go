package sim

import (
	"reflect"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// This file has the tool's questions to States about objects. Each question must get one answer, and no answer may name a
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
