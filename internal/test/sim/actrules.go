package sim

import (
	"context"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/wire"
)

// This file has further actions of AIs: children that are created before their parents, declarations, grants, and deletions of
// whole zones.

// makePlace creates a place, sometimes after the objects in it (rule 24).
func (a *process) makePlace(at aicore.Place) {
	p := made[placeHere](a)
	p.Name = "place"
	if !a.w.chance(30) {
		if a.create(p, at, "place") {
			a.w.places[p.ID()] = true
			if a.w.chance(70) && !at.NoAI {
				a.lay(p)
			}
		}
		return
	}
	at.ID = a.w.newID(0, "place")
	a.w.places[at.ID] = true
	a.w.ids = append(a.w.ids, at.ID)
	for range 1 + a.w.rand.IntN(3) {
		v := made[avatarAI](a)
		v.Name, v.Gold = "early", 1
		a.create(v, aicore.Place{At: do.Location{Parent: at.ID, Zone: do.Zone(a.w.rand.IntN(zones))}, NoAI: a.w.chance(30)}, "avatar")
		a.w.count.ChildrenFirst++
	}
	a.soon(a.w.within(60*ms), func() { a.create(p, at, "place") })
}

// aSession picks the session of a client, which may end before it gets the message.
func (w *world) aSession() (*player, do.Channel) {
	c := pick(w, w.clients)
	if c.client == nil || !c.client.Ready() {
		return nil, do.Channel{}
	}
	return c, do.Session(c.conn.session)
}

// sessionWith picks the session of a client for which has returns true, and sometimes another one.
func (w *world) sessionWith(has func(*player) bool) (*player, do.Channel) {
	var list []*player
	for _, c := range w.clients {
		if c.client != nil && c.client.Ready() && has(c) {
			list = append(list, c)
		}
	}
	if len(list) == 0 || w.chance(40) {
		return w.aSession()
	}
	c := pick(w, list)
	return c, do.Session(c.conn.session)
}

// tellSession sends a request about an object to a session.
func (a *process) tellSession(what string, session do.Channel, body wire.Body, done func()) {
	a.task(func(ctx context.Context) error {
		_, err := a.request(ctx, what, session, body)
		return err
	}, func(err error) {
		a.attempt(what, err)
		if err == nil && done != nil {
			done()
		}
	})
}

// declareSomething declares an object to a client, whether that sees it or not, or undoes that (rule 89).
func (a *process) declareSomething() {
	_, session := a.w.aSession()
	x := a.oneOfMine()
	if x == nil || session.IsZero() {
		return
	}
	id, class := object(x).ID(), object(x).Class().Number()
	if a.w.chance(40) {
		a.tellSession("undeclare", session, &wire.UndeclareObject{DO: id}, nil)
		return
	}
	a.tellSession("declare", session, &wire.DeclareObject{DO: id, Class: class},
		func() { a.w.count.Declared++ })
}

// ledHandles is how many interests AIs open for each session.
const ledHandles = 3

// leadSomebody opens, alters or closes an interest for a client (rule 96).
func (a *process) leadSomebody() {
	_, session := a.w.aSession()
	if session.IsZero() {
		return
	}
	handle, at, zones := uint16(1+a.w.rand.IntN(ledHandles)), a.w.somewhere(), a.w.someZones()
	if a.w.chance(30) {
		a.tellSession("leave", session, &wire.RemoveSessionInterest{Handle: handle}, nil)
		return
	}
	a.tellSession("lead", session, &wire.SessionInterest{Handle: handle, Parent: at.Parent, Zones: zones}, func() { a.w.count.Led++ })
}

// isLed reports whether an AI opened the interest. Otherwise it was opened automatically.
func isLed(handle uint16) bool { return handle > 1<<15 && handle <= 1<<15+ledHandles }

// grantSomething allows a client to set a field that only owners may set, or undoes that (rule 90). The client is told by the
// game, some time later.
func (a *process) grantSomething() {
	client, session := a.w.sessionWith(func(c *player) bool { return len(c.granted) > 0 })
	if session.IsZero() {
		return
	}
	v, ok := client.seen(avatar).(*avatarCL)
	if !ok {
		return
	}
	id, conn := v.ID(), client.conn
	if list := sortedIDs(client.granted); len(list) > 0 && a.w.chance(50) {
		id = pick(a.w, list)
	}
	var granted []fields.Number
	if !client.granted[id] || a.w.chance(40) {
		granted = append(granted, v.Class().FieldByName("Secret").Number)
	}
	a.tellSession("grant", session, &wire.SetFieldsSendable{DO: id, Fields: granted}, func() {
		a.w.after(a.w.delay(), func() {
			if client.conn != conn || len(granted) == 0 && a.w.chance(60) {
				return // the client keeps trying to set it
			}
			delete(client.granted, id)
			if x, ok := client.client.Find(id).(*avatarCL); ok && len(granted) > 0 {
				client.run(func() { client.attempt("allow", client.client.Allow(&x.Object, "Secret")) })
				client.granted[id] = true
				a.w.count.Granted++
			}
		})
	})
}

// clearSomething deletes all objects below another one, or those in some of its zones.
func (a *process) clearSomething() {
	x := a.oneOfMine()
	if x == nil {
		return
	}
	id, zones := object(x).ID(), a.w.someZones()
	var body wire.Body = &wire.DeleteChildren{Parent: id}
	if len(zones) > 1 {
		body = &wire.DeleteZones{Parent: id, Zones: zones}
	}
	a.try("clear", func(ctx context.Context) error {
		_, err := a.request(ctx, "clear", do.ObjectChannel(id), body)
		return err
	})
}

// moveInCircles tries to close a cycle, which must be refused (rule 29): it moves an object below one of its own children, or
// two objects below each other at the same time.
func (a *process) moveInCircles() {
	all := a.mine()
	if len(all) < 2 {
		return
	}
	w := a.w
	x, y := object(pick(w, all)), object(pick(w, all))
	for range 10 {
		if child := object(pick(w, all)); child.Location().Parent == x.ID() {
			y = child
		}
	}
	if x == y {
		return
	}
	if x.ID().Partition() != y.ID().Partition() {
		w.count.CyclesTried++
	}
	a.attempt("move below a child", x.Move(do.Location{Parent: y.ID(), Zone: do.Zone(w.rand.IntN(zones))}))
	if y.Location().Parent != x.ID() {
		a.attempt("move below the parent", y.Move(do.Location{Parent: x.ID(), Zone: do.Zone(w.rand.IntN(zones))}))
	}
}
