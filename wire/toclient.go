package wire

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// Frames to the client.

// ClientEnter shows an object. If the object is already in view, its values are replaced.
type ClientEnter struct {
	Alias    uint32
	DO       do.ID
	Class    uint32
	Location do.Location
	Serial   uint16
	Owned    bool
	Version  do.Version
	Fields   fields.Map
}

func (*ClientEnter) FrameType() FrameType { return FrameClientEnter }
func (m *ClientEnter) String() string     { return text(m) }

func (m *ClientEnter) code(c *coder) {
	num(c, "alias", &m.Alias)
	c.id("do", &m.DO)
	c.class(&m.Class)
	c.location("location", &m.Location)
	num(c, "serial", &m.Serial)
	c.bool("owned", &m.Owned)
	c.version(&m.Version)
	c.fields("fields", &m.Fields)
}

// ClientEnterOwner gives an object to the client as its owner, whether it is in view or not. No ClientEnter need
// come for it. A client keeps an object as long as it sees it, owns it, or has it declared. Even out of view, the owner
// gets the changes of the values in this frame, except for those that it only has by clrecv or as watched ones.
type ClientEnterOwner struct {
	Alias    uint32
	DO       do.ID
	Class    uint32
	Location do.Location
	Serial   uint16
	Version  do.Version
	Fields   fields.Map
}

func (*ClientEnterOwner) FrameType() FrameType { return FrameClientEnterOwner }
func (m *ClientEnterOwner) String() string     { return text(m) }

func (m *ClientEnterOwner) code(c *coder) {
	num(c, "alias", &m.Alias)
	c.id("do", &m.DO)
	c.class(&m.Class)
	c.location("location", &m.Location)
	num(c, "serial", &m.Serial)
	c.version(&m.Version)
	c.fields("fields", &m.Fields)
}

// ClientDeclare tells the client of an object that need not be in view. The client may use the alias within its permissions.
// It can be repeated.
type ClientDeclare struct {
	Alias uint32
	DO    do.ID
	Class uint32
}

func (*ClientDeclare) FrameType() FrameType { return FrameClientDeclare }
func (m *ClientDeclare) String() string     { return text(m) }

func (m *ClientDeclare) code(c *coder) {
	num(c, "alias", &m.Alias)
	c.id("do", &m.DO)
	c.class(&m.Class)
}

// ClientUndeclare undoes ClientDeclare. If the client neither sees nor owns the object, the alias is not valid any more.
type ClientUndeclare struct{ Alias uint32 }

func (*ClientUndeclare) FrameType() FrameType { return FrameClientUndeclare }
func (m *ClientUndeclare) String() string     { return text(m) }
func (m *ClientUndeclare) code(c *coder)      { num(c, "alias", &m.Alias) }

// ClientLeave removes an object from view. The client keeps it if it still owns it, or has it declared.
type ClientLeave struct {
	Alias  uint32
	Reason LeaveReason
}

func (*ClientLeave) FrameType() FrameType { return FrameClientLeave }
func (m *ClientLeave) String() string     { return text(m) }

func (m *ClientLeave) code(c *coder) {
	num(c, "alias", &m.Alias)
	enum(c, "reason", &m.Reason, LeaveMoved, LeaveDeleted)
}

// ClientLeaveOwner ends the ownership of an object.
type ClientLeaveOwner struct {
	Alias  uint32
	Reason LeaveReason
}

func (*ClientLeaveOwner) FrameType() FrameType { return FrameClientLeaveOwner }
func (m *ClientLeaveOwner) String() string     { return text(m) }

func (m *ClientLeaveOwner) code(c *coder) {
	num(c, "alias", &m.Alias)
	enum(c, "reason", &m.Reason, LeaveMoved, LeaveDeleted)
}

// ClientUpdate brings one field. Changes also come as ClientUpdates, ClientLatest and ClientValues. If the client reads patches, a bin
// in the place of a map or list is a patch of the field's last value on the stream, here and in ClientUpdates.
type ClientUpdate struct {
	Alias uint32
	Field fields.Number
	Value []byte
}

func (*ClientUpdate) FrameType() FrameType { return FrameClientUpdate }
func (m *ClientUpdate) String() string     { return text(m) }

func (m *ClientUpdate) code(c *coder) {
	num(c, "alias", &m.Alias)
	c.field(&m.Field)
	c.value("value", &m.Value)
}

// ClientUpdates brings several fields that were set together.
type ClientUpdates struct {
	Alias  uint32
	Fields fields.Map
}

func (*ClientUpdates) FrameType() FrameType { return FrameClientUpdates }
func (m *ClientUpdates) String() string     { return text(m) }

func (m *ClientUpdates) code(c *coder) {
	num(c, "alias", &m.Alias)
	c.fields("fields", &m.Fields)
}

// ClientValues tells the owner of a session object, who has it without seeing it, the present values when its location comes into
// view, because the client may have missed earlier sets. Nothing was set just now. A broadcast field that is not in
// Fields has no value.
type ClientValues struct {
	Alias  uint32
	Serial uint16 // the object's counter of latest values, as in ClientEnter
	Fields fields.Map
}

func (*ClientValues) FrameType() FrameType { return FrameClientValues }
func (m *ClientValues) String() string     { return text(m) }

func (m *ClientValues) code(c *coder) {
	num(c, "alias", &m.Alias)
	num(c, "serial", &m.Serial)
	c.fields("fields", &m.Fields)
}

// ClientLatest brings one latest field, on the stream or in a datagram. It counts only if Serial is newer than the last one of that
// field, or else that of the entry. Serials wrap around: a is newer than b if (a - b) mod 65536 is between 1 and 32767.
type ClientLatest struct {
	Alias  uint32
	Serial uint16
	Field  fields.Number
	Value  []byte
}

func (*ClientLatest) FrameType() FrameType { return FrameClientLatest }
func (m *ClientLatest) String() string     { return text(m) }

func (m *ClientLatest) code(c *coder) {
	num(c, "alias", &m.Alias)
	num(c, "serial", &m.Serial)
	c.field(&m.Field)
	c.value("value", &m.Value)
}

// ClientLocation says that a visible or owned object has moved. Fields were set in the same bundle.
type ClientLocation struct {
	Alias    uint32
	Location do.Location
}

func (*ClientLocation) FrameType() FrameType { return FrameClientLocation }
func (m *ClientLocation) String() string     { return text(m) }

func (m *ClientLocation) code(c *coder) {
	num(c, "alias", &m.Alias)
	c.location("location", &m.Location)
}
