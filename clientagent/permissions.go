package clientagent

import (
	"errors"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/evolve"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/rules/offgrid"
	"github.com/otpd/otpd/wire"
)

// verdict is the result of a check. It is zero if all is well. With a reason, the session ends. With only a code, the
// frame is refused, but the client is not to blame.
type verdict struct {
	reason wire.Reason
	code   wire.Code
	text   string
	hint   string // what would allow the frame; for dev mode
}

func (v verdict) ok() bool { return v.reason == 0 && v.code == 0 }

// fault returns a verdict that ends the session.
func fault(reason wire.Reason, format string, args ...any) verdict {
	return verdict{reason: reason, text: fmt.Sprintf(format, args...)}
}

// excuse returns a verdict that refuses a frame without punishing the client.
func excuse(code wire.Code, text string) verdict { return verdict{code: code, text: text} }

// target is the object of a client's frame.
type target struct {
	id        do.ID
	alias     uint32
	class     *do.Class
	k         *knownObject // nil for an UberDOG
	uberdog   bool
	anonymous bool
}

// channel returns the channel of the target.
func (t *target) channel() do.Channel {
	if t.uberdog {
		return do.UberDOG(t.id)
	}
	return do.ObjectChannel(t.id)
}

// permissions checks what clients send before it enters the cluster.
type permissions struct {
	*env
	schema  *schemas
	zones   *zones
	objects *objects
}

// resolve returns the object that a client refers to. It must be an UberDOG, or an object that the client sees, owns or
// was told about (rule 89). If the client knew the object until a moment ago, it is excused (rule 105). Otherwise it
// never knew it (reason 117).
func (pm *permissions) resolve(t *session, ref wire.Ref) (target, verdict) {
	if id, ok := ref.UberDOG(); ok {
		if b, ok := pm.schema.uberdogs[id]; ok {
			return target{id: id, class: b.class, uberdog: true, anonymous: b.anonymous}, verdict{}
		}
		return target{}, fault(wire.ReasonNoObject, "no UberDOG %s", id)
	}
	alias, _ := ref.Alias()
	if len(t.renamed) > 0 {
		renamed, ok := t.renamed[0][alias]
		if !ok {
			return target{}, excuse(wire.CodeDenied, "the object left")
		}
		alias = renamed
	}
	if k := t.known.get(alias); k != nil {
		if k.o.class == nil {
			k.o.class = pm.schema.class(k.o.number)
		}
		return target{id: k.o.id, alias: alias, class: k.o.class, k: k}, verdict{}
	}
	if p, ok := t.former(alias); ok && p.until > pm.now {
		if p.deleted {
			return target{id: p.id, alias: alias}, excuse(wire.CodeGone, "the object is gone")
		}
		return target{id: p.id, alias: alias}, excuse(wire.CodeDenied, "the object left")
	}
	if t.excusedUntil > pm.now { // the agent before may have known it
		return target{}, excuse(wire.CodeDenied, "the object left")
	}
	return target{}, fault(wire.ReasonNoObject, "no object %d", ref)
}

// allowed does the checks of rule 88 that come before the fields: the state of the session, and that the agent knows
// the class.
func (pm *permissions) allowed(t *session, to *target) verdict {
	if t.state < wire.StateEstablished && !to.anonymous {
		if t.lowered > pm.now {
			return excuse(wire.CodeDenied, "the session's state was lowered")
		}
		return fault(wire.ReasonDenied, "%s before login", to.id)
	}
	if to.class == nil {
		return excuse(wire.CodeNoClass, "the agent does not know the class yet")
	}
	return verdict{}
}

// checkSet checks the fields of a set in order (rule 88).
func (pm *permissions) checkSet(t *session, to *target, set fields.Map) verdict {
	it := set.Iter()
	for it.Next() {
		if v := pm.checkField(t, to, it.Number(), it.Value(), false); !v.ok() {
			return v
		}
	}
	if err := it.Err(); err != nil {
		return fault(wire.ReasonTruncated, "%v", err)
	}
	return verdict{}
}

