package placement

import (
	"slices"

	"github.com/otpd/otpd/do"
)

// Copies returns the shards that this daemon would take over if their owners were declared dead.
func (c *Core) Copies() (shards []int) {
	for i := range c.shards {
		if s := &c.shards[i]; s.phase == following && s.stage >= protected && s.parted == nil {
			shards = append(shards, s.number)
		}
	}
	return shards
}

// OnlyCopies returns the daemons whose death would restart a shard from its rows. The registry waits longer for them.
func (v View) OnlyCopies() (daemons []do.ID) {
	copies := map[int]int{}
	for _, d := range v.Daemons {
		for _, n := range slices.Concat(d.Shards, d.Copies) {
			copies[n]++
		}
	}

	for _, d := range v.Daemons {
		if slices.ContainsFunc(d.Shards, func(n int) bool { return copies[n] == 1 }) {
			daemons = append(daemons, d.ID)
		}
	}
	return daemons
}

// LastSave returns the Save that a daemon tries after it was declared dead, when the core gets no more inputs. The row
// refuses it if another daemon has claimed the shard, and a standby can still take over after it.
//
// One of several shards is not saved. The others have gone on without it: they have decided its open transactions,
// and games have been told that its objects are deleted. Bringing these back could double goods.
func (c *Core) LastSave() (Work, bool) {
	s := &c.shards[0]
	switch {
	case len(c.shards) > 1, s.phase != running && s.phase != saving:
		return Work{}, false
	case s.stage == yielded: // the standby may have served the shard, so this copy is out of date
		return Work{}, false
	}

	row := s.row()
	if s.parted == nil { // the save must not win a contest against a standby that lives
		row.Version = s.agreed()
	}
	return Work{Op: Save, Row: row}, true
}
