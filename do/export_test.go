package do

import "reflect"

// For the tests in package do_test.
const (
	Kinds   = kinds
	MaxText = maxText
)

// ForgetPlan has the next registration of a type read it again.
func ForgetPlan(rt reflect.Type) { plans.Delete(rt) }

// SchemaOf returns the schema that a class is a part of.
func SchemaOf(c *Class) *Schema { return c.schema }
