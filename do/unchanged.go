package do

import (
	"unsafe"

	"github.com/otpd/otpd/do/internal/shadow"
)

// Unchanged reports whether the copies alone show that Skim and Removed would find nothing. With kept, neither would Changed.
func (in *Instance) Unchanged(kept bool) bool {
	if in.copies == nil || in.unsets {
		return false
	}
	for n := range in.plan.groups {
		if g := &in.plan.groups[n]; (kept || !g.kept) && !in.likeCopy(n, g) {
			return false
		}
	}
	return true
}

// Prefetch reads the start of the Go value and of its copies, so that they are in the processor's cache. The result means nothing.
func (in *Instance) Prefetch() byte {
	if in.copies == nil {
		return 0
	}
	return *(*byte)(in.base) + *(*byte)(in.copies)
}

// likeCopy reports whether the n-th group has a valid copy, and equals it.
func (in *Instance) likeCopy(n int, g *group) bool {
	if in.copies == nil || !*(*bool)(unsafe.Add(in.copies, n)) {
		return false
	}
	copied, value := unsafe.Add(in.copies, g.copyAt), unsafe.Add(in.base, g.at)
	return g.same == nil && shadow.SameMemory(copied, value, g.size) || g.same != nil && g.same(copied, value)
}
