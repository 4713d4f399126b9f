package do

import (
	"unsafe"

	"github.com/otpd/otpd/do/internal/shadow"
)

// Unchanged is for otpd's own packages, and may change with any release. It reports whether the copies show that Skim and Removed find nothing.
func (in *Instance) Unchanged() bool {
	if in.copies == nil || in.unsets {
		return false
	}
	for n := range in.plan.groups {
		if g := &in.plan.groups[n]; !g.kept && !in.likeCopy(n, g) {
			return false
		}
	}
	return true
}

// likeCopy reports whether the n-th group has a valid copy, and equals it.
func (in *Instance) likeCopy(n int, g *group) bool {
	if in.copies == nil || !*(*bool)(unsafe.Add(in.copies, n)) {
		return false
	}
	copied, value := unsafe.Add(in.copies, g.copyAt), unsafe.Add(in.base, g.at)
	return g.same == nil && shadow.SameMemory(copied, value, g.size) || g.same != nil && g.same(copied, value)
}
