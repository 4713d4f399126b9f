// Package knowledge decides whether a process knows enough of a game to take some work. Pools use it for instances, and
// spread_roles for roles.
//
// A compatible release only appends declarations to a class, or replaces them by do.Gone. So of two processes, the one
// that counts more declarations in a class has all the fields and calls that the other one has.
package knowledge

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/evolve"
)

// Classes has a size for each class, by name. It describes what a process knows, or what some work needs.
type Classes map[string]uint32

// Of returns what a program with this schema knows.
func Of(s *do.Schema) Classes {
	known := make(Classes, len(s.Classes()))
	for _, c := range s.Classes() {
		known[c.Name()] = Size(c)
	}
	return known
}

// Size counts a class itself and its declarations, including inherited and removed ones.
func Size(c *do.Class) uint32 {
	size := 1 + len(evolve.Own(c))
	for _, ancestor := range c.Ancestors() {
		if ancestor != c {
			size += len(evolve.Own(ancestor))
		}
	}
	return uint32(size)
}

// Lacks returns how many of the needed classes and declarations are unknown. The processes that lack the least are
// eligible: after a rollback, none may know them all.
func (known Classes) Lacks(needed Classes) (missing uint64) {
	for name, size := range needed {
		missing += uint64(size - min(size, known[name]))
	}
	return missing
}
