package transport

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// What a frame of a WebSocket has (RFC 6455, 5.2).
const (
	wsMore   = 0x0 // of a message that has begun
	wsText   = 0x1
	wsBinary = 0x2
	wsClose  = 0x8
	wsPing   = 0x9
	wsPong   = 0xa

	wsControl    = 0x8 // this bit of the kind is set in frames that are no part of a message
	wsControlMax = 125 // bytes in such a frame
	wsFinal      = 0x80
	wsReserved   = 0x70
	wsMasked     = 0x80
	wsHeaderMax  = 14
)

var (
	errWebSocket = errors.New("no valid WebSocket frame")
	errWSText    = errors.New("a text message: frames come in binary ones, and JSON goes to " + JSONPath)
)

// wsReader takes the headers out of what comes over a WebSocket. The rest is the link's stream.
type wsReader struct {
	fromClient bool // frames are masked
	messages   bool // they may be text, and each ends with a wsText

	header [wsHeaderMax]byte
	have   int // bytes of header
	// The open frame.
	kind    byte
	last    bool    // of its message
	left    uint64  // bytes that are still to come
	mask    [4]byte // rotated so that it begins with the one for the next byte
	control []byte  // what has come of a control frame
}

// take removes all that is no stream from p, in place. It returns at a control frame, or the end of a message, with what comes behind that:
// kind is 0 if there is none.
func (r *wsReader) take(p []byte) (stream, rest []byte, kind byte, err error) {
	stream = p[:0]
	for {
		if r.left == 0 {
			var whole bool
			if whole, p, err = r.readHeader(p); !whole || err != nil {
				return stream, nil, 0, err
			}
		}
		n := min(r.left, uint64(len(p)))
		piece := p[:n]
		r.unmask(piece)
		p, r.left = p[n:], r.left-n
		switch {
		case r.kind&wsControl == 0:
			if stream = append(stream, piece...); r.messages && r.last && r.left == 0 {
				return stream, p, wsText, nil
			}
		case r.left == 0:
			r.control = append(r.control, piece...)
			return stream, p, r.kind, nil
		default:
			r.control = append(r.control, piece...)
		}
		if len(p) == 0 {
			return stream, nil, 0, nil
		}
	}
}

// readHeader reads the header of the next frame, and returns what is behind it. It keeps an incomplete one.
func (r *wsReader) readHeader(p []byte) (whole bool, rest []byte, err error) {
	for {
		size := r.headerSize()
		if r.have == size {
			break
		}
		n := copy(r.header[r.have:size], p)
		if r.have, p = r.have+n, p[n:]; n == 0 {
			return false, nil, nil
		}
	}
	h := r.header[:r.have]
	r.have, r.kind, r.last, r.control = 0, h[0]&0xf, h[0]&wsFinal != 0, r.control[:0]
	switch length := h[1] &^ wsMasked; length {
	case 126:
		r.left = uint64(binary.BigEndian.Uint16(h[2:]))
	case 127:
		r.left = binary.BigEndian.Uint64(h[2:])
	default:
		r.left = uint64(length)
	}
	if err := r.check(h); err != nil {
		return false, nil, err
	}
	if r.fromClient {
		copy(r.mask[:], h[len(h)-len(r.mask):])
	}
	return true, p, nil
}

// headerSize is the size of the header as far as it is known.
func (r *wsReader) headerSize() int {
	size := 2
	if r.have < size {
		return size
	}
	switch r.header[1] &^ wsMasked {
	case 126:
		size += 2
	case 127:
		size += 8
	}
	if r.header[1]&wsMasked != 0 {
		size += len(r.mask)
	}
	return size
}

func (r *wsReader) check(h []byte) error {
	masked := h[1]&wsMasked != 0
	switch {
	case h[0]&wsReserved != 0, masked != r.fromClient, r.left>>63 != 0:
		return fmt.Errorf("%w: header %x", errWebSocket, h)
	case r.kind == wsText && !r.messages:
		return errWSText
	case r.kind == wsMore, r.kind == wsText, r.kind == wsBinary:
		return nil
	case r.kind != wsClose && r.kind != wsPing && r.kind != wsPong, h[0]&wsFinal == 0, r.left > wsControlMax:
		return fmt.Errorf("%w: header %x", errWebSocket, h)
	}
	return nil
}

func (r *wsReader) unmask(p []byte) {
	if r.fromClient {
		wsMask(p, &r.mask)
	}
}

// wsMask masks p, or removes the mask, and rotates it for what follows.
func wsMask(p []byte, mask *[4]byte) {
	if len(p) >= 8 {
		m := uint64(binary.LittleEndian.Uint32(mask[:]))
		m |= m << 32
		for ; len(p) >= 8; p = p[8:] {
			binary.LittleEndian.PutUint64(p, binary.LittleEndian.Uint64(p)^m)
		}
	}
	for i := range p {
		p[i] ^= mask[i&3]
	}
	if n := len(p) & 3; n != 0 {
		m := *mask
		for i := range mask {
			mask[i] = m[(i+n)&3]
		}
	}
}

// appendWSFrame appends a whole message or a control frame. A client gives a mask.
func appendWSFrame(b []byte, kind byte, p []byte, mask *[4]byte) []byte {
	b = append(b, wsFinal|kind)
	bit := byte(0)
	if mask != nil {
		bit = wsMasked
	}
	switch n := len(p); {
	case n <= wsControlMax:
		b = append(b, bit|byte(n))
	case n <= 0xffff:
		b = binary.BigEndian.AppendUint16(append(b, bit|126), uint16(n))
	default:
		b = binary.BigEndian.AppendUint64(append(b, bit|127), uint64(n))
	}
	if mask == nil {
		return append(b, p...)
	}
	b = append(b, mask[:]...)
	at := len(b)
	b = append(b, p...)
	wsMask(b[at:], mask)
	return b
}
