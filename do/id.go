package do

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/google/uuid"
)

// ID is a DoID: the permanent name of a DistributedObject. It is a UUID of version 8 (RFC 9562):
//
//	bytes 0-1   partition, big endian: which shard of the state servers holds the object
//	bytes 2-7   unix milliseconds, 44 bits around the version nibble (high half of byte 6)
//	bytes 8-15  62 random bits below the variant bits
//
// Well-known ids are different: a number in the last 8 bytes, and zeros before it. The zero ID names no object.
type ID [16]byte

// Partition is a part of the id space. Partition 0 has only well-known ids (roots).
type Partition uint16

// Shard returns the number of the shard that has p in a world of the given number of shards, which must be positive. A shard is the
// partitions of one State.
func (p Partition) Shard(shards int) int { return int(p) % shards }

// Shards groups partitions by their shard, in the order of the shards. It leaves out shards that have none of them.
func Shards(partitions []Partition, shards int) [][]Partition {
	groups := make([][]Partition, shards)
	for _, p := range partitions {
		groups[p.Shard(shards)] = append(groups[p.Shard(shards)], p)
	}
	return slices.DeleteFunc(groups, func(g []Partition) bool { return len(g) == 0 })
}

// ErrID is wrapped by errors about malformed DoIDs.
var ErrID = errors.New("not a DoID")

// NewID returns a DoID in partition p for the time unixMilli with 64 random bits, of which 62 are used. The caller provides time
// and randomness, so that a pure core can make ids.
func NewID(p Partition, unixMilli int64, random uint64) ID {
	var id ID
	binary.BigEndian.PutUint16(id[0:], uint16(p))
	ms := uint64(unixMilli) & (1<<44 - 1)
	binary.BigEndian.PutUint32(id[2:], uint32(ms>>12))
	id[6] = 0x80 | byte(ms>>8)&0x0f
	id[7] = byte(ms)
	binary.BigEndian.PutUint64(id[8:], random)
	id[8] = id[8]&0x3f | 0x80
	return id
}

// WellKnown returns the id of a root or UberDOG: n in the last 8 bytes.
func WellKnown(n uint64) ID {
	var id ID
	binary.BigEndian.PutUint64(id[8:], n)
	return id
}

// IsZero reports whether id names nothing.
func (id ID) IsZero() bool { return id == ID{} }

// IsWellKnown reports whether id was made by WellKnown.
func (id ID) IsWellKnown() bool {
	return binary.BigEndian.Uint64(id[:8]) == 0 && !id.IsZero()
}

// Number returns the number of a well-known id, 0 for any other.
func (id ID) Number() uint64 {
	if !id.IsWellKnown() {
		return 0
	}
	return binary.BigEndian.Uint64(id[8:])
}

// Partition is the shard that holds id.
func (id ID) Partition() Partition { return Partition(binary.BigEndian.Uint16(id[0:])) }

// UnixMilli returns the time in the id, 0 for a well-known one.
func (id ID) UnixMilli() int64 {
	if id.IsWellKnown() || id.IsZero() {
		return 0
	}
	return int64(binary.BigEndian.Uint32(id[2:]))<<12 | int64(id[6]&0x0f)<<8 | int64(id[7])
}

// Compare orders ids by their bytes: by partition, then by age.
func (id ID) Compare(o ID) int {
	a, b := binary.BigEndian.Uint64(id[:8]), binary.BigEndian.Uint64(o[:8])
	if a == b {
		a, b = binary.BigEndian.Uint64(id[8:]), binary.BigEndian.Uint64(o[8:])
	}
	switch {
	case a < b:
		return -1
	case a > b:
		return 1
	}
	return 0
}

// String returns the UUID form, "#4670" for a well-known id, or "none".
func (id ID) String() string {
	switch {
	case id.IsZero():
		return "none"
	case id.IsWellKnown():
		return "#" + strconv.FormatUint(id.Number(), 10)
	}
	return uuid.UUID(id).String()
}

