package repository

import (
	"bytes"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/rules/serials"
	"github.com/otpd/otpd/wire"
)

// Pending is a field with open writes. Meanwhile, values that others set only replace the confirmed one. When the last
// write is settled, the field gets the confirmed value: the newest that the State has told, in its order.
type Pending struct {
	Number       fields.Number
	Count        int        // open writes
	Confirmed    []byte     // nil: unset
	ForeignSince bool       // somebody else has set the field since
	At           do.Version // version of confirmed, as far as this side learns it
	LastOwn      uint64     // number of the last own write that was confirmed
}

// SetByOthers makes a value that somebody else has set the confirmed one. v is the object's version.
func (p *Pending) SetByOthers(value []byte, v do.Version) {
	p.Confirmed, p.ForeignSince, p.At = bytes.Clone(value), true, v
}

// After reports whether the confirmed value is newer than version v of the same object. The answer to a commit may come
// late.
func (p *Pending) After(v do.Version) bool { return p.At.Inc == v.Inc && p.At.Compare(v) > 0 }

// PendingFields are the fields of an object with open writes: few, so a slice.
type PendingFields []Pending

// Field returns a field with open writes, or nil.
func (p PendingFields) Field(n fields.Number) *Pending {
	for i := range p {
		if p[i].Number == n {
			return &p[i]
		}
	}
	return nil
}

// Begin counts an open write of a field. old is the value before the first of them.
func (p *PendingFields) Begin(n fields.Number, old []byte) {
	if x := p.Field(n); x != nil {
		x.Count++
		return
	}
	*p = slices.Grow(*p, 1)[:len(*p)+1]
	x := &(*p)[len(*p)-1]
	if old != nil {
		old = append(x.Confirmed[:0], old...) // End has left its memory there
	}
	*x = Pending{Number: n, Count: 1, Confirmed: old}
}

// End takes one open write of a field back. After the last of them it returns the confirmed value, which is valid until
// the next Begin.
func (p *PendingFields) End(n fields.Number) (confirmed []byte, last bool) {
	x := p.Field(n)
	if x == nil {
		return nil, false
	}
	if x.Count--; x.Count > 0 {
		return nil, false
	}
	confirmed = x.Confirmed
	*p = slices.DeleteFunc(*p, func(x Pending) bool { return x.Number == n })
	if cap(confirmed) <= reuseMost {
		(*p)[:len(*p)+1][len(*p)].Confirmed = confirmed
	}
	return confirmed, true
}

// reuseMost is the size of the largest value whose memory is kept for the next write.
const reuseMost = 256

// SetTruth makes the value of an answer the confirmed one of a field with open writes. now is the object's counter of
// latest values: it shows whether a datagram has brought a newer value before the answer. 0: not told.
func (r *Record) SetTruth(pd *Pending, f *do.Field, value []byte, now uint16) {
	if now != 0 && f.Keywords.Has(fields.Latest) && !r.Serials.Accept(f.Number, now) {
		return
	}
	pd.Confirmed = append(pd.Confirmed[:0], value...)
}

// Confirm makes a value that an own write has set the confirmed one, as of version v. number is that of the write, and
// now is as in SetTruth. The answer to a commit may come after newer values of others, or of this side; these stay.
func (r *Record) Confirm(pd *Pending, f *do.Field, value []byte, number uint64, v do.Version, now uint16) {
	if pd.After(v) || number < pd.LastOwn {
		return
	}

	if number == pd.LastOwn { // an earlier step of the bundle has used the serial up
		now = 0
	}
	pd.LastOwn, pd.At = number, v
	r.SetTruth(pd, f, value, now)
}

// OldValue is the value of a field before an op.
type OldValue struct {
	Field *do.Field
	Value []byte // nil: unset
}

// OncePerField leaves out the later of several values of one field, since an op counts once for each field.
func OncePerField(old []OldValue) []OldValue {
	if len(old) < 2 {
		return old
	}
	out := old[:0:0]
	for _, x := range old {
		if !slices.ContainsFunc(out, func(y OldValue) bool { return y.Field == x.Field }) {
			out = append(out, x)
		}
	}
	return out
}

// ValueBefore returns the value that a field had before an op, if it is among the op's old values.
func ValueBefore(old []OldValue, f *do.Field) (value []byte, ok bool) {
	for _, x := range old {
		if x.Field.Number == f.Number {
			return x.Value, true
		}
	}
	return nil, false
}

// Equal compares encoded values. An unset value, nil, equals only itself.
func Equal(a, b []byte) bool { return (a == nil) == (b == nil) && bytes.Equal(a, b) }

// LatestSerials are the serials of the latest values that were received.
type LatestSerials struct {
	base  uint16 // of the last entry, for fields that are not in heard
	heard serials.List
}

// Has reports whether a value of a latest field was received that is newer than the last entry.
func (l *LatestSerials) Has(n fields.Number) bool { return l.heard.Has(n) }

// Accept reports whether a serial of a latest field is newer than what was heard, and remembers it.
func (l *LatestSerials) Accept(n fields.Number, serial uint16) bool {
	if !l.heard.Has(n) && !serials.Newer(serial, l.base) || !l.heard.Accept(n, serial) {
		return false
	}
	l.base = serials.Follow(l.base, serial)
	return true
}

// Reset is told of an entry with a serial. Datagrams may have overtaken it: what is newer stays, unless the entry
// begins another view of the object.
func (l *LatestSerials) Reset(serial uint16, fresh bool) {
	l.base = serial
	l.heard = slices.DeleteFunc(l.heard, func(h wire.WrittenField) bool {
		return fresh || !serials.Newer(h.Serial, serial)
	})
}
