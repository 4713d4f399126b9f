package wire

import (
	"encoding/binary"
	"errors"
	"math"
	"math/bits"

	"github.com/otpd/otpd/fields"
)

// ClientSmall brings latest values, most of them as differences from values that earlier ClientSmall frames on the
// stream have brought. Each then counts as a ClientLatest. "Small values" in writing-a-client.md has the format of
// Records. It is sent only to clients whose ClientHello says that they read it.
type ClientSmall struct {
	Number  uint64 // on the stream, the number of this frame; in a datagram, that of the last frame whose values count
	Records []byte
}

func (*ClientSmall) FrameType() FrameType { return FrameClientSmall }
func (m *ClientSmall) String() string     { return text(m) }

func (m *ClientSmall) code(c *coder) {
	num(c, "number", &m.Number)
	c.bytes("records", &m.Records)
}

// ClientProbe asks for a ClientHeartbeat at once, whose count includes this frame. Its delay tells the agent whether
// the link is slower than its traffic. It also ends a rest. It is sent only to clients that read ClientSmall or rest.
type ClientProbe struct{}

func (*ClientProbe) FrameType() FrameType { return FrameClientProbe }
func (m *ClientProbe) String() string     { return text(m) }
func (*ClientProbe) code(*coder)          {}

// ParseClientSmall parses the ClientSmall at the front of b, as NextFrame does.
func ParseClientSmall(b []byte) (m ClientSmall, n int, err error) {
	c, n, err := parse(b, FrameClientSmall)
	if err == nil {
		m.code(&c)
		err = c.parsed(FrameClientSmall)
	}
	return m, n, err
}

// AppendSmallHeader, for otpd's own packages, appends a ClientSmall without records. Its last two bytes are the length
// of the records, in big-endian order.
func AppendSmallHeader(dst []byte, number uint64) []byte {
	dst = append(dst, fixArray|3, byte(FrameClientSmall))
	return append(fields.AppendUint(dst, number), tokenBin16, 0, 0)
}

// MaxSmallValue is the size of the largest value in a ClientSmall.
const MaxSmallValue = 255

// These limits let JavaScript decode with its 32-bit operators and its doubles.
const (
	maxDiffs     = 29      // of a record: one for the serial, and the others for the numbers of the value
	diffLimit    = 1 << 47 // all differences are smaller
	maxVarintLen = 7
)

// relativeFrom is the size of a difference from which the next record has only its change. Such differences are mostly
// times, which are nearly the same for all objects of a tick.
const relativeFrom = 1 << 20

// firstDiff is what a record is compared with if no difference precedes it.
var firstDiff = [1]int64{1}

// SmallRecord, for otpd's own packages, is one value in a ClientSmall.
type SmallRecord struct {
	Alias  uint32 // above 0
	Field  fields.Number
	Serial uint16
	Value  []byte  // at most MaxSmallValue bytes
	Diff   []int64 // from AppendDiff, in the place of Serial and Value; empty: the value is sent whole
}

// Append appends the record. Its bytes depend only on the record before it. If that is nil, they may follow anything.
func (r *SmallRecord) Append(dst []byte, before *SmallRecord) []byte {
	step, last := r.Alias, firstDiff[:]
	if before == nil || before.Field != r.Field || before.Alias >= r.Alias {
		dst = binary.AppendUvarint(append(dst, 0), uint64(r.Field))
	} else {
		step -= before.Alias
		if len(before.Diff) > 0 {
			last = before.Diff
		}
	}
	dst = binary.AppendUvarint(dst, uint64(step))

	if len(r.Diff) == 0 {
		dst = binary.AppendUvarint(dst, uint64(len(r.Value))<<1|1)
		dst = binary.LittleEndian.AppendUint16(dst, r.Serial)
		return append(dst, r.Value...)
	}

	var mask uint64
	for i := range max(len(r.Diff), len(last)) {
		if diffAt(r.Diff, i) != diffAt(last, i) {
			mask |= 1 << i
		}
	}

	dst = binary.AppendUvarint(dst, mask<<1)
	for ; mask != 0; mask &= mask - 1 {
		i := bits.TrailingZeros64(mask)
		dst = binary.AppendVarint(dst, diffAt(r.Diff, i)-diffOrigin(diffAt(last, i)))
	}
	return dst
}

func diffAt(diff []int64, i int) int64 {
	if i < len(diff) {
		return diff[i]
	}
	return 0
}

// diffOrigin returns what a difference is written relative to, given the same difference of the record before.
func diffOrigin(last int64) int64 {
	if max(last, -last) >= relativeFrom {
		return last
	}
	return 0
}

// SmallDecoder reads the ClientSmall frames of one session, and keeps their bases. It allocates only for new bases.
// The zero value is ready to use.
type SmallDecoder struct {
	Latest ClientLatest // what Next has read; its Value is valid until the next call

	bases map[uint32][]fieldBases // by alias
	last  uint64                  // number of the last frame on the stream

	// Of the current frame.
	number   uint64
	datagram bool
	rest     []byte
	diff     [maxDiffs]int64
	value    []byte
	err      error
}