// MarshalText is String.
func (id ID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText is ParseID.
func (id *ID) UnmarshalText(b []byte) error {
	p, err := ParseID(string(b))
	if err != nil {
		return err
	}
	*id = p
	return nil
}

// ParseID parses the result of String, and the UUID form of any id with or without dashes. Errors wrap ErrID.
func ParseID(s string) (ID, error) {
	if s == "none" {
		return ID{}, nil
	}
	if len(s) > 1 && s[0] == '#' {
		n, err := strconv.ParseUint(s[1:], 10, 64)
		if err != nil || n == 0 {
			return ID{}, fmt.Errorf("do: parse %q: %w", s, ErrID)
		}
		return WellKnown(n), nil
	}
	// uuid.Parse also accepts braces and urn:uuid:, which have other lengths.
	u, err := uuid.Parse(s)
	if err != nil || len(s) != 36 && len(s) != 32 {
		return ID{}, fmt.Errorf("do: parse %q: %w", s, ErrID)
	}
	return ID(u), nil
}

// Zone is a part of the space below a parent object.
type Zone uint32

// Location is where an object is: in a zone below a parent. Without a parent it is nowhere.
type Location struct {
	Parent ID
	Zone   Zone
}

// IsZero reports whether l is nowhere.
func (l Location) IsZero() bool { return l.Parent.IsZero() }

// Compare orders locations by parent, then zone.
func (l Location) Compare(o Location) int {
	if r := l.Parent.Compare(o.Parent); r != 0 {
		return r
	}
	switch {
	case l.Zone < o.Zone:
		return -1
	case l.Zone > o.Zone:
		return 1
	}
	return 0
}

// String is "parent/zone", or "none".
func (l Location) String() string {
	if l.IsZero() {
		return "none"
	}
	return l.Parent.String() + "/" + strconv.FormatUint(uint64(l.Zone), 10)
}

// ParseLocation parses the result of String.
func ParseLocation(s string) (Location, error) {
	if s == "none" {
		return Location{}, nil
	}
	parent, zone, ok := strings.Cut(s, "/")
	if !ok {
		return Location{}, fmt.Errorf("do: parse location %q: want parent/zone", s)
	}
	id, err := ParseID(parent)
	if err != nil {
		return Location{}, err
	}
	z, err := strconv.ParseUint(zone, 10, 32)
	if err != nil {
		return Location{}, fmt.Errorf("do: parse location %q: zone: %w", s, err)
	}
	return Location{Parent: id, Zone: Zone(z)}, nil
}

// Incarnation numbers the lives of an object: the epoch of its partition in the high 32 bits, and a counter of its State in the
// low 32. It only grows.
type Incarnation uint64

// NewIncarnation returns the count-th incarnation that a State assigns in an epoch.
func NewIncarnation(epoch, count uint32) Incarnation {
	return Incarnation(epoch)<<32 | Incarnation(count)
}

// Version says how new a view of an object is. N counts what the object has published to its location, and M what only others
// have received since (owner, AI, writer). Versions are compared by these fields in order.
type Version struct {
	Inc Incarnation
	N   uint32
	M   uint32
}

// IsZero reports whether v is no version.
func (v Version) IsZero() bool { return v == Version{} }

// Compare orders versions: a newer one is greater.
func (v Version) Compare(o Version) int {
	switch {
	case v.Inc != o.Inc:
		if v.Inc < o.Inc {
			return -1
		}
		return 1
	case v.N != o.N:
		if v.N < o.N {
			return -1
		}
		return 1
	case v.M != o.M:
		if v.M < o.M {
			return -1
		}
		return 1
	}
	return 0
}

// String is "epoch.count:n.m".
func (v Version) String() string {
	return fmt.Sprintf("%d.%d:%d.%d", uint64(v.Inc)>>32, uint32(v.Inc), v.N, v.M)
}