// checkField checks one field and its value. call says whether the field is used by a call.
func (pm *permissions) checkField(t *session, to *target, n fields.Number, value []byte, call bool) verdict {
	f := to.class.Field(n)
	switch {
	case f != nil && (f.Settable() || !evolve.Retired(f)):
	case f != nil:
		return excuse(wire.CodeNoField, fmt.Sprintf("field %s was removed", f))
	case removed(to.class, n):
		return excuse(wire.CodeNoField, fmt.Sprintf("field %s of %s was removed", n, to.class))
	default:
		return fault(wire.ReasonForbiddenField, "%s has no field %s", to.class, n)
	}
	if call != (f.Kind == do.FieldCall) {
		return fault(wire.ReasonForbiddenField, "%s is a %s", f, f.Kind)
	}
	if !pm.maySet(t, to, f) {
		if t.excused(to.id) {
			return excuse(wire.CodeDenied, "it may no longer be set")
		}
		return fault(wire.ReasonForbiddenField, "%s may not be set", f)
	}
	if err := f.Check(value); err != nil {
		return fault(valueReason(err), "%s: %v", f, err)
	}
	if f.Keywords.Has(fields.Input) {
		return verdict{} // the AI paces inputs; after a stall many values arrive at once, and the newest must not be refused
	}
	if f.Rate > 0 && !pm.takeRate(t, to, f) {
		return excuse(wire.CodeRate, fmt.Sprintf("%s: more than %g a second", f, f.Rate))
	}
	if f.Has(fields.Chat) {
		return pm.checkMute(t)
	}
	return verdict{}
}

// removed reports whether the class once had a field with that number. Then the client has an older version of the
// game.
func removed(class *do.Class, n fields.Number) bool {
	l, i := n.Level(), n.Index()
	if l >= len(class.Ancestors()) {
		return false
	}

	own := evolve.Own(class.Ancestors()[l])
	return i < len(own) && own[i].Gone
}

// maySet reports whether the client may set f because of its keywords or a grant (rules 88, 90). Only AIs may call the
// owner of an object.
func (pm *permissions) maySet(t *session, to *target, f *do.Field) bool {
	if f.OwnerAnswers() {
		return false
	}
	return f.Keywords.SettableBy(to.k.relation()) || slices.Contains(t.grants[to.id], f.Number)
}

// takeRate counts a set or call against the rate= of the field. The client may use a second's worth at once.
func (pm *permissions) takeRate(t *session, to *target, f *do.Field) bool {
	burst := max(f.Rate, 1)
	if to.k == nil {
		key := rateKey{to.id, f.Number}
		b := t.rates[key]
		if b == nil {
			if t.rates == nil {
				t.rates = map[rateKey]*bucket{}
			}
			b = &bucket{tokens: burst, at: pm.now}
			t.rates[key] = b
		}
		return b.take(1, f.Rate, burst, pm.now)
	}
	in := to.k.field(f.Number)
	if !in.rated {
		in.rated, in.rate = true, bucket{tokens: burst, at: pm.now}
		if left, ok := t.spent[rateKey{to.id, f.Number}]; ok {
			in.rate = left.bucket
		}
	}
	return in.rate.take(1, f.Rate, burst, pm.now)
}

// spent is the rest of a field's rate for an object that left the view. The client could otherwise get a new one by
// opening its interest again.
type spent struct {
	bucket
	full int64 // when the bucket is full again
}

// keepRates saves the rates of an object that the client is about to forget.
func (k *knownObject) keepRates() {
	for i := range k.in {
		in := &k.in[i]
		f := k.o.class.Field(in.number)
		if !in.rated || f == nil {
			continue
		}
		full := in.rate.at + int64((max(f.Rate, 1)-in.rate.tokens)/f.Rate*1e9)
		if full <= k.t.env.now {
			continue
		}
		if k.t.spent == nil {
			k.t.spent = map[rateKey]spent{}
		}
		k.t.spent[rateKey{k.o.id, in.number}] = spent{in.rate, full}
	}
}

// valueReason returns the eject reason for a value that its type refuses.
func valueReason(err error) wire.Reason {
	switch {
	case wire.ValueCode(err) == wire.CodeConstraint:
		return wire.ReasonConstraint
	case errors.Is(err, fields.ErrTrailing):
		return wire.ReasonOversized
	}
	return wire.ReasonTruncated
}

// checkLatest checks a latest value (rule 88).
func (pm *permissions) checkLatest(t *session, to *target, f *wire.ClientSetLatest) verdict {
	if v := pm.allowed(t, to); !v.ok() {
		return v
	}
	if c := to.class.Field(f.Field); c != nil && !c.Keywords.Has(fields.Latest) {
		return fault(wire.ReasonForbiddenField, "%s is not a latest field", c)
	}
	return pm.checkField(t, to, f.Field, f.Value, false)
}

// rateKey is a field of an UberDOG, or of an object that the client does not know any more.
type rateKey struct {
	id     do.ID
	number fields.Number
}

