package wire

import (
	"fmt"
	"math"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// The most frequent frames by hand: no struct behind an interface, no allocation. A test checks that the bytes are those of
// AppendFrame.

// AppendClientUpdate appends a ClientUpdate of one encoded value.
func AppendClientUpdate(dst []byte, alias uint32, field fields.Number, value []byte) []byte {
	dst = append(dst, fixArray|4, byte(FrameClientUpdate))
	dst = fields.AppendUint(dst, uint64(alias))
	dst = fields.AppendUint(dst, uint64(field))
	return append(dst, value...)
}

// AppendClientUpdates appends a ClientUpdates of a map that is not empty.
func AppendClientUpdates(dst []byte, alias uint32, m fields.Map) []byte {
	dst = append(dst, fixArray|3, byte(FrameClientUpdates))
	dst = fields.AppendUint(dst, uint64(alias))
	return append(dst, m...)
}

// AppendClientLatest appends a ClientLatest of one encoded value.
func AppendClientLatest(dst []byte, alias uint32, serial uint16, field fields.Number, value []byte) []byte {
	dst = append(dst, fixArray|5, byte(FrameClientLatest))
	dst = fields.AppendUint(dst, uint64(alias))
	dst = fields.AppendUint(dst, uint64(serial))
	dst = fields.AppendUint(dst, uint64(field))
	return append(dst, value...)
}

// AppendClientLeave appends a ClientLeave.
func AppendClientLeave(dst []byte, alias uint32, reason LeaveReason) []byte {
	dst = fields.AppendUint(append(dst, fixArray|3), uint64(FrameClientLeave))
	dst = fields.AppendUint(dst, uint64(alias))
	return fields.AppendUint(dst, uint64(reason))
}

// AppendClientDone appends a ClientDone.
func AppendClientDone(dst []byte, context uint32, v do.Version, now uint16) []byte {
	dst = append(dst, fixArray|4, byte(FrameClientDone))
	dst = fields.AppendUint(dst, uint64(context))
	return fields.AppendUint(appendVersion(dst, v), uint64(now))
}

// AppendClientLatestDone appends a ClientLatestDone.
func AppendClientLatestDone(dst []byte, alias uint32, serial, now uint16) []byte {
	dst = append(dst, fixArray|4, byte(FrameClientLatestDone))
	dst = fields.AppendUint(dst, uint64(alias))
	dst = fields.AppendUint(dst, uint64(serial))
	return fields.AppendUint(dst, uint64(now))
}

// ParseClientSet parses the ClientSet at the front of b, as NextFrame does. The frame must be one: see PeekFrame.
func ParseClientSet(b []byte) (m ClientSet, n int, err error) {
	c, n, err := parse(b, FrameClientSet)
	if err == nil {
		m.code(&c)
		err = c.parsed(FrameClientSet)
	}
	return m, n, err
}

// ParseClientSetLatest parses the ClientSetLatest at the front of b, as NextFrame does.
func ParseClientSetLatest(b []byte) (m ClientSetLatest, n int, err error) {
	c, n, err := parse(b, FrameClientSetLatest)
	if err == nil {
		m.code(&c)
		err = c.parsed(FrameClientSetLatest)
	}
	return m, n, err
}

// ParseClientUpdate parses the ClientUpdate at the front of b, as NextFrame does.
func ParseClientUpdate(b []byte) (m ClientUpdate, n int, err error) {
	c, n, err := parse(b, FrameClientUpdate)
	if err == nil {
		m.code(&c)
		err = c.parsed(FrameClientUpdate)
	}
	return m, n, err
}

// ParseClientLatest parses the ClientLatest at the front of b, as NextFrame does.
func ParseClientLatest(b []byte) (m ClientLatest, n int, err error) {
	c, n, err := parse(b, FrameClientLatest)
	if err == nil {
		m.code(&c)
		err = c.parsed(FrameClientLatest)
	}
	return m, n, err
}

// parse returns a coder before the first member of the frame at the front of b, and the frame's length.
func parse(b []byte, want FrameType) (coder, int, error) {
	t, err := frameNumber(b)
	if err != nil {
		return coder{}, 0, err
	}
	if t != want {
		return coder{}, 0, fmt.Errorf("wire: parse %s: it is a %s: %w", want, t, ErrMalformed)
	}
	n, err := frameLen(b, t)
	if err != nil {
		return coder{}, 0, err
	}
	c := coder{mode: decoding, buf: b[:n:n]}
	c.open()
	num(&c, "number", &t)
	return c, n, nil
}

// parsed returns the error of parsing.
func (c *coder) parsed(t FrameType) error {
	c.close(mark{})
	if err := c.finish(); err != nil {
		return malformed(t.String(), err)
	}
	return nil
}

// Entries by hand, because an opening has thousands. Encoding and decoding give the same results as the codec.

// enterMembers is the number of members of a ClientEnter, with its number.
const enterMembers = 9

// AppendClientEnter appends a ClientEnter.
func AppendClientEnter(dst []byte, m *ClientEnter) []byte {
	dst = fields.AppendUint(append(dst, fixArray|enterMembers), uint64(FrameClientEnter))
	dst = fields.AppendUint(dst, uint64(m.Alias))
	dst = appendID(dst, m.DO)
	dst = fields.AppendUint(dst, uint64(m.Class))
	dst = appendLocation(dst, m.Location)
	dst = fields.AppendUint(dst, uint64(m.Serial))
	dst = fields.AppendBool(dst, m.Owned)
	dst = appendVersion(dst, m.Version)
	if len(m.Fields) == 0 {
		return fields.AppendMapHeader(dst, 0)
	}
	return append(dst, m.Fields...)
}

func appendID(dst []byte, id do.ID) []byte {
	if id.IsZero() {
		return fields.AppendNil(dst)
	}
	return fields.AppendBin(dst, id[:])
}

func appendLocation(dst []byte, l do.Location) []byte {
	if l.IsZero() {
		return fields.AppendNil(dst)
	}
	dst = appendID(append(dst, fixArray|2), l.Parent)
	return fields.AppendUint(dst, uint64(l.Zone))
}

func appendVersion(dst []byte, v do.Version) []byte {
	if v.IsZero() {
		return fields.AppendNil(dst)
	}
	dst = append(dst, fixArray|3)
	dst = fields.AppendUint(dst, uint64(v.Inc))
	dst = fields.AppendUint(dst, uint64(v.N))
	return fields.AppendUint(dst, uint64(v.M))
}

// nextEnter is NextFrame for a ClientEnter. It returns nil like readEnter, or if b is incomplete.
func nextEnter(b []byte) (*ClientEnter, int) {
	n, err := fields.Skip(b)
	if err != nil {
		return nil, 0
	}
	if m := new(ClientEnter); readEnter(b[:n:n], m) {
		return m, n
	}
	return nil, 0
}

// readEnter reads a ClientEnter, which must be all of b. It returns false if something is wrong or absent, and then the codec has
// to read it.
func readEnter(b []byte, m *ClientEnter) bool {
	r := reader{b: b}
	r.header(enterMembers)
	r.uint(math.MaxUint16)
	m.Alias = uint32(r.uint(math.MaxUint32))
	r.id(&m.DO)
	m.Class = uint32(r.uint(math.MaxUint32))
	r.location(&m.Location)
	m.Serial = uint16(r.uint(math.MaxUint16))
	m.Owned = r.bool()
	r.header(3)
	m.Version.Inc = do.Incarnation(r.uint(math.MaxUint64))
	m.Version.N = uint32(r.uint(math.MaxUint32))
	m.Version.M = uint32(r.uint(math.MaxUint32))
	if r.wrong || m.Location.IsZero() {
		return false
	}
	var err error
	m.Fields, r.b, err = fields.ReadMap(r.b)
	return err == nil && len(r.b) == 0
}

// reader reads members one by one. After an error it stays wrong.
type reader struct {
	b     []byte
	wrong bool
}

func (r *reader) header(members byte) {
	if len(r.b) == 0 || r.b[0] != fixArray|members {
		r.fail()
		return
	}
	r.b = r.b[1:]
}

func (r *reader) uint(most uint64) uint64 {
	if len(r.b) > 0 && r.b[0] < 0x80 {
		u := uint64(r.b[0])
		r.b = r.b[1:]
		return u
	}
	u, rest, err := fields.ReadUint(r.b)
	if err != nil || u > most {
		r.fail()
		return 0
	}
	r.b = rest
	return u
}

func (r *reader) bool() bool {
	v, rest, err := fields.ReadBool(r.b)
	if err != nil {
		r.fail()
		return false
	}
	r.b = rest
	return v
}

func (r *reader) id(id *do.ID) {
	v, rest, err := fields.ReadBin(r.b)
	if err != nil || len(v) != len(id) {
		r.fail()
		return
	}
	copy(id[:], v)
	r.b = rest
}

// location reads a location like the codec, including an absent one.
func (r *reader) location(l *do.Location) {
	if fields.IsNil(r.b) {
		r.b = r.b[1:]
		return
	}
	r.header(2)
	r.id(&l.Parent)
	l.Zone = do.Zone(r.uint(math.MaxUint32))
	if l.IsZero() {
		r.fail()
	}
}

func (r *reader) int() int64 {
	if len(r.b) > 0 && r.b[0] < 0x80 {
		n := int64(r.b[0])
		r.b = r.b[1:]
		return n
	}
	n, rest, err := fields.ReadInt(r.b)
	if err != nil {
		r.fail()
		return 0
	}
	r.b = rest
	return n
}

func (r *reader) fail() { r.b, r.wrong = nil, true }
