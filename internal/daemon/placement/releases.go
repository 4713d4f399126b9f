package placement

import (
	"cmp"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rules/knowledge"
)

// Program is a release of a game, with the daemons that run it.
type Program struct {
	Rank    string // see wire.Program
	Knows   knowledge.Classes
	Daemons []do.ID
}

// Contested returns the classes in which the role's releases differ, each with its greatest size.
func (r Role) Contested() knowledge.Classes {
	if len(r.Releases) < 2 {
		return nil
	}

	contested := knowledge.Classes{}
	for _, release := range r.Releases {
		for class, size := range release.Knows {
			if slices.ContainsFunc(r.Releases, func(o Program) bool { return o.Knows[class] < size }) {
				contested[class] = max(contested[class], size)
			}
		}
	}
	return contested
}

// lacks returns how much of the role each daemon does not know. A class counts unless the holder has said otherwise.
func (r Role) lacks() map[do.ID]uint64 {
	needed := r.Contested()
	for class, used := range r.Uses {
		if !used {
			delete(needed, class)
		}
	}

	lacks := map[do.ID]uint64{}
	for _, release := range r.Releases {
		missing := release.Knows.Lacks(needed)
		for _, id := range release.Daemons {
			lacks[id] = missing
		}
	}
	return lacks
}

// eligible returns the takers that lack the least. There are none if a free role would go to an outsider.
func (r Role) eligible() []do.ID {
	if len(r.Takers) == 0 {
		return nil
	}

	lacks := r.lacks()
	best := slices.MinFunc(r.Takers, func(a, b do.ID) int { return cmp.Compare(lacks[a], lacks[b]) })
	if r.Outsider > r.standingOf(best).rank {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(r.Takers), func(id do.ID) bool { return lacks[id] > lacks[best] })
}

// standing is how well a daemon's release suits a role.
type standing struct {
	// rank is that of the newest release which knows no more of the role. So daemons that know the same are equal, and
	// can still be compared with outsiders.
	rank  string
	lacks uint64
}

func (r Role) standingOf(daemon do.ID) standing {
	lacks := r.lacks()
	s := standing{lacks: lacks[daemon]}
	for _, release := range r.Releases {
		if lacks[release.Daemons[0]] >= s.lacks {
			s.rank = max(s.rank, release.Rank)
		}
	}
	return s
}
