package aicore

import (
	"bytes"
	"fmt"
	"maps"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// Limits enforces the limits of an AI's own tags on what clients send, where they are tighter than the cluster's. Agents and States check only
// those, which are the loosest of all releases that have joined. The zero value refuses nothing.
type Limits struct {
	// Log is told of refusals, at most once a minute for each field.
	Log func(f *do.Field, count int, err error)

	tighter map[limitKey]*tighterField // nil if the limits are equal
	buckets map[bucketKey]int64        // when each is full again; a missing one is full
	sweepAt int                        // the number of buckets at which the full ones are dropped
}

type limitKey struct {
	class string
	field fields.Number
}

// tighterField is a field that the game declares tighter than the cluster.
type tighterField struct {
	field *do.Field    // with the game's limits, in the shape of the cluster's values
	input *fields.Type // of one input, in the shape of the game's
	value bool         // the type is tighter, or that of a part
	reply bool
	rate  bool

	refused int   // since the last log entry
	quiet   int64 // until when there is none
}

// bucketKey names what has a rate of its own, as in an agent.
type bucketKey struct {
	session, object do.ID
	field           fields.Number
}

const (
	logLimitEvery = int64(time.Minute)
	minSweep      = 1024
)

// Compare finds the fields that are tighter in the game's schema than in the cluster's. grown is own with the cluster's longer types.
func (l *Limits) Compare(own, grown, cluster *do.Schema) {
	l.tighter = nil
	for _, c := range grown.Classes() {
		theirs := cluster.Class(c.Name())
		if theirs == nil || theirs.Fingerprint() == c.Fingerprint() {
			continue
		}
		for _, f := range c.Fields() {
			g := theirs.Field(f.Number)
			if g == nil {
				continue
			}
			x := &tighterField{field: f, value: tighterValue(f, g), reply: !f.Reply.Includes(g.Reply), rate: f.Rate > 0 && (g.Rate == 0 || f.Rate < g.Rate)}
			if !x.value && !x.reply && !x.rate {
				continue
			}
			if f.Keywords.Has(fields.Input) {
				x.input = own.Class(c.Name()).Field(f.Number).Type.Members()[1].Type.Elem()
			}
			if l.tighter == nil {
				l.tighter = map[limitKey]*tighterField{}
			}
			l.tighter[limitKey{c.Name(), f.Number}] = x
		}
	}
}

func tighterValue(own, cluster *do.Field) bool {
	for i, part := range own.Parts {
		if i < len(cluster.Parts) && tighterValue(part, cluster.Parts[i]) {
			return true
		}
	}
	return !own.Type.Includes(cluster.Type)
}

// Apply reports whether something from this sender may have to be refused.
func (l *Limits) Apply(from do.Channel) bool { return l.tighter != nil && from.Kind == do.KindSession }

// Admit returns why an object refuses a client's value, event or call, or nil. It counts against the field's rate.
func (o *Object) Admit(n fields.Number, value []byte, from do.Channel) *wire.Error {
	l := &o.s.Limits
	if !l.Apply(from) {
		return nil
	}
	x := l.tighter[limitKey{o.Class.Name(), n}]
	if x == nil || x.input != nil { // inputs are checked one by one, when they are used
		return nil
	}
	if x.value {
		if err := o.checkOwn(x.field, value); err != nil {
			return l.refuse(x, wire.ValueCode(err), err, o.s.Now())
		}
	}
	if x.rate && !l.take(bucketKey{from.ID, o.ID, n}, x.field.Rate, o.s.Now()) {
		return l.refuse(x, wire.CodeRate, fmt.Errorf("more than %g a second", x.field.Rate), o.s.Now())
	}
	return nil
}

// Exceeds reports whether Admit would refuse a value whatever the rate. It counts nothing.
func (o *Object) Exceeds(n fields.Number, value []byte, from do.Channel) bool {
	x := o.s.Limits.tighter[limitKey{o.Class.Name(), n}]
	return x != nil && x.value && o.s.Limits.Apply(from) && o.checkOwn(x.field, value) != nil
}

// admitsInput reports whether an input is within the game's limits.
func (o *Object) admitsInput(arg []byte) bool {
	l := &o.s.Limits
	if l.tighter == nil {
		return true
	}
	f, _ := o.Class.Inputs()
	x := l.tighter[limitKey{o.Class.Name(), f.Number}]
	if x == nil {
		return true
	}
	err := x.input.Check(arg)
	if err != nil {
		_ = l.refuse(x, wire.CodeConstraint, err, o.s.Now())
	}
	return err == nil
}

// admitAnswer returns why the answer of an object's owner to a call is refused, or nil.
func (o *Object) admitAnswer(f *do.Field, result []byte) error {
	l := &o.s.Limits
	if l.tighter == nil || !f.OwnerAnswers() {
		return nil
	}
	// By the declaring class, because an object from Remote has none.
	if x := l.tighter[limitKey{f.Class.Name(), f.Class.FieldByName(f.Name).Number}]; x != nil && x.reply {
		if err := x.field.Reply.Check(result); err != nil {
			return l.refuse(x, wire.ValueCode(err), fmt.Errorf("the answer: %w", err), o.s.Now())
		}
	}
	return nil
}

// checkOwn checks a value against the game's own declaration f.
func (o *Object) checkOwn(f *do.Field, value []byte) (err error) {
	if f.Kind != do.FieldMolecular {
		return checkChange(f.Type, o.Confirmed(f.Number), value)
	}
	if failed := f.Split(value, func(part *do.Field, v []byte) {
		if wrong := o.checkOwn(part, v); wrong != nil && err == nil {
			err = fmt.Errorf("%s: %w", part.Name, wrong)
		}
	}); failed != nil {
		return failed
	}
	return err
}

// Confirmed returns the newest value of a field that the State has told, nil if there is none.
func (o *Object) Confirmed(n fields.Number) []byte {
	if p := o.pending(n); p != nil {
		return p.Confirmed
	}
	if f := o.Class.Field(n); f != nil && f.Stored() {
		return o.Values[f.Slot]
	}
	return nil
}

// checkChange checks only what is new in a value, so that one that was stored under looser limits can still be changed elsewhere. A list or
// map that is too long may stay as long. old is nil if there is none.
func checkChange(t *fields.Type, old, value []byte) error {
	err := t.Check(value)
	if err == nil || old == nil {
		return err
	}
	if bytes.Equal(old, value) {
		return nil
	}
	if t.HasEntries() {
		return checkEntries(t, old, value, err)
	}
	_, old, notStruct := fields.ReadArrayHeader(old)
	_, value, malformed := fields.ReadArrayHeader(value)
	if notStruct != nil || malformed != nil {
		return err
	}
	for _, m := range t.Members() {
		was, _ := fields.Skip(old)
		is, _ := fields.Skip(value)
		if checkChange(m.Type, old[:was], value[:is]) != nil {
			return err
		}
		old, value = old[was:], value[is:]
	}
	return nil
}

// checkEntries is checkChange for a map, list or array, of which refusal is the result of Check.
func checkEntries(t *fields.Type, old, value []byte, refusal error) error {
	header := fields.ReadArrayHeader
	if t.Kind() == fields.KindMap {
		header = fields.ReadMapHeader
	}
	was, _, _ := header(old)
	is, _, _ := header(value)
	if least, most := t.Lengths(); t.Kind() != fields.KindArray && (is > max(was, most) || is < min(was, least)) {
		return refusal
	}
	for c := range t.EntryChanges(old, value) {
		if c.New != nil && (checkChange(t.Elem(), c.Old, c.New) != nil || c.Key != nil && c.Old == nil && t.Key().Check(c.Key) != nil) {
			return refusal
		}
	}
	return nil
}

// take counts one use against a rate, of which a second's worth may be used at once. Memory is bounded by the buckets that are not full.
func (l *Limits) take(k bucketKey, rate float64, now int64) bool {
	period := int64(min(1e9/rate, 1e18))
	full := max(l.buckets[k], now) + period
	if full-now > max(period, int64(time.Second)) {
		return false
	}
	if len(l.buckets) >= l.sweepAt {
		left := map[bucketKey]int64{} // a map does not shrink
		maps.DeleteFunc(l.buckets, func(_ bucketKey, full int64) bool { return full <= now })
		maps.Copy(left, l.buckets)
		l.buckets, l.sweepAt = left, max(minSweep, 2*len(left))
	}
	l.buckets[k] = full
	return true
}

// refuse counts a refusal, and returns what the client is told.
func (l *Limits) refuse(x *tighterField, code wire.Code, err error, now int64) *wire.Error {
	if x.refused++; now >= x.quiet && l.Log != nil {
		l.Log(x.field, x.refused, err)
		x.refused, x.quiet = 0, now+logLimitEvery
	}
	return &wire.Error{Code: code, Text: fmt.Sprintf("%s: %v", x.field, err)}
}
