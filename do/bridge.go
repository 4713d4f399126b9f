package do

import (
	"sync"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/bridge"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/tracking"
)

func init() { bridge.Do = private{} }

// private is how the packages in internal/class reach what games must not see. They document what the methods mean.
type private struct{}

// For package binding.

func (private) Bind(target any) (*shared, error) {
	in, err := bind(target)
	return (*shared)(in), err
}

func (private) BindAs(p *tracking.Plan, target any) *shared { return (*shared)(bindAs(p, target)) }
func (private) InstanceOf(o *Object) *shared                { return (*shared)(o.in) }
func (private) Registered(r *Registry) *bridge.Registry     { return &r.shared }

// For package evolve.

func (private) NewSchema(classes []decl.Class, uberdogs []Binding, step int) (*Schema, error) {
	return newSchema(classes, uberdogs, step)
}

func (private) SetSteps(r *Registry, last int, steps any) {
	r.step, r.shared.Steps = last, steps
	r.schema = sync.OnceValue(r.build)
}

func (private) Own(c *Class) []decl.Field          { return c.own }
func (private) Enforced(s *Schema) *Schema         { return s.enforced() }
func (private) Guarded(s *Schema) fields.Words     { return s.guarded() }
func (private) FingerprintedText(s *Schema) []byte { return schemaText(s, false) }
func (private) FieldLine(f *decl.Field) string     { return fieldLine(f) }

// For packages evolve and rights.

func (private) Rights(c *Class) []decl.Right { return c.rights }

// For package persist.

func (private) RowFields(c *Class) []*Field { return c.rowFields }
func (private) Ledger(c *Class) []*Field    { return c.ledger }
func (private) HasLedger(s *Schema) bool    { return s.hasLedger }
