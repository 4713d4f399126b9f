package wire

import (
	"encoding/binary"
	"fmt"
	"iter"
	"math"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// ClientEnters shows several objects of one class below one parent, which the client does not own. Each is the same as a
// ClientEnter, in this order. It is sent only to clients whose ClientHello says that they read it.
type ClientEnters struct {
	Class    uint32
	Location do.Location    // base of the objects' zones
	Alias    uint32         // base of their aliases
	Inc      do.Incarnation // base of the incarnations in their versions
	Entered  []Entered      // the objects in a bin, so that the end of the frame can be found without reading them
}

func (*ClientEnters) FrameType() FrameType { return FrameClientEnters }
func (m *ClientEnters) String() string     { return text(m) }

func (m *ClientEnters) code(c *coder) {
	c.class(&m.Class)
	c.location("location", &m.Location)
	num(c, "alias", &m.Alias)
	num(c, "inc", &m.Inc)
	packed(c, "entered", &m.Entered, nest[*Entered])
}

// Entered is one object in ClientEnters.
type Entered struct {
	Alias  int64 // added to the frame's, modulo 2^32
	DO     do.ID
	Zone   int64 // added to the frame's, modulo 2^32
	Serial uint16
	Inc    int64  // added to the frame's, modulo 2^64
	N      uint32 // of the version
	M      uint32 // of the version
	Fields fields.Map
}

func (m *Entered) code(c *coder) {
	c.int("alias", &m.Alias)
	c.id("do", &m.DO)
	c.int("zone", &m.Zone)
	num(c, "serial", &m.Serial)
	c.int("inc", &m.Inc)
	num(c, "n", &m.N)
	num(c, "m", &m.M)
	c.fields("fields", &m.Fields)
}

// All returns the objects, each as a frame of its own.
func (m *ClientEnters) All() iter.Seq[*ClientEnter] {
	return func(yield func(*ClientEnter) bool) {
		for i := range m.Entered {
			f := &ClientEnter{Class: m.Class, Location: m.Location}
			f.enter(&m.Entered[i], m.Location.Zone, m.Alias, m.Inc)
			if !yield(f) {
				return
			}
		}
	}
}

// enter sets f to the object e of the frame. An object without a location has no zone either.
func (m *ClientEnter) enter(e *Entered, zone do.Zone, alias uint32, inc do.Incarnation) {
	if m.Location.Zone = zone + do.Zone(e.Zone); m.Location.Parent.IsZero() {
		m.Location.Zone = 0
	}
	m.Alias, m.DO, m.Serial, m.Fields = alias+uint32(e.Alias), e.DO, e.Serial, e.Fields
	m.Version = do.Version{Inc: inc + do.Incarnation(e.Inc), N: e.N, M: e.M}
}

// EntersWriter appends ClientEnter frames to a stream, and combines them to ClientEnters while they are consecutive, of one class
// and below one parent. The zero value is ready to use. It is written by hand, like hot.go.
type EntersWriter struct {
	size     int // where the length of the open frame's bin is; 0 if none is open
	end      int // where the frame ends in the stream
	class    uint32
	location do.Location
	alias    uint32
	inc      do.Incarnation
}

const (
	// entersMost is how many bytes of objects share a frame, so that none waits for long. A larger object has a frame of its own.
	entersMost = 4 << 10
	// enteredMembers is the number of members of Entered, and entersMembers that of ClientEnters with its number.
	enteredMembers = 8
	entersMembers  = 6
)

// Append appends m, which must not be owned by the client, to stream. begun says that a new frame has begun with it.
func (w *EntersWriter) Append(stream []byte, m *ClientEnter) (_ []byte, begun bool) {
	if w.size == 0 || w.end != len(stream) || w.end-w.size+len(m.Fields) > entersMost ||
		w.class != m.Class || w.location.Parent != m.Location.Parent {
		stream, begun = w.begin(stream, m), true
	}
	stream = append(stream, fixArray|enteredMembers)
	stream = fields.AppendInt(stream, int64(int32(m.Alias-w.alias)))
	stream = appendID(stream, m.DO)
	stream = fields.AppendInt(stream, int64(int32(m.Location.Zone-w.location.Zone)))
	stream = fields.AppendUint(stream, uint64(m.Serial))
	stream = fields.AppendInt(stream, int64(m.Version.Inc-w.inc))
	stream = fields.AppendUint(stream, uint64(m.Version.N))
	stream = fields.AppendUint(stream, uint64(m.Version.M))
	if len(m.Fields) == 0 {
		stream = fields.AppendMapHeader(stream, 0)
	} else {
		stream = append(stream, m.Fields...)
	}
	w.end = len(stream)
	binary.BigEndian.PutUint32(stream[w.size:], uint32(w.end-w.size-bin32Size))
	return stream, begun
}

// begin appends a frame without objects.
func (w *EntersWriter) begin(stream []byte, m *ClientEnter) []byte {
	w.class, w.location, w.alias, w.inc = m.Class, m.Location, m.Alias, m.Version.Inc
	stream = append(stream, fixArray|entersMembers, byte(FrameClientEnters))
	stream = fields.AppendUint(stream, uint64(w.class))
	stream = appendLocation(stream, w.location)
	stream = fields.AppendUint(stream, uint64(w.alias))
	stream = fields.AppendUint(stream, uint64(w.inc))
	stream = append(stream, bin32, 0, 0, 0, 0)
	w.size = len(stream) - bin32Size
	return stream
}

// Reset must be called when a new stream begins.
func (w *EntersWriter) Reset() { w.size = 0 }

// EntersReader reads the objects of a ClientEnters without allocating.
type EntersReader struct {
	Enter ClientEnter // the object that Next has read; its Fields alias the frame

	zone  do.Zone
	alias uint32
	inc   do.Incarnation
	rest  []byte
	err   error
}

// ParseClientEnters parses the ClientEnters at the front of b, as NextFrame does. Errors in its objects are returned by the
// reader.
func ParseClientEnters(b []byte) (r EntersReader, n int, err error) {
	if n, err = fields.Skip(b); err == nil && r.head(b[:n:n]) {
		return r, n, nil
	}
	f, n, err := NextFrame(b)
	if err != nil {
		return EntersReader{}, 0, err
	}
	m, ok := f.(*ClientEnters)
	if !ok {
		return EntersReader{}, 0, fmt.Errorf("wire: parse %s: it is a %s: %w", FrameClientEnters, f.FrameType(), ErrMalformed)
	}
	// Encoded in another way than ours.
	r.head(AppendFrame(nil, m))
	return r, n, nil
}

// head reads the members before the objects. It returns false if they are not encoded in our way.
func (r *EntersReader) head(b []byte) bool {
	m := reader{b: b}
	m.header(entersMembers)
	if m.uint(math.MaxUint16) != uint64(FrameClientEnters) {
		return false
	}
	*r = EntersReader{}
	r.Enter.Class = uint32(m.uint(math.MaxUint32))
	m.location(&r.Enter.Location)
	r.zone = r.Enter.Location.Zone
	r.alias = uint32(m.uint(math.MaxUint32))
	r.inc = do.Incarnation(m.uint(math.MaxUint64))
	if m.wrong {
		return false
	}
	var err error
	r.rest, m.b, err = fields.ReadBin(m.b)
	return err == nil && len(m.b) == 0
}

// Next reads the next object into Enter. It returns false at the end or after an error: see Err.
func (r *EntersReader) Next() bool {
	if len(r.rest) == 0 {
		return false
	}
	var e Entered
	rest, ok := e.read(r.rest)
	if !ok {
		if e, rest, r.err = readEntered(r.rest); r.err != nil {
			r.rest = nil
			return false
		}
	}
	r.rest = rest
	r.Enter.enter(&e, r.zone, r.alias, r.inc)
	return true
}

// Err returns why Next has stopped early, or nil.
func (r *EntersReader) Err() error { return r.err }

// read reads the encoding of EntersWriter from the front of b. It returns false if the codec has to find the error.
func (m *Entered) read(b []byte) (rest []byte, ok bool) {
	r := reader{b: b}
	r.header(enteredMembers)
	m.Alias = r.int()
	r.id(&m.DO)
	m.Zone = r.int()
	m.Serial = uint16(r.uint(math.MaxUint16))
	m.Inc = r.int()
	m.N = uint32(r.uint(math.MaxUint32))
	m.M = uint32(r.uint(math.MaxUint32))
	if r.wrong {
		return nil, false
	}
	var err error
	m.Fields, rest, err = fields.ReadMap(r.b)
	return rest, err == nil
}

// readEntered uses the codec.
func readEntered(b []byte) (m Entered, rest []byte, err error) {
	e := new(Entered) // so that only this variable escapes
	c := coder{mode: decoding, buf: b, members: 1}
	nest(&c, e)
	if c.err != nil {
		return m, nil, malformed(FrameClientEnters.String(), c.err)
	}
	return *e, c.buf, nil
}

// ClientLatestBatch brings one latest field of several objects, on the stream or in a datagram. Values has three msgpack values for each
// object, without an array around them: the step of the alias, the step of the serial, and the value. Alias and serial start at 0, and
// each step, which may be negative, is added modulo 2^32 and 2^16. Each value then counts as a ClientLatest with that alias and serial.
// It is sent only to clients whose ClientHello says that they read it.
type ClientLatestBatch struct {
	Field  fields.Number
	Values []byte
}

func (*ClientLatestBatch) FrameType() FrameType { return FrameClientLatestBatch }
func (m *ClientLatestBatch) String() string     { return text(m) }

func (m *ClientLatestBatch) code(c *coder) {
	c.field(&m.Field)
	c.bytes("values", &m.Values)
}

// print is "[avatar1 serial=7 Pos {X:1 Y:2}, avatar2 serial=3 Pos {X:0 Y:5}]".
func (m *ClientLatestBatch) print(w *printing) {
	w.word("[")
	r := m.Reader()
	for r.Next() {
		w.nested("", &r.Latest)
	}
	if r.Err() != nil {
		w.word("invalid")
	}
	w.out = append(w.out, ']')
}

// ParseClientLatestBatch parses the ClientLatestBatch at the front of b, as NextFrame does.
func ParseClientLatestBatch(b []byte) (m ClientLatestBatch, n int, err error) {
	c, n, err := parse(b, FrameClientLatestBatch)
	if err == nil {
		m.code(&c)
		err = c.parsed(FrameClientLatestBatch)
	}
	return m, n, err
}

// Reader returns a reader before the first value.
func (m *ClientLatestBatch) Reader() LatestReader {
	return LatestReader{Latest: ClientLatest{Field: m.Field}, rest: m.Values}
}

// LatestReader reads the values of a ClientLatestBatch without allocating.
type LatestReader struct {
	Latest ClientLatest // what Next has read; its Value aliases the frame

	rest []byte
	err  error
}

// Next reads the next value into Latest. It returns false at the end or after an error: see Err.
func (r *LatestReader) Next() bool {
	if len(r.rest) == 0 {
		return false
	}
	var serial int64
	var size int
	alias, rest, err := fields.ReadInt(r.rest)
	if err == nil {
		serial, rest, err = fields.ReadInt(rest)
	}
	if err == nil {
		size, err = fields.Skip(rest)
	}
	if err != nil {
		r.rest, r.err = nil, malformed(FrameClientLatestBatch.String(), err)
		return false
	}
	r.Latest.Alias += uint32(alias)
	r.Latest.Serial += uint16(serial)
	r.Latest.Value, r.rest = rest[:size:size], rest[size:]
	return true
}

// Err returns why Next has stopped early, or nil.
func (r *LatestReader) Err() error { return r.err }

// LatestWriter encodes latest values. Consecutive ones of the same field share a ClientLatestBatch, and a single one is a ClientLatest.
// The zero value is ready to use.
type LatestWriter struct {
	frames []byte
	n      int // of frames

	values []byte // of the open frame
	count  int    // of values
	last   ClientLatest
}

// batchMost is how many bytes of values share a frame. A larger value has a frame of its own.
const batchMost = 4 << 10

// Reset forgets all values.
func (w *LatestWriter) Reset() { *w = LatestWriter{frames: w.frames[:0], values: w.values[:0]} }

// Add adds a value, which must not change until Frames is called.
func (w *LatestWriter) Add(v ClientLatest) {
	if v.Field != w.last.Field || len(w.values)+len(v.Value) > batchMost {
		w.endFrame()
	}
	w.values = fields.AppendInt(w.values, int64(int32(v.Alias-w.last.Alias)))
	w.values = fields.AppendInt(w.values, int64(int16(v.Serial-w.last.Serial)))
	w.values = append(w.values, v.Value...)
	w.last = v
	w.count++
}

func (w *LatestWriter) endFrame() {
	switch v := &w.last; w.count {
	case 0:
		return
	case 1:
		w.frames = AppendClientLatest(w.frames, v.Alias, v.Serial, v.Field, v.Value)
	default:
		w.frames = fields.AppendUint(append(w.frames, fixArray|3, byte(FrameClientLatestBatch)), uint64(v.Field))
		w.frames = fields.AppendBin(w.frames, w.values)
	}
	w.n++
	w.values, w.count, w.last = w.values[:0], 0, ClientLatest{}
}

// Frames returns the frames for all values since Reset, and their number. They are valid until the next Reset.
func (w *LatestWriter) Frames() (frames []byte, n int) {
	w.endFrame()
	return w.frames, w.n
}
