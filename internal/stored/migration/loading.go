package migration

import (
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/evolve"
	"github.com/otpd/otpd/internal/class/persist"
)

// Pending returns why an offered schema cannot be merged into a cluster's although the two may be compatible, or "".
func Pending(have, offered *do.Schema) string {
	if why := PendingValues(have, offered); why != "" {
		return why
	}
	if have == nil || !have.Traits().Persistent {
		return ""
	}

	// A program may declare only some fields of a class, and none of its subclasses. So the merged schema counts.
	merged, err := evolve.Merge(evolve.Grow(have, offered), evolve.Grow(offered, have))
	if err != nil {
		return ""
	}
	if changes := LoadingChanges(have, merged); len(changes) > 0 {
		return changes[0]
	}
	return ""
}

// LoadingChanges describes the classes that stay persistent, but of which only one schema has zones load the objects.
func LoadingChanges(have, next *do.Schema) (changes []string) {
	for _, to := range next.Classes() {
		from := have.Class(to.Name())
		if from == nil {
			from = have.Class(to.Was())
		}
		if text := loadingChange(from, to); text != "" {
			changes = append(changes, text)
		}
	}
	return changes
}

// loadingChange is LoadingChanges for one class. from may be nil.
func loadingChange(from, to *do.Class) string {
	switch {
	case from == nil || !from.Traits().Persistent || !to.Traits().Persistent:
		return ""
	case persist.ComesWithZone(from) == persist.ComesWithZone(to):
		return ""
	case persist.ComesWithZone(to):
		return fmt.Sprintf("class %s is loaded with its zone from now on: "+
			"its objects appear on the map, also while their accounts are offline", to)
	}
	return fmt.Sprintf("class %s is no longer loaded with its zone, because of its field Account: "+
		"its objects leave the map, unless you add the word onmap to its do.Object", to)
}
