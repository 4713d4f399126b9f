package stateserver

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// An object of a share can be deleted although it is blocked: with its AI or a parent. A promise holds all the same, also for the State's
// successor. Of the steps for that object, only what is set in its row is done.

// shareLost is called when that happens. If this State has yet to decide about the bundle it refuses it.
func (js *joints) shareLost(sh *share, o *object, out *wire.Outbox) {
	sh.lose(o)
	if j := sh.joint; j != nil && j.share == sh {
		js.refuse(j, &wire.Failed{Code: wire.CodeGone, DO: o.id}, out)
	}
	if sh.promise == nil {
		return
	}
	img := wire.Image{Entry: wire.Entry{DO: o.id, Class: o.class.number}}
	if w := o.row(); w != nil {
		img.Row = []wire.RowImage{{Class: w.class, Row: w.row}}
	}
	sh.lostImages = append(sh.lostImages, img)
	for _, id := range sh.promise.dos {
		js.note(id)
	}
}

// lose remembers a deleted object. If the bundle creates and deletes the id again, the first object counts.
func (sh *share) lose(o *object) {
	if sh.lost == nil {
		sh.lost = make(map[do.ID]*object)
	}
	if sh.lost[o.id] == nil {
		sh.lost[o.id] = o
	}
}

// takeLost takes over what the State before had lost of a share.
func (js *joints) takeLost(sh *share, images []wire.Image) {
	sh.lostImages = slices.Clip(images) // appending must not write into the message
	for i := range images {
		img := &images[i]
		o := &object{id: img.Entry.DO, class: js.state.class(img.Entry.Class)}
		if o.class == nil || len(img.Row) == 0 {
			continue
		}
		w := js.state.rows.all[o.id]
		if w == nil {
			w = &rowWriter{id: o.id, class: img.Row[0].Class, row: img.Row[0].Row, gone: true}
		}
		o.more().row = w
		sh.lose(o)
	}
}

// withoutLost returns the bundle to check. Steps for lost objects become replies, which are skipped, so that the others keep their numbers.
func withoutLost(b *wire.PrepareBundle) *wire.Bundle {
	if len(b.Lost) == 0 {
		return &b.Bundle
	}
	lost := make(map[do.ID]bool, len(b.Lost))
	for i := range b.Lost {
		lost[b.Lost[i].Entry.DO] = true
	}
	rest := b.Bundle
	rest.Ops = slices.Clone(rest.Ops)
	for i := range rest.Ops {
		if lost[rest.Ops[i].DO] {
			rest.Ops[i].Kind = wire.OpReply
		}
	}
	return &rest
}

// objectOf returns an object of a share, also one that is lost, or nil.
func (js *joints) objectOf(sh *share, id do.ID) *object {
	if o := js.state.objects[id]; o != nil {
		return o
	}
	return sh.lost[id]
}

// writeLost writes what a step sets in the row of an object that is gone.
func (js *joints) writeLost(o *object, op *wire.Op) *rowWriter {
	w := o.row()
	if w == nil || op.Kind != wire.OpSet && op.Kind != wire.OpUnset {
		return w
	}
	return js.state.rows.writeGone(o.id, w.class, o.class.forRow(op))
}
