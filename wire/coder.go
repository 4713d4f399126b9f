package wire

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"unsafe"

	"github.com/otpd/otpd/fields"
)

// Errors about bytes that should be a message or a frame. They also wrap the errors of package fields.
var (
	// ErrMalformed says that the bytes are no message, frame, packet or recording.
	ErrMalformed = errors.New("malformed")
	// ErrUnknown says that there is no message, frame or packet with the number.
	ErrUnknown = errors.New("unknown number")
)

// Limits of members. The length of a list is limited by the remaining bytes.
const (
	maxText    = 64 << 10 // bytes of a string
	maxBytes   = 16 << 20 // bytes of a bin: the largest is a schema's text
	maxMembers = 15       // of a struct, so that its header is one byte
	fixArray   = 0x90     // the header of an array of no members; plus up to 15
)

type mode uint8

const (
	encoding mode = iota
	decoding
	describing // the sink gets the members: for text and for the protocol's documentation
	weighing   // counts the bytes of large members
)

// coder visits the members of a message in the order of its layout. The mode says what it does with each. So the same method
// encodes, decodes, prints and documents a message, and these cannot differ.
//
// A struct is a msgpack array of its members. When decoding, the first error is kept and the rest does nothing.
type coder struct {
	mode mode
	buf  []byte // encoding: the output; decoding: the remaining input
	// Members of the innermost open array: those written so far, or those still to read.
	members int
	within  bool // in a message within a message, which must not contain another
	loose   bool // a message may have no recipients: in recordings
	older   bool // the last members of a struct may be missing, and stay zero: in recordings of an older release
	err     error
	sink    sink
}

// sink receives the members of a message that is described. The names are those of the layout.
type sink interface {
	member(name string, value any)
	nested(name string, v coded)    // a struct inside; name is "" in a list
	openList(name string, elem any) // elem is a zero element
	closeList()
}

// mark restores the outer array when an inner one is closed.
type mark struct{ at, members int }

// open starts an array of members.
func (c *coder) open() mark {
	m := mark{at: len(c.buf), members: c.members}
	switch c.mode {
	case encoding:
		c.members = 0
		c.buf = append(c.buf, fixArray)
	case decoding:
		if c.err != nil {
			break
		}
		n, rest, err := fields.ReadArrayHeader(c.buf)
		if err != nil {
			c.fail("header", err)
		}
		c.members, c.buf = n, rest
	}
	return m
}

// close ends an array. Members that were not visited are an error.
func (c *coder) close(m mark) {
	switch c.mode {
	case encoding:
		if c.members > maxMembers {
			panic("wire: a struct of more than 15 members")
		}
		c.buf[m.at] = fixArray | byte(c.members)
	case decoding:
		if c.err == nil && c.members > 0 {
			c.fail("end", fmt.Errorf("%d members too many: %w", c.members, fields.ErrTrailing))
		}
	}
	c.members = m.members
}

// optional reports whether to visit a last member that was added to the layout later. It is not written if it is zero, and may be
// missing in the input. So older releases understand messages without it.
func (c *coder) optional(zero bool) bool {
	return !(c.mode == encoding && zero) && !(c.mode == decoding && c.err == nil && c.members == 0)
}

// later skips members that a newer release may have added.
func (c *coder) later() {
	for c.mode == decoding && c.err == nil && c.members > 0 {
		var skipped []byte
		c.value("later", &skipped)
	}
}

// next counts a member. When decoding it reports whether there is one to read.
func (c *coder) next(name string) bool {
	switch c.mode {
	case encoding:
		c.members++
		return true
	case decoding:
		if c.err != nil {
			return false
		}
		if c.members == 0 {
			if !c.older {
				c.fail(name, errMissing)
			}
			return false
		}
		c.members--
	case weighing:
		return false
	}
	return true
}

var errMissing = fmt.Errorf("missing: %w", fields.ErrLength)

// needed is next for a member whose zero value is not valid, so that it must be there even in an older recording.
func (c *coder) needed(name string) bool {
	if c.older && c.members == 0 {
		c.fail(name, errMissing)
	}
	return c.next(name)
}

// weigh counts n bytes that a member has outside of its struct.
func (c *coder) weigh(n int) {
	if c.mode == weighing {
		c.members += n
	}
}

// fail records the first error.
func (c *coder) fail(name string, err error) {
	if c.err == nil {
		c.err = fmt.Errorf("%s: %w", name, err)
	}
	c.buf = nil
}

// took skips what was read.
func (c *coder) took(name string, rest []byte, err error) bool {
	if err != nil {
		c.fail(name, err)
		return false
	}
	c.buf = rest
	return true
}

// finish returns the error of decoding. Remaining bytes are an error.
func (c *coder) finish() error {
	if c.err == nil && len(c.buf) > 0 {
		return fmt.Errorf("%d bytes: %w", len(c.buf), fields.ErrTrailing)
	}
	return c.err
}

// unsigned are the types that num visits.
type unsigned interface {
	~uint8 | ~uint16 | ~uint32 | ~uint64
}

// num visits an unsigned number. One that does not fit T is ErrRange.
func num[T unsigned](c *coder, name string, v *T) { enum(c, name, v, 0, ^T(0)) }

// enum visits a number that must lie between lo and hi.
func enum[T unsigned](c *coder, name string, v *T, lo, hi T) {
	if !c.next(name) {
		return
	}
	switch c.mode {
	case encoding:
		c.buf = fields.AppendUint(c.buf, uint64(*v))
	case decoding:
		u, rest, err := fields.ReadUint(c.buf)
		if err == nil && (u < uint64(lo) || u > uint64(hi)) {
			err = fmt.Errorf("%d: %w", u, fields.ErrRange)
		}
		if c.took(name, rest, err) {
			*v = T(u)
		}
	default:
		c.sink.member(name, *v)
	}
}

