package tables

import (
	"fmt"
	"math"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/internal/repository/aicore"
)

// shelf has the tables of one repository. It belongs to the repository's loop.
type shelf struct {
	keepers []anyKeeper
	index   map[any]int // of keepers, by their *Table
	newest  *edition    // nil after a change
}

// anyKeeper is a keeper of any type.
type anyKeeper interface {
	// at returns the *content that is in force at a time, and until when. Both times are unix nanoseconds.
	at(now int64) (content any, until int64)
}

// edition has the version of each table that is in force for a while. A handler keeps the first one that it reads.
type edition struct {
	contents []any // in the order of shelf.keepers
	until    int64
}

// forever is the end of a version that none follows.
const forever = math.MaxInt64

// Watch and Committed make a shelf a feature of the engine, so that it is found by its repository.
func (*shelf) Watch(*aicore.Write)   {}
func (*shelf) Committed([]aicore.Op) {}

// shelfOf returns the shelf of a repository, which it makes at the first call.
func shelfOf(core *aicore.State) *shelf {
	s, ok := aicore.FindFeature[*shelf](core)
	if !ok {
		s = &shelf{index: map[any]int{}}
		core.AddFeature(s)
	}
	return s
}

// edition returns the edition of the running handler, or outside of handlers the one that is in force.
func (s *shelf) edition(core *aicore.State) *edition {
	pinned := core.Pinned()
	if pinned != nil && *pinned != nil {
		return (*pinned).(*edition)
	}

	if s.newest == nil || (s.newest.until != forever && core.Config.Now() >= s.newest.until) {
		s.newest = &edition{until: forever}
		now := core.Config.Now()
		for _, k := range s.keepers {
			content, until := k.at(now)
			s.newest.contents = append(s.newest.contents, content)
			s.newest.until = min(s.newest.until, until)
		}
	}

	if pinned != nil {
		*pinned = s.newest
	}
	return s.newest
}

// keeperIn returns the table's keeper in a repository, and its place on the shelf.
func (t *Table[K, T]) keeperIn(r *ai.Repository) (k *keeper[K, T], place int) {
	s := shelfOf(aicore.Of(r))
	place, ok := s.index[t]
	if !ok {
		panic(fmt.Errorf("tables: %s is not registered: call its method Register with the game's classes", t.name))
	}
	return s.keepers[place].(*keeper[K, T]), place
}

// inForce returns the rows that the running handler sees.
func (t *Table[K, T]) inForce(r *ai.Repository) *content[K, T] {
	k, place := t.keeperIn(r)
	return k.shelf.edition(k.core).contents[place].(*content[K, T])
}
