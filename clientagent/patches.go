package clientagent

import (
	"bytes"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/wire"
)

// A client that reads patches keeps the last value of each large map and list that came on its stream: the base. For each object the
// agent keeps one base of each such field, and which sessions have it. These get the next value as a patch, and all others whole. So
// nothing depends on what a client has written itself, or has missed while it was paused.

// patchBases are the bases of an object.
type patchBases []patchBase

type patchBase struct {
	field fields.Number
	value []byte // nil: no session has a base
}

// baseSet is a set of indexes in patchBases. Further fields of an object travel whole.
type baseSet uint32

const maxBases = 32

// index returns the index of a field, or -1.
func (b patchBases) index(n fields.Number) int {
	return slices.IndexFunc(b, func(x patchBase) bool { return x.field == n })
}

// indexFor is index for a new value of a field. It adds the field if the value can be a base.
func (b *patchBases) indexFor(f *do.Field, value []byte) int {
	i := b.index(f.Number)
	if i < 0 && len(value) >= fields.MinPatchBase && len(*b) < maxBases && f.Patchable() {
		i, *b = len(*b), append(*b, patchBase{field: f.Number})
	}
	return i
}

// of returns the fields of a set that have an index.
func (b patchBases) of(set fields.Map) (s baseSet) {
	for it := set.Iter(); len(b) > 0 && it.Next(); {
		if i := b.index(it.Number()); i >= 0 {
			s |= 1 << i
		}
	}
	return s
}

func (t *session) readsPatches() bool { return t.reads&wire.ReadsPatches != 0 }

// sentEntry notes that the client was sent an entry for the relation as. If it has another value than the base, it is older or newer
// than the last update, and the client gets the next value whole.
func (k *knownObject) sentEntry(e *wire.Entry, as fields.Relation) {
	o := k.o
	if o.class == nil || !o.class.Patchable() || !k.t.readsPatches() {
		return
	}
	for i, b := range o.bases {
		if f := o.class.Field(b.field); f == nil || f.Keywords.ShownTo(as) {
			k.bases &^= 1 << i // the client may have dropped the object since
		}
	}
	for it := k.shown(e).Iter(); it.Next(); {
		f, value := o.class.Field(it.Number()), it.Value()
		if f == nil || !f.Keywords.ToldTo(fields.Views|fields.Owns) {
			continue
		}
		i := o.bases.indexFor(f, value)
		if i < 0 {
			continue
		}
		if b := &o.bases[i]; b.value == nil && len(value) >= fields.MinPatchBase {
			b.value = bytes.Clone(value)
		}
		if k.bases &^= 1 << i; bytes.Equal(o.bases[i].value, value) {
			k.bases |= 1 << i
		}
	}
}

// patchedUpdate is an update of fields that have a base, or get one.
type patchedUpdate struct {
	set     fields.Map // with patches
	changed baseSet    // fields that it sets
	large   baseSet    // those of them whose value is the next base
	patched baseSet    // those that are patches in set
}

// patch returns the patches of an update. changed is 0 if it concerns no base.
func (o *object) patch(set fields.Map) (p patchedUpdate) {
	if !o.class.Patchable() {
		return p
	}
	for f, value := range fieldset.Entries(o.class, set) {
		if f != nil {
			if i := o.bases.indexFor(f, value); i >= 0 {
				if p.changed |= 1 << i; len(value) >= fields.MinPatchBase {
					p.large |= 1 << i
				}
			}
		}
	}
	if p.changed == 0 {
		return p
	}
	p.set = fieldset.Diff(o.class, set, func(f *do.Field) []byte {
		if i := o.bases.index(f.Number); i >= 0 {
			return o.bases[i].value
		}
		return nil
	})
	for it := p.set.Iter(); it.Next(); {
		if i := o.bases.index(it.Number()); i >= 0 && p.changed&(1<<i) != 0 && o.class.Field(it.Number()).Type.IsPatch(it.Value()) {
			p.patched |= 1 << i
		}
	}
	return p
}

// patchedCut is the part of an update for one relation, with whole values and with patches.
type patchedCut struct {
	relation       fields.Relation
	whole, patched cut
	has            baseSet
}

// deliverPatched is deliver for an update that concerns bases.
func (fo *fanout) deliverPatched(o *object, u *wire.Update, p patchedUpdate, writer *session) {
	var cuts []*patchedCut
	cutFor := func(r fields.Relation) *patchedCut {
		if i := slices.IndexFunc(cuts, func(c *patchedCut) bool { return c.relation == r }); i >= 0 {
			return cuts[i]
		}
		c, patched := &patchedCut{relation: r}, *u
		c.whole.encode(o, u, r)
		if c.has, patched.Fields = o.bases.of(c.whole.fields.Map()), p.set; c.has&p.patched != 0 {
			c.patched.encode(o, &patched, r)
		}
		cuts = append(cuts, c)
		return c
	}
	var held baseSet
	for _, k := range o.holders() {
		c, had := cutFor(k.relation()), k.bases
		if k.bases &^= p.changed; k.t == writer || c.whole.n == 0 || k.deferred() {
			continue
		}
		if k.t.readsPatches() && !k.t.conn.paused {
			k.bases |= c.has & p.large
			held |= k.bases
		}
		send := &c.whole
		if needed := c.has & p.patched; needed != 0 && had&needed == needed {
			send = &c.patched
		}
		fo.deliverTo(k.t, send.frames, send.n, send)
	}
	for f, value := range fieldset.Entries(o.class, u.Fields) {
		if f == nil {
			continue
		}
		switch i := o.bases.index(f.Number); {
		case i < 0:
		case held&(1<<i) != 0:
			o.bases[i].value = append(o.bases[i].value[:0], value...)
		default:
			o.bases[i].value = nil
		}
	}
}
