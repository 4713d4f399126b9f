package wire

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// Requests to read, set and delete fields, and messages about changes.

// GetField asks for one field. An absent field is an error. Answered by GetFieldsResp.
//
//	anybody → the object
type GetField struct {
	Context uint32
	DO      do.ID
	Field   fields.Number
}

func (*GetField) Type() Type       { return 2010 }
func (m *GetField) String() string { return text(m) }
func (m *GetField) Facts() Facts   { return Facts{Request, m.Context, m.DO, WhileSaving} }

func (m *GetField) code(c *coder) {
	c.about(&m.Context, &m.DO)
	c.field(&m.Field)
}

// GetFields asks for several fields. Absent ones are left out of the answer. An invalid one fails the whole request.
//
//	anybody → the object
type GetFields struct {
	Context uint32
	DO      do.ID
	Fields  []fields.Number
}

func (*GetFields) Type() Type       { return 2012 }
func (m *GetFields) String() string { return text(m) }
func (m *GetFields) Facts() Facts   { return Facts{Request, m.Context, m.DO, WhileSaving} }

func (m *GetFields) code(c *coder) {
	c.about(&m.Context, &m.DO)
	list(c, "fields", &m.Fields, 1, plainField)
}

// GetFieldsResp answers GetField and GetFields, ascending by number.
//
//	state server → asker
type GetFieldsResp struct {
	Context uint32
	DO      do.ID
	Version do.Version
	Fields  fields.Map
	Now     uint16 // as in Done: that of Fields
}

func (*GetFieldsResp) Type() Type       { return 2013 }
func (m *GetFieldsResp) String() string { return text(m) }
func (m *GetFieldsResp) Facts() Facts   { return Facts{Answer, m.Context, m.DO, Never} }

func (m *GetFieldsResp) code(c *coder) {
	c.about(&m.Context, &m.DO)
	c.version(&m.Version)
	c.fields("fields", &m.Fields)
	num(c, "now", &m.Now)
}

// GetAll asks for all stored fields. Answered by GetAllResp.
//
//	anybody → the object
type GetAll struct {
	Context uint32
	DO      do.ID
}

func (*GetAll) Type() Type       { return 2014 }
func (m *GetAll) String() string { return text(m) }
func (m *GetAll) Facts() Facts   { return Facts{Request, m.Context, m.DO, WhileSaving} }
func (m *GetAll) code(c *coder)  { c.about(&m.Context, &m.DO) }

// GetAllResp answers GetAll.
//
//	state server → asker
type GetAllResp struct {
	Context uint32
	Entry   Entry
}

func (*GetAllResp) Type() Type       { return 2015 }
func (m *GetAllResp) String() string { return text(m) }
func (m *GetAllResp) Facts() Facts   { return Facts{Answer, m.Context, m.Entry.DO, Never} }

func (m *GetAllResp) code(c *coder) {
	num(c, "context", &m.Context)
	c.nested("entry", &m.Entry)
}

// SetFields sets fields of one object, all or nothing. Events are sent and not stored. Row is set only in the last
// writes of an AI that was cut off. Such a write is accepted only if the object is not alive again and its row has the version
// that GetAllResp returned, or these values already. Otherwise it is refused (Conflict), because the next life did not start with
// it.
//
// Had is fieldset.Had of the values that the writer knew. If the fields have others now, the set is refused (Conflict),
// and Failed has the present ones.
//
//	AI, agent for a client → the object
type SetFields struct {
	Context uint32
	DO      do.ID
	Fields  fields.Map
	Serial  uint16 // all fields are latest ones; Done repeats Serial
	Latest  bool   // Done follows when the values are in the database (Commit)
	Durable bool   // of a last write: see above; otherwise 0
	Row     uint32 // of a last write: see above; 0 of any other
	Had     uint32 // 0: not compared
	By      []Cause
}

func (*SetFields) Type() Type       { return TypeSetFields }
func (m *SetFields) String() string { return text(m) }
func (m *SetFields) Facts() Facts   { return Facts{Request, m.Context, m.DO, WhileSaving} }

func (m *SetFields) code(c *coder) {
	c.about(&m.Context, &m.DO)
	c.fields("fields", &m.Fields)
	num(c, "serial", &m.Serial)
	c.bool("latest", &m.Latest)
	c.bool("durable", &m.Durable)
	num(c, "row", &m.Row)
	num(c, "had", &m.Had)
	causedBy(c, &m.By)
}

// ReviewFields asks an AI to review a set that has a field with the keyword review. Moleculars are replaced by their parts.
// The AI sets what it accepts and answers the writer with an OpReply in the same bundle. If Context is 0, the writer is told
// only of a refusal.
//
//	state server, as the writer → the object's AI
type ReviewFields struct {
	Context uint32 // of the SetFields
	DO      do.ID
	Fields  fields.Map
}

func (*ReviewFields) Type() Type       { return 5026 }
func (m *ReviewFields) String() string { return text(m) }
func (m *ReviewFields) Facts() Facts   { return Facts{Part, m.Context, m.DO, Never} }

func (m *ReviewFields) code(c *coder) {
	c.about(&m.Context, &m.DO)
	c.fields("fields", &m.Fields)
}

// SendFields brings events or values of an object to the receivers that it is addressed to and to nobody else. No State stores
// them or gives them a version. A session ignores them unless it knows the object. An UberDOG answers with Done.
//
//	anybody → UberDOG, session, AI
type SendFields struct {
	Context uint32 // 0 except to an UberDOG
	DO      do.ID
	Fields  fields.Map
}

func (*SendFields) Type() Type       { return TypeSendFields }
func (m *SendFields) String() string { return text(m) }
func (m *SendFields) Facts() Facts   { return Facts{Request, m.Context, m.DO, Never} }

func (m *SendFields) code(c *coder) {
	c.about(&m.Context, &m.DO)
	c.fields("fields", &m.Fields)
}

// Update tells location, AI and owner of a set in one message with all its fields. Whoever forwards it to clients selects the
// fields by keyword. Its sender is the writer.
//
//	state server, as the writer → location, AI, owner; with a grid, edges or open zones the children of the object
type Update struct {
	DO      do.ID
	Version do.Version
	Fields  fields.Map
	Serial  uint16 // the object's counter of latest values, with Latest
	Latest  bool
}

func (*Update) Type() Type       { return 5001 }
func (m *Update) String() string { return text(m) }
func (m *Update) Facts() Facts   { return Facts{DO: m.DO} }

func (m *Update) code(c *coder) {
	c.id("do", &m.DO)
	c.version(&m.Version)
	c.fields("fields", &m.Fields)
	num(c, "serial", &m.Serial)
	c.bool("latest", &m.Latest)
}

// DeleteFields resets fields to their declared defaults and removes ram fields. Other required fields are refused.
//
//	AI → the object
type DeleteFields struct {
	Context uint32
	DO      do.ID
	Fields  []fields.Number
	Durable bool   // Done follows when the change is in the database (Commit)
	Row     uint32 // of a last write: see SetFields
	Had     uint32 // as in SetFields
	By      []Cause
}

func (*DeleteFields) Type() Type       { return 2031 }
func (m *DeleteFields) String() string { return text(m) }
func (m *DeleteFields) Facts() Facts   { return Facts{Request, m.Context, m.DO, WhileSaving} }

func (m *DeleteFields) code(c *coder) {
	c.about(&m.Context, &m.DO)
	list(c, "fields", &m.Fields, 1, plainField)
	c.bool("durable", &m.Durable)
	num(c, "row", &m.Row)
	num(c, "had", &m.Had)
	causedBy(c, &m.By)
}
