package sim

import (
	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/wire"
)

// failover makes the database go back: a replica stops following, and is promoted some transactions later. The oracles allow no
// acknowledged write to be lost, so it happens only where the database role can repair it: the role has been the only writer since,
// and knows the outcome of its last transaction.
type failover struct {
	role    *databaseRole // that has run the last batch, and knows its outcome
	behind  *databaseRole // the only writer since the replica stopped following
	replica *database.Memory
}

// sure notes whether the role knows the number that the database has.
func (f *failover) sure(d *databaseRole, knows bool) {
	if f.role = nil; knows && !d.gone {
		f.role = d
	}
}

// perhaps is called before a batch.
func (f *failover) perhaps(sv *servers, d *databaseRole) {
	switch w := sv.w; {
	case !sv.unreliable() || f.role != d || !w.chance(12):
	case f.behind != d:
		f.behind, f.replica = d, sv.backend.Snapshot()
	default:
		w.count.DatabaseWentBack++
		w.record("the database goes back", "", "", wire.Message{})
		sv.backend.Restore(f.replica)
		f.behind = nil
	}
}