// fieldBases are the last two values of a field that came on the stream.
type fieldBases struct {
	field        fields.Number
	newer, older smallBase
}

type smallBase struct {
	number uint64 // of its frame
	serial uint16
	value  []byte // empty: there is none
}

// Reset drops all bases. It must be called at ClientWelcome, ClientReturned, ClientAdopted and ClientAliases.
func (d *SmallDecoder) Reset() { *d = SmallDecoder{} }

// Forget drops the bases of an object that has left the view.
func (d *SmallDecoder) Forget(alias uint32) { delete(d.bases, alias) }

// Begin starts to read a frame. A frame of the stream must be read to its end.
func (d *SmallDecoder) Begin(f *ClientSmall, datagram bool) {
	d.number, d.datagram, d.rest = f.Number, datagram, f.Records
	d.Latest, d.err = ClientLatest{}, nil
	d.resetDiff()

	if !datagram {
		d.last = f.Number
	} else if f.Number > d.last {
		d.rest = nil // it has overtaken its bases
	}
}

// Next reads the next value into Latest, and skips those whose base is missing. It returns false at the end or after an
// error: see Err.
func (d *SmallDecoder) Next() bool {
	for len(d.rest) > 0 {
		step := d.varint(math.MaxUint32 - uint64(d.Latest.Alias))
		if step == 0 {
			d.Latest = ClientLatest{Field: fields.Number(d.varint(uint64(fields.MaxNumber)))}
			d.resetDiff()
			continue
		}
		d.Latest.Alias += uint32(step)

		var found bool
		if code := d.varint(2<<maxDiffs - 1); code&1 != 0 {
			found = d.readWhole(int(code >> 1))
		} else {
			found = d.readDiff(code >> 1)
		}
		if found {
			return true
		}
	}
	return false
}

// Err returns why Next has stopped early, or nil.
func (d *SmallDecoder) Err() error { return d.err }

func (d *SmallDecoder) fail(why string) {
	d.rest, d.err = nil, malformed(FrameClientSmall.String(), errors.New(why))
}

func (d *SmallDecoder) resetDiff() { d.diff = [maxDiffs]int64{firstDiff[0]} }

// varint reads a number up to limit. It returns 0 after an error.
func (d *SmallDecoder) varint(limit uint64) uint64 {
	v, n := binary.Uvarint(d.rest)
	if n <= 0 || n > maxVarintLen || v > limit {
		d.fail("a number is cut short or too large")
		return 0
	}

	d.rest = d.rest[n:]
	return v
}

func (d *SmallDecoder) readWhole(size int) bool {
	end := 2 + size
	if size > MaxSmallValue || end > len(d.rest) {
		d.fail("a value is cut short or too large")
		return false
	}

	value := d.rest[2:end:end]
	if n, err := fields.Skip(value); err != nil || n != size {
		d.fail("a record does not have exactly one value")
		return false
	}

	d.Latest.Serial, d.Latest.Value = binary.LittleEndian.Uint16(d.rest), value
	d.rest = d.rest[end:]
	d.resetDiff()
	d.keep(d.find())
	return true
}

func (d *SmallDecoder) readDiff(mask uint64) bool {
	for ; mask != 0 && d.err == nil; mask &= mask - 1 {
		i, zigzag := bits.TrailingZeros64(mask), d.varint(math.MaxUint64)
		d.diff[i] = diffOrigin(d.diff[i]) + (int64(zigzag>>1) ^ -int64(zigzag&1))
		if max(d.diff[i], -d.diff[i]) >= diffLimit {
			d.fail("a difference is too large")
		}
	}

	bases := d.find()
	if bases == nil || d.err != nil {
		return false
	}

	base := &bases.newer
	if d.datagram && base.number > d.number {
		base = &bases.older
		if base.number > d.number || len(base.value) == 0 {
			return false
		}
	}

	d.value = appendSum(d.value[:0], base.value, d.diff[1:])
	d.Latest.Serial, d.Latest.Value = base.serial+uint16(d.diff[0]), d.value
	d.keep(bases)
	return true
}

// find returns the bases for Latest, or nil.
func (d *SmallDecoder) find() *fieldBases {
	all := d.bases[d.Latest.Alias]
	for i := range all {
		if all[i].field == d.Latest.Field {
			return &all[i]
		}
	}
	return nil
}

// keep makes Latest a base if it came on the stream. b is the result of find.
func (d *SmallDecoder) keep(b *fieldBases) {
	if d.datagram {
		return
	}

	if b == nil {
		if d.bases == nil {
			d.bases = map[uint32][]fieldBases{}
		}
		d.bases[d.Latest.Alias] = append(d.bases[d.Latest.Alias], fieldBases{field: d.Latest.Field})
		b = d.find()
	}

	value := append(b.older.value[:0], d.Latest.Value...)
	b.older = b.newer
	b.newer = smallBase{d.number, d.Latest.Serial, value}
}
