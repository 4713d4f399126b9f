// Package serials compares the numbers of latest values. All latest fields of an object share one counter, which begins again after its
// largest number (RFC 1982).
package serials

import (
	"slices"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// Newer reports whether a comes after b.
func Newer(a, b uint16) bool { return int16(a-b) > 0 }

// behind is how many serials a datagram may be late: a quarter of all.
const behind = 1 << 14

// TellEvery is after how many serials a State tells everybody the present one, whichever fields have used them.
const TellEvery = 1 << 13

// Told reports whether an update has nothing but the serial.
func Told(u *wire.Update) bool { return u.Latest && u.Fields.Len() == 0 }

// Follow returns the serial of a field that stands while others change. If it fell too far behind the newest one, it would count as newer.
func Follow(serial, newest uint16) uint16 {
	if int16(newest-serial) > behind {
		return newest - behind
	}
	return serial
}

// List has the newest serial of each field.
type List []wire.WrittenField

// Accept notes the serial of a field if it is newer than the last one. It reports whether it was.
func (l *List) Accept(n fields.Number, serial uint16) bool {
	at := l.index(n)
	switch {
	case at < 0:
		*l = append(*l, wire.WrittenField{Field: n, Serial: serial})
	case !Newer(serial, (*l)[at].Serial):
		return false
	default:
		(*l)[at].Serial = serial
	}
	for i := range *l {
		(*l)[i].Serial = Follow((*l)[i].Serial, serial)
	}
	return true
}

// Has reports whether a field has a serial.
func (l *List) Has(n fields.Number) bool { return l.index(n) >= 0 }

func (l *List) index(n fields.Number) int {
	return slices.IndexFunc(*l, func(w wire.WrittenField) bool { return w.Field == n })
}
