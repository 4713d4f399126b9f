package wire

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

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
	// Keyed asks for DBFound.Keys. The member may be missing; since BusProtocol 3.
	Keyed bool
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
	if c.optional(!m.Keyed) {
		c.bool("keyed", &m.Keyed)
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
	Prefix         Comparison = 6 // the string begins with the value; since BusProtocol 3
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
