package tracking

import (
	"slices"
	"unsafe"

	"github.com/otpd/otpd/fields"
)

// Scope says which state fields a comparison looks at. Each field is in one of the four scopes below.
type Scope uint8

// The scopes.
const (
	Steps  Scope = 1 << iota // latest fields, positions and inputs
	Memory                   // other fields without db
	Stored                   // other db fields
	Large                    // other db fields that were found unchanged, and then had more than largeBytes

	All = Steps | Memory | Stored | Large
)

// largeBytes is the size of the largest map or list that counts as Stored, which is about a dozen numbers with their
// keys. Values without maps and lists are compared much faster, and may be flatFactor times as large.
const (
	largeBytes = 128
	flatFactor = 8
)

// ScopeOf returns the scope of a field with some keywords, while its value is small.
func ScopeOf(k fields.Keyword) Scope {
	switch {
	case k.Any(fields.Latest | fields.Position | fields.Input):
		return Steps
	case k.Has(fields.DB):
		return Stored
	}
	return Memory
}

// HasLarge reports whether a field is in the scope Large.
func (vs *Values) HasLarge() bool {
	return vs.copies != nil && slices.Contains(unsafe.Slice((*Scope)(vs.copies), len(vs.Plan.groups)), Large)
}

// scopeOfCopy returns the scope of a group whose values are saved. A list that decides who sees what is never Large,
// and neither is a do.Map.
func (vs *Values) scopeOfCopy(g *group) Scope {
	large := g.size > largeBytes*flatFactor
	if g.same != nil {
		large = len(vs.saved(g.first)) > largeBytes && vs.Plan.Members[g.first].Content == nil
	}

	if large && g.scope == Stored && !vs.Plan.Members[g.first].Keywords.Has(fields.Watch) {
		return Large
	}
	return g.scope
}
