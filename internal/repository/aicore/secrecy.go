package aicore

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/wire"
)

// A handler may send a secret event and then reveal its object by changing another one. Agents can hear of that change
// first, if it is in another shard. So the event says what has hidden its object, and which rights came too late.

// Secrecy returns what agents need in order to keep the op's event from those to whom later ops reveal its object.
func (p *Op) Secrecy() []wire.Secrecy {
	h := p.hearing
	if h == nil || !h.revealedLater {
		return nil
	}
	return []wire.Secrecy{{DO: p.Object.ID, Lineage: h.covers, Above: h.above, Later: h.later}}
}

// laterReveals is what the ops behind an event may reveal.
type laterReveals struct {
	rights  map[revealed][]wire.Right
	unknown []wire.Right     // those of them that may concern an ancestor which is not here
	changed map[*Object]bool // these get another parent, party or value of their hidden field
}

// noteLaterReveals tells each event what follows it. The ops must still be in the game's order.
func noteLaterReveals(ops []Op) {
	first := slices.IndexFunc(ops, func(p Op) bool { return p.hearing != nil && p.hearing.mayBeSecret() })
	if first < 0 {
		return
	}

	later := laterReveals{rights: map[revealed][]wire.Right{}, changed: map[*Object]bool{}}
	for i := len(ops) - 1; i >= first; i-- {
		if h := ops[i].hearing; h != nil && h.mayBeSecret() {
			h.precede(&later)
		}
		later.add(&ops[i])
	}
}

func (l *laterReveals) add(p *Op) {
	o := p.Object
	switch p.Kind {
	case OpMove:
		l.changed[o] = l.changed[o] || p.Reparents()
	case OpCreate:
		for f, value := range fieldset.Entries(o.Class, p.Fields) {
			l.addValue(o, f, nil, value)
		}
	case OpSet, OpUnset:
		for _, x := range p.Old {
			l.addValue(o, x.Field, x.Value, p.newValue(x.Field))
		}
	}
}

func (l *laterReveals) addValue(o *Object, f *do.Field, old, now []byte) {
	if f.Keywords.Any(fields.Hidden | fields.PartyID) {
		l.changed[o] = true
	}

	grant := func(what revealed, right wire.Right) {
		l.rights[what] = append(l.rights[what], right)
		if o.s.Objects[what.listed] == nil {
			l.unknown = append(l.unknown, right)
		}
	}
	switch {
	case f.Has(fields.SeeHidden) || f.Has(fields.SeeWatched):
		for id := range namedOnlyBy(now, old) {
			grant(revealed{listed: id}, wire.Right{Owns: o.ID, Field: f.Number, Listed: id})
		}
	case f.Keywords.Has(fields.PartyID) && partyIn(now) != 0 && partyIn(now) != partyIn(old):
		grant(revealed{party: partyIn(now)}, wire.Right{Owns: o.ID})
	}
}

// lacksAncestor reports whether the lineage ends below an object that is not here. That one may hide.
func (h *hearing) lacksAncestor() bool { return !h.above.IsZero() && !h.above.IsWellKnown() }

func (h *hearing) mayBeSecret() bool { return h.secret || h.lacksAncestor() }

// precede notes which of the later reveals concern the event. Changes of its own object cannot overtake it.
func (h *hearing) precede(l *laterReveals) {
	var rights []wire.Right
	for _, x := range h.covers {
		rights = append(rights, l.rights[revealed{listed: x.DO}]...)
		rights = append(rights, l.rights[revealed{party: x.Party}]...)
	}
	if h.lacksAncestor() {
		rights = append(rights, l.unknown...)
	}

	// A listener had its rights when the event was sent, although they were saved later.
	h.later = slices.DeleteFunc(rights, func(r wire.Right) bool {
		return slices.ContainsFunc(h.listeners, func(x wire.Listener) bool { return x.Owns == r.Owns })
	})
	ancestorChanges := slices.ContainsFunc(h.lineage[1:], func(o *Object) bool { return l.changed[o] })
	h.revealedLater = len(h.later) > 0 || ancestorChanges
}
