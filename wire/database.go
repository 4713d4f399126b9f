package wire

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// Messages of the database role. Requests go to its control channel. Fields are encoded values by number, of which only db fields
// are stored (rule 140). Done.Row and the rows in answers are row versions, which grow with each write.

// DBCreate stores a new object. The sender has made its DoID.
//
//	AI, UberDOG → control database
type DBCreate struct {
	Context uint32
	DO      do.ID
	Class   uint32
	Fields  fields.Map
	Notes   []Note // for the ledger
}

func (*DBCreate) Type() Type       { return 3000 }
func (m *DBCreate) String() string { return text(m) }
func (m *DBCreate) Facts() Facts   { return Facts{Request, m.Context, m.DO, Never} }

func (m *DBCreate) code(c *coder) {
	c.about(&m.Context, &m.DO)
	c.class(&m.Class)
	c.fields("fields", &m.Fields)
	notes(c, &m.Notes)
}

// DBGet asks for fields, or for all if Fields is empty. Absent fields are left out. Answered by DBObject.
//
//	state server, AI, UberDOG → control database
type DBGet struct {
	Context uint32
	DO      do.ID
	Fields  []fields.Number
}

func (*DBGet) Type() Type       { return TypeDBGet }
func (m *DBGet) String() string { return text(m) }
func (m *DBGet) Facts() Facts   { return Facts{Request, m.Context, m.DO, Never} }

func (m *DBGet) code(c *coder) {
	c.about(&m.Context, &m.DO)
	list(c, "fields", &m.Fields, 1, plainField)
}

// DBObject is a stored object.
//
//	database → asker
type DBObject struct {
	Context uint32
	DO      do.ID
	Class   uint32
	Row     uint64
	Fields  fields.Map
}

func (*DBObject) Type() Type       { return 3015 }
func (m *DBObject) String() string { return text(m) }
func (m *DBObject) Facts() Facts   { return Facts{Answer, m.Context, m.DO, Never} }

func (m *DBObject) code(c *coder) {
	c.about(&m.Context, &m.DO)
	c.class(&m.Class)
	num(c, "row", &m.Row)
	c.fields("fields", &m.Fields)
}

// DBSet writes fields under conditions: Row, if not 0, is the row's version; Epoch, if not 0, is that of the partition; Expect
// has the present values of fields (IfEquals); and Absent fields have no value (IfEmpty). If one does not hold, nothing is
// written.
//
//	state server, AI, UberDOG → control database
type DBSet struct {
	Context uint32
	DO      do.ID
	Epoch   uint32
	Row     uint64
	Fields  fields.Map
	Delete  []fields.Number
	Expect  fields.Map
	Absent  []fields.Number
	Notes   []Note // for the ledger
}

func (*DBSet) Type() Type       { return TypeDBSet }
func (m *DBSet) String() string { return text(m) }
func (m *DBSet) Facts() Facts   { return Facts{Request, m.Context, m.DO, Never} }

func (m *DBSet) code(c *coder) {
	c.about(&m.Context, &m.DO)
	num(c, "epoch", &m.Epoch)
	num(c, "row", &m.Row)
	c.fields("fields", &m.Fields)
	list(c, "delete", &m.Delete, 1, plainField)
	c.fields("expect", &m.Expect)
	list(c, "absent", &m.Absent, 1, plainField)
	notes(c, &m.Notes)
}

// DBDelete removes an object's row.
//
//	state server, AI, UberDOG → control database
type DBDelete struct {
	Context uint32
	DO      do.ID
	Epoch   uint32
	Notes   []Note // for the ledger
}

func (*DBDelete) Type() Type       { return TypeDBDelete }
func (m *DBDelete) String() string { return text(m) }
func (m *DBDelete) Facts() Facts   { return Facts{Request, m.Context, m.DO, Never} }

func (m *DBDelete) code(c *coder) {
	c.about(&m.Context, &m.DO)
	num(c, "epoch", &m.Epoch)
	notes(c, &m.Notes)
}

// DBFind asks for the objects of a class that have a value in an indexed field, by DoID unless Order says otherwise. Answered by
// DBFound.
//
//	AI, UberDOG → control database
type DBFind struct {
	Context uint32
	Class   uint32
	Field   fields.Number
	Value   []byte
	Limit   uint32    // 0: 100
	After   do.ID     // only ids above this one: for the next page
	Order   []DBOrder // at most two, as in DBSelect; the member may be missing
}

