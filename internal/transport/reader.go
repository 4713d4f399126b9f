package transport

import (
	"errors"
	"fmt"
	"io"

	"github.com/otpd/otpd/fields"
)

// Reader splits a stream into whole frames. It only looks for the ends of values, and reads each byte once, even if the data
// comes in small pieces.
type Reader struct {
	// Part, unless it is nil, is called by Next before it waits for the rest of a frame.
	Part func()

	src io.Reader
	max int // longest frame

	buf     []byte // read and not yet returned; returned frames share the memory before it
	scanned int    // bytes of buf that were scanned
	whole   int    // bytes of buf that are whole frames
	need    uint64 // values that the open frame still needs; 0 if none is open
	err     error  // the error after the frames in buf
}

// readChunk is the size of a read, and the memory of an idle session.
const readChunk = 1 << 10

// NewReader returns a Reader of src that refuses frames of more than limit bytes.
func NewReader(src io.Reader, limit int) *Reader { return &Reader{src: src, max: limit} }

// Next waits for at least one whole frame and returns all that have come, up to about a chunk or one frame. The bytes belong to
// the caller.
//
// At the end of the stream it returns io.EOF, or io.ErrUnexpectedEOF with the incomplete last frame. A frame above the limit is
// ErrFrameSize. Bytes that are not msgpack are an error of package fields. Both come with the bytes at fault, so that the caller
// can decode them to the same error.
func (r *Reader) Next() ([]byte, error) {
	for {
		if r.err == nil {
			r.err = r.scan()
		}
		if r.whole > 0 {
			b := r.buf[:r.whole:r.whole]
			r.buf, r.scanned, r.whole = r.buf[r.whole:], r.scanned-r.whole, 0
			return b, nil
		}
		if r.err != nil {
			return r.last()
		}
		if r.Part != nil && len(r.buf) > 0 {
			r.Part()
		}
		if !r.fill() {
			return nil, nil
		}
	}
}

// errNothing says that a polled connection has no more to read now. Next then returns neither frames nor an error.
var errNothing error = nothing{}

// nothing is a temporary net.Error, after which crypto/tls goes on.
type nothing struct{}

func (nothing) Error() string   { return "nothing has come" }
func (nothing) Timeout() bool   { return true }
func (nothing) Temporary() bool { return true }

// last returns the error that ended the stream with the bytes of the open frame.
func (r *Reader) last() ([]byte, error) {
	b, err := r.buf, r.err
	if errors.Is(err, io.EOF) && len(b) > 0 {
		err = io.ErrUnexpectedEOF
	}
	r.buf, r.scanned, r.need = nil, 0, 0
	if len(b) == 0 {
		return nil, err
	}
	return b, err
}

// fill reads more data after buf. It never writes to memory of returned frames. It returns false for errNothing.
func (r *Reader) fill() bool {
	if cap(r.buf)-len(r.buf) < readChunk/8 {
		grown := make([]byte, len(r.buf), len(r.buf)+max(readChunk, len(r.buf)))
		copy(grown, r.buf)
		r.buf = grown
	}
	n, err := r.src.Read(r.buf[len(r.buf):cap(r.buf)])
	r.buf = r.buf[:len(r.buf)+n]
	if err == errNothing {
		return false
	}
	if err != nil {
		if scanErr := r.scan(); scanErr != nil {
			err = scanErr
		}
		r.err = err
	}
	return true
}

// scan scans the new bytes. A frame is one value. An array or map adds its members to the values that are needed.
func (r *Reader) scan() error {
	for r.scanned < len(r.buf) {
		if r.need == 0 {
			if c := r.buf[r.scanned]; c>>4 != 0x9 {
				return fmt.Errorf("link: read frame: first byte %#x: %w", c, fields.ErrType)
			}
			r.need = 1
		}
		n, members, err := step(r.buf[r.scanned:])
		if errors.Is(err, fields.ErrShort) {
			break
		}
		if err != nil {
			return fmt.Errorf("link: read frame: %w", err)
		}
		r.scanned += n
		r.need += members - 1
		if r.need == 0 {
			r.whole = r.scanned
		}
		if r.scanned-r.whole > r.max {
			return fmt.Errorf("link: read frame: %w (limit %d)", ErrFrameSize, r.max)
		}
	}
	if len(r.buf)-r.whole > r.max+readChunk {
		return fmt.Errorf("link: read frame: %w (limit %d)", ErrFrameSize, r.max)
	}
	return nil
}

// step returns the length of a scalar, or of the header of an array or map and the number of values in it. Unlike the readers of
// package fields, it does not require these to be present.
func step(b []byte) (n int, members uint64, err error) {
	switch c := b[0]; {
	case c>>4 == 0x9:
		return 1, uint64(c & 15), nil
	case c>>4 == 0x8:
		return 1, 2 * uint64(c&15), nil
	case c == 0xdc:
		return count(b, 2, 1)
	case c == 0xdd:
		return count(b, 4, 1)
	case c == 0xde:
		return count(b, 2, 2)
	case c == 0xdf:
		return count(b, 4, 2)
	}
	n, err = fields.Skip(b)
	return n, 0, err
}

// count reads a big-endian number of size bytes after the first byte, and returns it times each.
func count(b []byte, size int, each uint64) (n int, members uint64, err error) {
	if len(b) < 1+size {
		return 0, 0, fields.ErrShort
	}
	for _, c := range b[1 : 1+size] {
		members = members<<8 | uint64(c)
	}
	return 1 + size, members * each, nil
}
