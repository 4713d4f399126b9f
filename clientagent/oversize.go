package clientagent

import (
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// Only single values have a limit, so the values of an object or of an update may not fit into one frame. Those that do not follow at once
// as updates, which all clients understand.

// frameFields is the most bytes of fields in one frame. The rest of wire.MaxFrame is for its other members.
const frameFields = wire.MaxFrame - 1<<10

// fitting returns the fields that fit into a frame, and the others, or nil.
func fitting(m fields.Map) (first, rest fields.Map) {
	if len(m) <= frameFields {
		return m, nil
	}
	const numberMost = 5 // bytes of a field's number
	var in, out fields.MapBuilder
	room := frameFields
	for it := m.Iter(); it.Next(); {
		to := &out
		if n := numberMost + len(it.Value()); n <= room {
			to, room = &in, room-n
		}
		_ = to.Add(it.Number(), it.Value()) // cannot fail, since the fields come from a map
	}
	return in.Map(), out.Map()
}

// appendUpdates appends as many ClientUpdates as some fields need, and returns their number.
func appendUpdates(dst []byte, alias uint32, m fields.Map) (_ []byte, n int) {
	for ; len(m) > 0; n++ {
		var first fields.Map
		first, m = fitting(m)
		dst = wire.AppendClientUpdates(dst, alias, first)
	}
	return dst, n
}

// sendWith sends a frame about an object, and the fields that did not fit into it.
func (c *connection) sendWith(f wire.Frame, alias uint32, rest fields.Map) {
	if c.closed {
		return
	}
	stream, n := appendUpdates(wire.AppendFrame(c.out.Stream, f), alias, rest)
	c.sent += uint64(n)
	c.extend(stream)
}