func (*DBFind) Type() Type       { return TypeDBFind }
func (m *DBFind) String() string { return text(m) }
func (m *DBFind) Facts() Facts   { return Facts{Kind: Request, Context: m.Context} }

func (m *DBFind) code(c *coder) {
	num(c, "context", &m.Context)
	c.class(&m.Class)
	c.field(&m.Field)
	c.value("value", &m.Value)
	num(c, "limit", &m.Limit)
	c.id("after", &m.After)
	order(c, &m.Order)
}

// DBOrder orders objects by the value of an index or unique field, and objects with the same value by DoID, ascending. Objects
// without a value are left out. For the next page, Value is that of the last object and After its id.
type DBOrder struct {
	Field fields.Number
	Desc  bool
	Value []byte // nil: the first page
}

func (m *DBOrder) code(c *coder) {
	c.field(&m.Field)
	c.bool("desc", &m.Desc)
	c.value("value", &m.Value)
}

func order(c *coder, v *[]DBOrder) {
	if c.optional(len(*v) == 0) {
		list(c, "order", v, 4, nest[*DBOrder])
	}
}

// DBList asks for the objects of a class, page by page, by DoID unless Order says otherwise. Answered by DBFound.
//
//	AI, UberDOG → control database
type DBList struct {
	Context uint32
	Class   uint32
	After   do.ID     // only ids above this one: for the next page
	Limit   uint32    // 0: 100
	Order   []DBOrder // at most two, as in DBSelect; the member may be missing
}

func (*DBList) Type() Type       { return TypeDBList }
func (m *DBList) String() string { return text(m) }
func (m *DBList) Facts() Facts   { return Facts{Kind: Request, Context: m.Context} }

func (m *DBList) code(c *coder) {
	num(c, "context", &m.Context)
	c.class(&m.Class)
	c.id("after", &m.After)
	num(c, "limit", &m.Limit)
	order(c, &m.Order)
}

// DBFound answers DBFind and DBList, in order.
//
//	database → asker
type DBFound struct {
	Context uint32
	Objects []DBObject
	// Keys has, for each object and each field of the order, what it is ordered by: its value, or the key of a nocase one. The member is
	// missing unless DBSelect.Keyed asks for it.
	Keys []DBKey
	// Vacant has classes without a row in the place that DBSelect.Survey asks about. The member may be missing.
	Vacant []uint32
}

// DBKey is what an object is ordered by in one field.
type DBKey struct{ Value []byte }

func (m *DBKey) code(c *coder) { c.value("value", &m.Value) }

func (*DBFound) Type() Type       { return 5101 }
func (m *DBFound) String() string { return text(m) }
func (m *DBFound) Facts() Facts   { return Facts{Kind: Answer, Context: m.Context} }

func (m *DBFound) code(c *coder) {
	num(c, "context", &m.Context)
	list(c, "objects", &m.Objects, 6, nest[*DBObject])
	if c.optional(len(m.Keys) == 0 && len(m.Vacant) == 0) {
		list(c, "keys", &m.Keys, 2, nest[*DBKey])
	}
	vacant(c, &m.Vacant)
}

// vacant visits the result of a survey, which is the last member if there is one.
func vacant(c *coder, classes *[]uint32) {
	if c.optional(len(*classes) == 0) {
		list(c, "vacant", classes, 1, func(c *coder, class *uint32) { num(c, "class", class) })
	}
}

// DBChanged is announced on the object's record channel after a write. Its sender is the writer.
//
//	database, as the writer → the object's record
type DBChanged struct {
	DO      do.ID
	Row     uint64
	Fields  fields.Map
	Removed []fields.Number
	Gone    bool // the row was deleted
}

func (*DBChanged) Type() Type       { return 5102 }
func (m *DBChanged) String() string { return text(m) }
func (m *DBChanged) Facts() Facts   { return Facts{DO: m.DO} }

func (m *DBChanged) code(c *coder) {
	c.id("do", &m.DO)
	num(c, "row", &m.Row)
	c.fields("fields", &m.Fields)
	list(c, "removed", &m.Removed, 1, plainField)
	c.bool("gone", &m.Gone)
}

