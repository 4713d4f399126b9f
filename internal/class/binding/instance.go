// Package binding is a repository's side of a game's Go objects. An [Instance] puts an object into a repository,
// applies the cluster's values and finds changes. A [Behaviour] calls the object's handlers.
package binding

import (
	"fmt"
	"reflect"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/bridge"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/class/tracking"
	"github.com/otpd/otpd/internal/messagekind"
)

// private is what this package needs of the unexported parts of package do. See package bridge.
var private = bridge.Do.(interface {
	Bind(target any) (*shared, error)
	BindAs(p *tracking.Plan, target any) *shared
	InstanceOf(o *do.Object) *shared
	Registered(r *do.Registry) *bridge.Registry
})

type shared = bridge.Instance[do.Object, do.ID, do.Class, do.Field, do.Location, do.Channel, do.Version]

// Instance is a do.Object as its repository sees it: what the cluster knows of it, and where its Go values are. It also
// has the methods of [tracking.Values]. It is owned by the repository's loop.
type Instance shared

// Link is the repository behind a do.Object.
type Link = bridge.Link[do.Object, do.Field, do.Location, do.Channel]

// Bind makes target, a pointer to a class or behaviour struct, an object, unless it is one already. Unlike do.New it
// does not change the Go values, except that nil maps become empty ones, so that they can be written to.
func Bind(target any) (*Instance, error) {
	in, err := private.Bind(target)
	return (*Instance)(in), err
}

// InstanceOf returns the instance of an object, nil if it was never bound.
func InstanceOf(o *do.Object) *Instance { return (*Instance)(private.InstanceOf(o)) }

// Object returns the Object that is passed to links.
func (in *Instance) Object() *do.Object { return in.Self }

// Attach puts the object into a repository. c is its class in the cluster's schema, which the repository has compared
// with that of the Go type. With nil the class of the Go type is kept.
func (in *Instance) Attach(id do.ID, c *do.Class, link Link) {
	in.ID, in.Link = id, link
	if sender, ok := link.(messagekind.Sender); ok {
		in.Sender = sender
	}
	in.SetClass(c)
}

// Detach removes the object from its repository. It keeps its id and values, and can only be read.
func (in *Instance) Detach() { in.Link = nil }

// SetLocation sets where the object is.
func (in *Instance) SetLocation(l do.Location) { in.Location = l }

// SetOwner sets the owner of the object.
func (in *Instance) SetOwner(c do.Channel) { in.Owner = c }

// SetVersion sets the version of this view.
func (in *Instance) SetVersion(v do.Version) { in.Version = v }

// SetClass gives the instance its class in the cluster's schema, as Attach does. If that has longer types than the Go
// type, all encoded values that the instance takes and returns have these. A nil class changes nothing. If c is a
// subclass, the instance uses its field numbers.
func (in *Instance) SetClass(c *do.Class) {
	if c == nil || c == in.Class {
		return
	}

	before := in.Class
	in.Class = c

	p := numberedAs(in.Plan, c)
	in.Refit(p, fitOf(p, c), func(n fields.Number) *fields.Type {
		if f := before.Field(n); f != nil {
			return f.Type
		}
		return nil
	})
}

// fitOf compares c, the class in the cluster's schema, with the class of a plan that has the same field numbers.
func fitOf(p *tracking.Plan, c *do.Class) tracking.Fit {
	if c.Fingerprint() == p.Class.(*do.Class).Fingerprint() {
		return tracking.Same
	}

	differ := func(a, b *fields.Type) bool { return a != nil && b != nil && !a.Bare().Equal(b.Bare()) }
	for i := range p.Members {
		own := fieldOf(&p.Members[i])
		if f := c.Field(own.Number); f != nil && (differ(f.Type, own.Type) || differ(f.Reply, own.Reply)) {
			return tracking.Longer
		}
	}
	return tracking.Compatible
}

// numberedAs returns the plan with the numbers that its fields have in c, which is its class or a subclass. They differ
// in a subclass with several parents. The order of the members stays, because C3 keeps the order of a parent's
// ancestors.
func numberedAs(p *tracking.Plan, c *do.Class) *tracking.Plan {
	if c.Name() == p.Class.(*do.Class).Name() && !p.Renumbered {
		return p
	}

	q := p
	for i := range p.Members {
		f := fieldOf(&p.Members[i])
		level := slices.IndexFunc(c.Ancestors(), func(a *do.Class) bool { return a.Name() == f.Class.Name() })
		n, err := fields.NewNumber(level, f.Number.Index())
		if level < 0 || err != nil {
			return p // c is no subclass
		}
		if n == f.Number {
			continue
		}

		if q == p {
			q = new(*p)
			q.Members, q.Renumbered = slices.Clone(p.Members), true
		}
		f = new(*f)
		f.Number = n
		q.Members[i].Field, q.Members[i].Number = f, n
	}
	return q
}

// fieldOf returns the field that a member of a Go type declares.
func fieldOf(m *tracking.Member) *do.Field { return m.Field.(*do.Field) }

// declared returns the field whose limits apply to sent values: the cluster's, once the object is in a repository.
func (in *Instance) declared(m *tracking.Member) *do.Field {
	if f := in.Class.Field(m.Number); f != nil {
		return f
	}
	return fieldOf(m)
}

// narrowed returns a value or an argument of the cluster's field as the Go type of m has it.
func (in *Instance) narrowed(m *tracking.Member, value []byte) []byte {
	if !in.Longer() {
		return value
	}
	return tracking.Reshaped(fieldOf(m), in.declared(m), value, nil)
}

// EachChanged calls fn with each state field that Changed would append. The value is valid until fn returns. err says
// that the type refuses the value.
func (in *Instance) EachChanged(fn func(f *do.Field, value []byte, err error)) {
	tracking.EachChanged(&in.Values, tracking.All, fn)
}

// EachChangedIn is EachChanged for the fields of a scope.
func (in *Instance) EachChangedIn(scope tracking.Scope, fn func(f *do.Field, value []byte, err error)) {
	tracking.EachChanged(&in.Values, scope, fn)
}

// Position returns X and Y of the present Go value of f, the field with the keyword position, rounded as by its
// encoding. ok is false if the Go type has no such field, or if the value cannot be encoded.
func (in *Instance) Position(f *do.Field) (x, y float64, ok bool) {
	if x, y, ok := in.PlainPosition(); ok {
		return x, y, true
	}

	value, _ := in.Value(f.Number)
	return fieldset.Position(f, value)
}

// CheckDefaults refuses an object that was not made by do.New, if a field has Go's zero value instead of its default.
// Of a row, only the db fields count.
func (in *Instance) CheckDefaults(row bool) error {
	for i := range in.Plan.Members {
		f := fieldOf(&in.Plan.Members[i])
		if f.Default == nil || (row && !f.Keywords.Has(fields.DB)) || !in.MissesDefault(i) {
			continue
		}
		return fmt.Errorf("%w: %s is zero although it has default=%s: a struct literal and new ignore defaults, "+
			"so make the object with do.New", do.ErrOverlooked, f, f.Type.AppendText(nil, f.Default))
	}
	return nil
}

// ShallowCopy returns another object with the present values as its saved ones, and with the same maps and slices.
func (in *Instance) ShallowCopy() *Instance {
	target := reflect.New(in.GoType())
	target.Elem().Set(reflect.ValueOf(in.Target()).Elem())

	c := (*Instance)(private.BindAs(in.Plan, target.Interface()))
	c.MarkSaved()
	return c
}
