package sim

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/wire"
)

// Marker is changed by handlers that an AI starts one right after the other, while the tool makes some of them fail. No handler may
// build on one that was refused, or overtake an earlier one that concerns it.
type Marker struct {
	do.Object
	Run   uint64 `do:"required,broadcast,airecv"` // the run of a handler that has changed it last
	Noise uint64 `do:"required,broadcast,airecv"` // set by handlers and by the tool
}

type markerAI struct {
	Marker
	life
}

// relay is a sequence of handlers over new markers.
type relay struct {
	a       *process
	began   int64
	markers []*markerAI
	legs    []*leg
	runs    uint64
	open    int
}

// leg is one handler of a relay.
type leg struct {
	reads, writes int      // markers
	posts         bool     // it also inserts a row
	run           uint64   // its last run
	saw           []uint64 // the runs whose changes that one has read
	err           error
}

// runRelay makes markers in random partitions, and then starts the handlers.
func (a *process) runRelay() {
	r := &relay{a: a, began: a.w.now}
	a.task(func(context.Context) error {
		r.markers = nil
		for range 5 {
			m := made[markerAI](a)
			if err := a.ai.Create(m, aicore.Place{ID: a.w.newID(0, "marker")}); err != nil {
				return err
			}
			r.markers = append(r.markers, m)
		}
		return nil
	}, func(err error) {
		if err == nil {
			a.soon(ms, r.start)
		}
	})
}

func (r *relay) start() {
	w := r.a.w
	r.disturb()
	if w.opts.Silences && w.now > w.silence+500*ms {
		w.silence = w.now + 1300*ms + w.within(500*ms)
	}
	for i := range 6 {
		l := &leg{reads: w.rand.IntN(3), writes: w.rand.IntN(3)}
		if l.posts = i == 0 && w.now < w.silence; l.posts {
			l.reads = l.writes
		}
		r.legs, r.open = append(r.legs, l), r.open+1
		r.a.task(func(context.Context) error { return r.runLeg(l) }, func(err error) {
			l.err = err
			if r.open--; r.open == 0 && len(r.legs) == 6 {
				r.judge()
			}
		})
	}
}

// disturb has the tool set a field that a handler is about to set.
func (r *relay) disturb() {
	w := r.a.w
	id := r.markers[w.rand.IntN(3)].ID()
	noise := fields.Pair{Number: w.schema.Class("Marker").FieldByName("Noise").Number, Value: fields.AppendUint(nil, 1<<20+w.rand.Uint64N(1<<20))}
	w.net.route(w.tool.part, []wire.Message{{
		To: []do.Channel{do.ObjectChannel(id)}, From: toolChannel, Body: &wire.SetFields{DO: id, Fields: fields.MapOf(noise)},
	}})
}

func (r *relay) runLeg(l *leg) error {
	read, _ := r.a.ai.Find(r.markers[l.reads].ID()).(*markerAI)
	written, _ := r.a.ai.Find(r.markers[l.writes].ID()).(*markerAI)
	if read == nil || written == nil {
		return errNo
	}
	if l.run != 0 {
		r.a.w.count.RanAgain++
	}
	r.runs++
	l.run, l.saw = r.runs, []uint64{read.Run, written.Run}
	written.Run, written.Noise = l.run, l.run
	if !l.posts {
		return nil
	}
	letter := do.New[Letter]()
	letter.Box = written.ID()
	_, err := r.a.ai.Insert(letter)
	return err
}

// undisturbed reports whether the AI and all States have lived since the relay began. Otherwise outcomes may be unknown.
func (r *relay) undisturbed() bool {
	a := r.a
	return a.alive() && !a.part.gone && max(a.lostAt, a.rejoined, a.w.statesLost) < r.began && !a.w.lacksState()
}

// judge compares the handlers that were applied with what they saw, and with the order in which they were started.
func (r *relay) judge() {
	w := r.a.w
	if !r.undisturbed() || slices.ContainsFunc(r.legs, func(l *leg) bool { return l.err != nil && !errors.Is(l.err, wire.CodeConflict) }) {
		return
	}
	w.count.Relays++
	if byRun := func(a, b *leg) int { return cmp.Compare(a.run, b.run) }; r.legs[0].posts && w.now-r.began > second && !slices.IsSortedFunc(r.legs, byRun) {
		w.count.GaveWay++ // such a handler takes a later place in the order
		slices.SortFunc(r.legs, byRun)
	}
	var last [3]uint64 // what each marker has if the applied handlers ran one after the other
	for i, l := range r.legs {
		if l.err != nil {
			continue
		}
		for _, seen := range l.saw {
			if seen != 0 && !slices.ContainsFunc(r.legs, func(x *leg) bool { return x.run == seen && x.err == nil }) {
				w.problem("handler %d of %s was applied, and has built on run %d, which was refused", i, r.a.name, seen)
				return
			}
		}
		if want := []uint64{last[l.reads], last[l.writes]}; !slices.Equal(l.saw, want) {
			w.problem("handler %d of %s has seen the runs %v, and in order would have seen %v: one has overtaken another", i, r.a.name, l.saw, want)
			return
		}
		last[l.writes] = l.run
	}
	r.a.soon(ms, r.leaveAndDelete)
	r.a.soon(ms, r.lastBlow)
}

// lastBlow moves one marker below another. Then one handler changes it and deletes the parent.
func (r *relay) lastBlow() {
	a, w := r.a, r.a.w
	room, boss := r.markers[1], r.markers[2]
	a.task(func(context.Context) error { return boss.Move(do.Location{Parent: room.ID(), Zone: 1}) }, func(err error) {
		if err != nil {
			return
		}
		a.task(func(context.Context) error {
			if err := a.ai.Change(&boss.Object); err != nil {
				return err
			}
			boss.Run++
			return room.Delete()
		}, func(err error) {
			if r.undisturbed() && (errors.Is(err, wire.CodeNoObject) || errors.Is(err, wire.CodeGone)) {
				w.problem("%s was changed after the deletion of its parent, although its handler did that first: %v", w.nameOf(boss.ID()), err)
			}
		})
	})
}

// leaveAndDelete moves one marker below another. Then one handler moves it out again, and the next deletes the parent.
func (r *relay) leaveAndDelete() {
	a, w := r.a, r.a.w
	street, dungeon, player := r.markers[0], r.markers[3], r.markers[4]
	move := func(to *markerAI) func(context.Context) error {
		return func(context.Context) error { return player.Move(do.Location{Parent: to.ID(), Zone: 1}) }
	}
	id := player.ID()
	a.task(move(dungeon), func(err error) {
		if err != nil {
			return
		}
		a.soon(100*ms, func() {
			a.task(move(street), func(err error) {
				if r.undisturbed() && (errors.Is(err, wire.CodeNoObject) || errors.Is(err, wire.CodeGone) || err != nil && a.ai.Objects[id] == nil) {
					w.problem("%s was deleted with the parent that it had left: a deletion has overtaken its move", w.nameOf(id))
				}
			})
			a.try("delete", func(context.Context) error { return dungeon.Delete() })
		})
	})
}