// checkMove checks a move (rule 94) and the fields that are set with it (rule 88).
func (pm *permissions) checkMove(t *session, to *target, f *wire.ClientMove) verdict {
	if v := pm.allowed(t, to); !v.ok() {
		return v
	}
	switch {
	case pm.cfg.NoRelocate:
		return deny("clients may not move objects", hintNoRelocate)
	case to.k == nil || !to.k.owned:
		return deny(to.id.String()+" is not owned", hintNotOwned)
	case f.Location.IsZero() || f.Location.Parent == to.id:
		return excuse(wire.CodeDenied, fmt.Sprintf("%s cannot move to %s", to.id, f.Location))
	}

	for _, parent := range []do.ID{to.k.destination().Parent, f.Location.Parent} {
		if r := pm.zones.byParent[parent]; pm.schema.zoned && r != nil && r.failed {
			return excuse(wire.CodeTimeout, "the shard of the parent did not answer")
		}
	}
	if v := pm.mayEnter(t, to, f.Location); !v.ok() {
		return v
	}
	if v, _ := pm.checkTraits(t, to, f.Location); !v.ok() {
		return v
	}
	if v := pm.checkSet(t, to, f.Fields); !v.ok() {
		return v
	}
	return pm.checkRoute(to, f.Location, f.Fields)
}

// checkRoute checks that a move is possible. A zone with edges is entered and left only through them. On a grid, the
// move must contain a position, and this must be in the destination's cell (rules 164, 169). A refusal contains what
// holds instead and is no punishment, because an AI may have moved the object a moment ago.
func (pm *permissions) checkRoute(to *target, l do.Location, set fields.Map) verdict {
	if !pm.schema.zoned {
		return verdict{}
	}
	from := to.k.destination()
	here, there := pm.zones.byParent[from.Parent], pm.zones.byParent[l.Parent]
	if from != l && !passes(here, from, there, l) {
		return excuse(wire.CodePlace, "no edge leads from "+from.String()+" to "+l.String())
	}
	if there == nil || !there.grid.Contains(l.Zone) || !to.class.Marks().Has(fields.Position) {
		return verdict{}
	}
	x, y, ok := fieldset.PositionIn(to.class, set)
	switch {
	case !ok:
		return excuse(wire.CodePlace, "a move on a grid must include the position")
	case !there.grid.Fits(l.Zone, x, y):
		return excuse(wire.CodePlace, "the position is not in "+l.String())
	}
	to.k.o.x, to.k.o.y = x, y
	return verdict{}
}

// passes reports whether there is a way between two locations.
func passes(here *zoneRules, from do.Location, there *zoneRules, to do.Location) bool {
	if sameGrid(here, from, there, to) {
		return true
	}
	closed := here != nil && here.closed(from.Zone) || there != nil && there.closed(to.Zone)
	return !closed || here != nil && here.leads(from.Zone, to) || there != nil && there.leads(to.Zone, from)
}

// sameGrid reports whether two locations are cells of one grid.
func sameGrid(here *zoneRules, from do.Location, there *zoneRules, to do.Location) bool {
	return here == there && here != nil && here.grid.Contains(from.Zone) && here.grid.Contains(to.Zone)
}

// checkPosition checks that a set without a move keeps the object in its cell.
func (pm *permissions) checkPosition(to *target, set fields.Map) verdict {
	if !pm.hasPosition(to) {
		return verdict{}
	}
	if x, y, ok := fieldset.PositionIn(to.class, set); ok {
		return pm.checkCell(to.k, x, y)
	}
	return verdict{}
}

// checkPositionOf is checkPosition for a single field.
func (pm *permissions) checkPositionOf(to *target, n fields.Number, value []byte) verdict {
	if !pm.hasPosition(to) {
		return verdict{}
	}
	if x, y, ok := fieldset.PositionOf(to.class.Field(n), value); ok {
		return pm.checkCell(to.k, x, y)
	}
	return verdict{}
}

// hasPosition reports whether the target's positions have to be checked.
func (pm *permissions) hasPosition(to *target) bool {
	return pm.schema.zoned && to.k != nil && to.k.owned && to.class.Marks().Has(fields.Position)
}

// checkCell checks that a position is in the object's cell, or on the way back from outside of the grid, where the game may have put it.
// Locations that are not on a grid have no cell.
func (pm *permissions) checkCell(k *knownObject, x, y float64) verdict {
	l, o := k.destination(), k.o
	if r := pm.zones.byParent[l.Parent]; r != nil && r.grid.Contains(l.Zone) && !r.grid.Fits(l.Zone, x, y) {
		if _, inside := r.grid.ZoneAt(x, y); inside || !offgrid.Returns(r.grid, l.Zone, o.x, o.y, x, y) {
			return excuse(wire.CodePlace, "the position is not in "+l.String())
		}
	}
	o.x, o.y = x, y
	return verdict{}
}

// notePosition keeps the position among some values of an object that a client owns.
func (o *object) notePosition(values fields.Map) {
	if o.owner == nil || o.class == nil || !o.class.Marks().Has(fields.Position) {
		return
	}
	if x, y, ok := fieldset.PositionIn(o.class, values); ok {
		o.x, o.y = x, y
	}
}
