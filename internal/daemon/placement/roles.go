package placement

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/sys/backoff"
)

// Role is a role of a game, as a daemon sees it.
type Role struct {
	Name    string
	Holder  do.ID   // the process that has it; zero: none
	Movable bool    // the holder is a daemon that would give it up
	Takers  []do.ID // the other daemons that wait for it, and would take it now

	Releases []Program // of the daemons whose game has this role
	Outsider string    // the highest rank of its processes outside of daemons
	// Uses says of each Contested class whether the holder runs an object of it. nil: the holder has not told.
	Uses map[string]bool
}

// RoleView is what a daemon knows of the roles of a cluster.
type RoleView struct {
	Roles   []Role  // sorted by name
	Daemons []do.ID // sorted
	Settled bool    // all daemons have told what they have, and each shard has an owner
	Owner   do.ID   // of the world, if that is one shard
	Wary    []do.ID // the daemons to which no running role is to move: see Bidder.Wary
}

// RoleMove is the leader's order to move a role.
type RoleMove struct {
	Role     string
	From, To do.ID
}

const (
	// calmTime is how long the same daemons have to be there before a role moves. Daemons often start or stop together.
	calmTime = 3 * time.Second
	// A role that stays at its daemon after an attempt to move it, or comes back, rests there, twice as long each time.
	// So a daemon that keeps crashing does not keep pulling it over.
	minRest, maxRest = 30 * time.Second, 16 * time.Minute
)

// Spreader chooses the roles that the leader moves. It only says where a role should run: the State of partition 0
// sees to it that each has one process. The zero value is ready to use. It has one owner.
type Spreader struct {
	daemons []do.ID
	calmAt  time.Duration
	rests   map[roleAt]rest
}

type roleAt struct {
	name   string
	daemon do.ID
}

type rest struct{ until, length time.Duration }

// Next returns the move that is due. It is called regularly, but not while a move is under way.
func (s *Spreader) Next(now time.Duration, v RoleView) (RoleMove, bool) {
	free := slices.ContainsFunc(v.Roles, func(r Role) bool { return r.Holder.IsZero() && len(r.Takers) > 0 })
	if free || !v.Settled || !slices.Equal(v.Daemons, s.daemons) {
		s.daemons = v.Daemons
		s.calmAt = now + calmTime
	}
	if now < s.calmAt {
		return RoleMove{}, false
	}

	move, ok := v.bestMove(func(r Role) bool { return r.Movable && now >= s.rests[roleAt{r.Name, r.Holder}].until })
	if ok {
		s.rest(now, roleAt{move.Role, move.From})
	}
	return move, ok
}

func (s *Spreader) rest(now time.Duration, role roleAt) {
	if s.rests == nil {
		s.rests = map[roleAt]rest{}
	}
	maps.DeleteFunc(s.rests, func(_ roleAt, r rest) bool { return now >= r.until+maxRest })

	length := backoff.Doubling{First: minRest, Max: maxRest}.Next(s.rests[role].length)
	s.rests[role] = rest{until: now + length, length: length}
}

// bestMove returns the move that closes the widest gap between two daemons. A gap of one role stays, unless the other
// daemon knows more of the role. So each move improves the cluster, and moves come to an end. A cluster's only role
// goes to the owner of the world instead.
func (v RoleView) bestMove(may func(Role) bool) (best RoleMove, ok bool) {
	load, widest := v.load(), 1
	for _, r := range v.Roles {
		if !may(r) || (r.Uses == nil && len(r.Contested()) > 0) {
			continue
		}

		lacks := r.lacks()
		takers := slices.DeleteFunc(r.eligible(), func(id do.ID) bool {
			return lacks[id] > lacks[r.Holder] || slices.Contains(v.Wary, id)
		})
		if len(takers) == 0 {
			continue
		}
		if len(v.Roles) == 1 && slices.Contains(takers, v.Owner) {
			return RoleMove{Role: r.Name, From: r.Holder, To: v.Owner}, true
		}

		to := leastLoaded(takers, load)
		gap := load[r.Holder] - load[to]
		if lacks[to] < lacks[r.Holder] {
			gap++
		}
		if gap > widest {
			best = RoleMove{Role: r.Name, From: r.Holder, To: to}
			widest = gap
		}
	}
	return best, widest > 1
}

// Heirs returns the daemon that should get each role if its holder ends. The roles of one holder are shared out, so
// that they need not move a second time. A cluster's only role has no heir, because it follows the world.
func (v RoleView) Heirs() map[string]do.ID {
	if len(v.Roles) == 1 {
		return nil
	}

	heirs := map[string]do.ID{}
	loadAfter := map[do.ID]map[do.ID]int{} // by the holder that has ended
	for _, r := range v.Roles {
		takers := r.eligible()
		if len(takers) == 0 {
			continue
		}
		if loadAfter[r.Holder] == nil {
			loadAfter[r.Holder] = v.load()
		}

		heir := leastLoaded(takers, loadAfter[r.Holder])
		heirs[r.Name] = heir
		loadAfter[r.Holder][heir]++
	}
	return heirs
}

// load counts the roles of each process.
func (v RoleView) load() map[do.ID]int {
	load := map[do.ID]int{}
	for _, r := range v.Roles {
		load[r.Holder]++
	}
	return load
}

func leastLoaded(daemons []do.ID, load map[do.ID]int) do.ID {
	return slices.MinFunc(daemons, func(a, b do.ID) int { return cmp.Or(load[a]-load[b], a.Compare(b)) })
}