// SchemaGet asks for the cluster's schema record. Answered by SchemaRecord.
//
//	anybody → control database
type SchemaGet struct{ Context uint32 }

func (*SchemaGet) Type() Type       { return 5110 }
func (m *SchemaGet) String() string { return text(m) }
func (m *SchemaGet) Facts() Facts   { return Facts{Kind: Request, Context: m.Context} }
func (m *SchemaGet) code(c *coder)  { num(c, "context", &m.Context) }

// SchemaSet merges a schema into the cluster's. Answered by SchemaRecord, or by Failed with the first difference.
//
//	AI, daemon → control database
type SchemaSet struct {
	Context uint32
	Text    []byte
}

func (*SchemaSet) Type() Type       { return TypeSchemaSet }
func (m *SchemaSet) String() string { return text(m) }
func (m *SchemaSet) Facts() Facts   { return Facts{Kind: Request, Context: m.Context} }

func (m *SchemaSet) code(c *coder) {
	num(c, "context", &m.Context)
	c.bytes("text", &m.Text)
}

// SchemaRecord is the cluster's schema. It is also announced to all roles when it has changed. Version 0 means that there is none
// yet.
//
//	database → asker, and all roles
type SchemaRecord struct {
	Context    uint32
	Version    uint32
	Text       []byte
	Partitions uint16 // created objects get the partitions 1 to Partitions
}

func (*SchemaRecord) Type() Type       { return 5112 }
func (m *SchemaRecord) String() string { return text(m) }
func (m *SchemaRecord) Facts() Facts   { return Facts{Kind: Answer, Context: m.Context} }

func (m *SchemaRecord) code(c *coder) {
	num(c, "context", &m.Context)
	num(c, "version", &m.Version)
	c.bytes("text", &m.Text)
	num(c, "partitions", &m.Partitions)
}

// Queries with conditions.

// DBSelect asks for a page of the objects of a class that meet all conditions, as DBList does. DBFound answers it. With Count, or
// with an object to rank, DBCounted answers it, and After and Limit are ignored.
//
//	AI, UberDOG → control database
type DBSelect struct {
	Context uint32
	Class   uint32
	Where   []DBCondition
	Order   []DBOrder // at most two: the second orders the objects that have the same value of the first
	After   do.ID
	Limit   uint32 // 0: 100
	Count   bool   // how many objects meet the conditions
	Rank    do.ID  // the place of this object among them, from 1; CodeNoObject if it has none

	// Backward reverses the whole order, that of ids included, for the page before After. Without After it gives the last page.
	Backward bool
	// Keyed asks for DBFound.Keys. The member may be missing.
	Keyed bool
	// Survey asks for DBFound.Vacant, in a select of a place. The member may be missing.
	Survey bool
}

func (*DBSelect) Type() Type       { return TypeDBSelect }
func (m *DBSelect) String() string { return text(m) }
func (m *DBSelect) Facts() Facts   { return Facts{Kind: Request, Context: m.Context} }

func (m *DBSelect) code(c *coder) {
	num(c, "context", &m.Context)
	c.class(&m.Class)
	list(c, "where", &m.Where, 4, nest[*DBCondition])
	list(c, "order", &m.Order, 4, nest[*DBOrder])
	c.id("after", &m.After)
	num(c, "limit", &m.Limit)
	c.bool("count", &m.Count)
	c.id("rank", &m.Rank)
	c.bool("backward", &m.Backward)
	if c.optional(!m.Keyed && !m.Survey) {
		c.bool("keyed", &m.Keyed)
	}
	if c.optional(!m.Survey) {
		c.bool("survey", &m.Survey)
	}
}

// DBCondition compares an index or unique field with a value, which need not be within the field's limits. An object without a value
// meets no condition.
type DBCondition struct {
	Field fields.Number
	Is    Comparison
	Value []byte
}

func (m *DBCondition) code(c *coder) {
	c.field(&m.Field)
	enum(c, "is", &m.Is, Equal, Prefix)
	c.value("value", &m.Value)
}

// Comparison says how the value of a field relates to that of a condition.
type Comparison uint8

