package database

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/migration"
)

// Grown returns the schema of a cluster after it has taken an offered one with longer structs or arrays: see do.Grow. It returns
// nil if no type is longer, or if the two contradict each other in another way.
//
// Values in memory do not follow such a change. So the schema is for Replacer.Replace, while no daemon uses the database.
func Grown(have, offered *do.Schema) *do.Schema {
	longer := do.Grow(have, offered)
	if longer == have {
		return nil
	}
	merged, _ := do.Merge(longer, do.Grow(offered, longer))
	return merged
}

// whatToDo returns what follows the first difference in the refusal of a schema.
func whatToDo(have, offered *do.Schema) string {
	if migration.PendingSteps(have, offered) != "" {
		return ". Stop the daemon and run the game's own program with its --data or --db, as in: mygame migrate up --replace --data otpd-data"
	}
	if migration.Pending(have, offered) != "" {
		return ". Stop the daemon and run otpd migrate up --replace with the new schema, which carries the values over"
	}
	if Grown(have, offered) != nil {
		return ". Stop the daemon and run otpd migrate up --grow with the new schema, which keeps all values"
	}
	return ". Leave that field as it was, and append another; or stop the daemon and run otpd migrate up --replace with the new schema" +
		migration.Hint(have, offered)
}
