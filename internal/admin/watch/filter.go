package watch

import (
	"slices"

	"github.com/otpd/otpd/do"
)

// Filter selects changes or messages. Zero members match everything.
type Filter struct {
	Object do.ID    `json:"object,omitzero"`
	Class  string   `json:"class,omitempty"` // or a class that inherits from it
	Field  string   `json:"field,omitempty"`
	Parent do.ID    `json:"parent,omitzero"`
	Zone   *do.Zone `json:"zone,omitempty"` // below Parent
	Party  do.ID    `json:"party,omitzero"` // only for messages: a session or AI that has sent it, has caused it, or receives it
}

// about reports whether the filter matches an object, which is at a location or moves to one. class may be nil.
func (f *Filter) about(id do.ID, class *do.Class, at, to do.Location) bool {
	return (f.Object.IsZero() || f.Object == id) && (f.Parent.IsZero() || f.Covers(at) || f.Covers(to)) &&
		(f.Class == "" || class != nil && slices.ContainsFunc(class.Ancestors(), func(c *do.Class) bool { return c.Name() == f.Class }))
}

// Covers reports whether a location is in Parent and Zone.
func (f *Filter) Covers(l do.Location) bool {
	return l.Parent == f.Parent && (f.Zone == nil || l.Zone == *f.Zone)
}

// Matches reports whether the filter selects a change.
func (f *Filter) Matches(c *Change) bool {
	return f.about(c.ID, c.Class, c.Location, c.To.Location()) && (f.Field == "" || c.Field != nil && c.Field.Name == f.Field)
}
