package tending

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/stored/storedvalue"
	"github.com/otpd/otpd/wire"
)

// Digest sums up some rows, in any order. Its zero value is that of no rows. Digests are stored: after a change in how
// they are computed, all existing zones would count as changed.
type Digest [sha256.Size]byte

// DigestOf returns the digest of one row: its id, its location and its values. Names are no part of it, and neither are
// zeros that a missing value would stand for. So it outlasts releases that rename or append something.
func DigestOf(id do.ID, class *do.Class, row fields.Map) Digest {
	text := append(make([]byte, 0, len(id)+2*len(row)), id[:]...)
	for it := row.Iter(); it.Next(); {
		f, value := class.Field(it.Number()), it.Value()
		if f != nil { // otherwise the cluster has just got a newer schema
			value = normal(f, value)
			startsAtZero := f.Keywords.Has(fields.Required) && f.Default == nil
			if f.Number == decl.ParentField || (startsAtZero && bytes.Equal(value, normal(f, f.Initial()))) {
				continue
			}
		}

		text = binary.BigEndian.AppendUint32(text, uint32(it.Number()))
		text = append(text, value...)
	}
	return sha256.Sum256(text)
}

// normal returns a value as the database returns it. One that no database takes is left as it is.
func normal(f *do.Field, value []byte) []byte {
	if f.Check(value) != nil {
		return value
	}
	stored, err := storedvalue.Normal(f.Type, value)
	if err != nil {
		return value
	}
	return stored
}

// Add adds the digest of other rows.
func (d *Digest) Add(other Digest) {
	for i := range d {
		d[i] ^= other[i]
	}
}

// Mark returns the id of the mark of a zone that was generated with these rows.
func (d *Digest) Mark(at do.Location) do.ID {
	return wire.MarkID(at.Parent, at.String()+" "+hex.EncodeToString(d[:]))
}
