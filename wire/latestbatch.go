package wire

import "github.com/otpd/otpd/fields"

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