// int visits a signed number.
func (c *coder) int(name string, v *int64) {
	if !c.next(name) {
		return
	}
	switch c.mode {
	case encoding:
		c.buf = fields.AppendInt(c.buf, *v)
	case decoding:
		n, rest, err := fields.ReadInt(c.buf)
		if c.took(name, rest, err) {
			*v = n
		}
	default:
		c.sink.member(name, *v)
	}
}

// ref visits a client's name for an object. 0 is none.
func (c *coder) ref(v *Ref) {
	if c.mode == describing {
		c.sink.member("ref", *v)
		return
	}
	n := int64(*v)
	c.int("ref", &n)
	if c.mode == decoding && c.err == nil && (n == 0 || n > math.MaxUint32) {
		c.fail("ref", fmt.Errorf("%d: %w", n, fields.ErrRange))
		return
	}
	*v = Ref(n)
}

// bool visits a bool.
func (c *coder) bool(name string, v *bool) {
	if !c.next(name) {
		return
	}
	switch c.mode {
	case encoding:
		c.buf = fields.AppendBool(c.buf, *v)
	case decoding:
		b, rest, err := fields.ReadBool(c.buf)
		if c.took(name, rest, err) {
			*v = b
		}
	default:
		c.sink.member(name, *v)
	}
}

// string visits text for people: at most maxText bytes of UTF-8.
func (c *coder) string(name string, v *string) {
	c.weigh(len(*v))
	if !c.next(name) {
		return
	}
	switch c.mode {
	case encoding:
		c.buf = fields.AppendString(c.buf, cut(*v, maxText))
	case decoding:
		b, rest, err := fields.ReadString(c.buf)
		if err == nil && len(b) > maxText {
			err = fmt.Errorf("%w: the limit is %d bytes", fields.ErrLength, maxText)
		}
		if c.took(name, rest, err) {
			*v = string(b)
		}
	default:
		c.sink.member(name, *v)
	}
}

// bytes visits a bin. The result aliases the input.
func (c *coder) bytes(name string, v *[]byte) {
	c.weigh(len(*v))
	if !c.next(name) {
		return
	}
	switch c.mode {
	case encoding:
		c.buf = fields.AppendBin(c.buf, *v)
	case decoding:
		b, rest, err := fields.ReadBin(c.buf)
		if err == nil && len(b) > maxBytes {
			err = fmt.Errorf("%w: the limit is %d bytes", fields.ErrLength, maxBytes)
		}
		if c.took(name, rest, err) {
			*v = b
		}
	default:
		c.sink.member(name, *v)
	}
}

// list visits a slice. Each element has at least size bytes, which bounds the allocation.
func list[T any](c *coder, name string, v *[]T, size int, each func(*coder, *T)) {
	if c.mode == weighing {
		c.members += len(*v) * int(unsafe.Sizeof(*new(T)))
		for i := range *v {
			each(c, &(*v)[i])
		}
		return
	}
	if !c.next(name) {
		return
	}
	switch c.mode {
	case encoding:
		c.buf = fields.AppendArrayHeader(c.buf, len(*v))
	case decoding:
		n, rest, err := fields.ReadArrayHeader(c.buf)
		if err == nil && n*size > len(rest) {
			err = fields.ErrShort
		}
		if !c.took(name, rest, err) {
			return
		}
		*v = nil
		if n > 0 {
			*v = make([]T, n)
		}
	default:
		c.sink.openList(name, *new(T))
		defer c.sink.closeList()
	}
	// The elements are not members of the struct around the list.
	outer := c.members
	for i := range *v {
		c.members = 1
		each(c, &(*v)[i])
		if c.err != nil {
			c.err = fmt.Errorf("%s %d: %w", name, i, c.err)
			return
		}
	}
	c.members = outer
}

// bin32 is the header of a bin with a length of bin32Size bytes.
const (
	bin32     = 0xc6
	bin32Size = 4
)

// packed is list for elements that lie in a bin, so that the end of the list can be found without reading them. The bin has the
// longest header, so that appending to it only changes its length.
func packed[T any](c *coder, name string, v *[]T, each func(*coder, *T)) {
	if !c.next(name) {
		return
	}
	outer := c.members
	switch c.mode {
	case encoding:
		c.buf = append(c.buf, bin32, 0, 0, 0, 0)
		at := len(c.buf)
		for i := range *v {
			each(c, &(*v)[i])
		}
		binary.BigEndian.PutUint32(c.buf[at-bin32Size:], uint32(len(c.buf)-at))
	case decoding:
		b, rest, err := fields.ReadBin(c.buf)
		if err == nil && len(b) > maxBytes {
			err = fmt.Errorf("%w: the limit is %d bytes", fields.ErrLength, maxBytes)
		}
		if !c.took(name, b, err) {
			return
		}
		*v = nil
		if n := countValues(b); n > 0 {
			*v = make([]T, 0, n)
		}
		for len(c.buf) > 0 {
			c.members = 1
			*v = append(*v, *new(T))
			if each(c, &(*v)[len(*v)-1]); c.err != nil {
				c.err = fmt.Errorf("%s %d: %w", name, len(*v)-1, c.err)
				return
			}
		}
		c.buf = rest
	default:
		c.sink.openList(name, *new(T))
		for i := range *v {
			each(c, &(*v)[i])
		}
		c.sink.closeList()
	}
	c.members = outer
}

// countValues returns how many values b consists of.
func countValues(b []byte) (n int) {
	for {
		size, err := fields.Skip(b)
		if err != nil {
			return n
		}
		n, b = n+1, b[size:]
	}
}