// The comparisons.
const (
	Equal          Comparison = 1
	Less           Comparison = 2
	LessOrEqual    Comparison = 3
	Greater        Comparison = 4
	GreaterOrEqual Comparison = 5
	Prefix         Comparison = 6 // the string begins with the value
)

// String is the operator of SQL: "=", "<", "<=", ">" or ">=". It is "prefix" for Prefix, and empty for any other number.
func (c Comparison) String() string {
	if c > Prefix {
		return ""
	}
	return [...]string{"", "=", "<", "<=", ">", ">=", "prefix"}[c]
}

// DBCounted answers a DBSelect that counts or ranks.
//
//	database → asker
type DBCounted struct {
	Context uint32
	Count   uint64
}

func (*DBCounted) Type() Type       { return 5091 }
func (m *DBCounted) String() string { return text(m) }
func (m *DBCounted) Facts() Facts   { return Facts{Kind: Answer, Context: m.Context} }

func (m *DBCounted) code(c *coder) {
	num(c, "context", &m.Context)
	num(c, "count", &m.Count)
}

// A transaction changes several stored objects, all or none. The database role passes it on to the State of its first object, which
// coordinates a two-phase commit: see Prepare. Whoever misses the end asks for the outcome (DBOutcome, DBDecided).

// DBTransact asks for a transaction. Done answers it when the States have applied it. Failed names the object at fault, and with
// CodeConflict has the present values of the compared fields. Tx is random. A transaction that is sent again has the same Tx, and
// is done only once. If the second attempt fails, the first may still have succeeded: see DBOutcome.
// The database role passes it on to the first object.
//
//	AI, UberDOG → the first object, or control database
type DBTransact struct {
	Context uint32
	Tx      do.ID
	Parts   []DBPart
	Rows    []DBWrite // inserted and removed with the parts, as by a Bundle
	By      []Cause
}

func (*DBTransact) Type() Type       { return TypeDBTransact }
func (m *DBTransact) String() string { return text(m) }
func (m *DBTransact) Facts() Facts   { return Facts{Kind: Request, Context: m.Context} }

func (m *DBTransact) code(c *coder) {
	num(c, "context", &m.Context)
	c.id("tx", &m.Tx)
	list(c, "parts", &m.Parts, 6, nest[*DBPart])
	if c.optional(len(m.Rows) == 0 && len(m.By) == 0) {
		list(c, "rows", &m.Rows, 7, nest[*DBWrite])
	}
	causedBy(c, &m.By)
}

// DBPart is what a transaction does to one object: it sets Fields, which must be db fields, if Row, Expect and Absent hold as in
// DBSet. Without Fields it only compares.
type DBPart struct {
	DO     do.ID
	Row    uint64
	Fields fields.Map
	Expect fields.Map
	Absent []fields.Number
}

func (m *DBPart) code(c *coder) {
	c.id("do", &m.DO)
	num(c, "row", &m.Row)
	c.fields("fields", &m.Fields)
	c.fields("expect", &m.Expect)
	list(c, "absent", &m.Absent, 1, plainField)
}

// DBOutcome asks for the outcome of a transaction. DBDecided answers it. Asking for a transaction that is not committed
// yet aborts it.
//
//	asker, state server → control database
type DBOutcome struct {
	Context uint32
	Tx      do.ID
}

func (*DBOutcome) Type() Type       { return TypeDBOutcome }
func (m *DBOutcome) String() string { return text(m) }
func (m *DBOutcome) Facts() Facts   { return Facts{Kind: Request, Context: m.Context} }

func (m *DBOutcome) code(c *coder) {
	num(c, "context", &m.Context)
	c.id("tx", &m.Tx)
}

// DBDecided answers DBOutcome.
//
//	database → asker
type DBDecided struct {
	Context   uint32
	Tx        do.ID
	Committed bool
}

func (*DBDecided) Type() Type       { return 5105 }
func (m *DBDecided) String() string { return text(m) }
func (m *DBDecided) Facts() Facts   { return Facts{Kind: Answer, Context: m.Context} }

func (m *DBDecided) code(c *coder) {
	num(c, "context", &m.Context)
	c.id("tx", &m.Tx)
	c.bool("committed", &m.Committed)
}
