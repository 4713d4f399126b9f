package matchmaking

import (
	"encoding/binary"
	"slices"
)

// maxSteps limits one search for a plan.
const maxSteps = 10_000

// plan has the sizes of the parties that fill a match, team after team. It begins with the party that is being served.
type plan []int

// packer fits parties into teams. Whether they fit depends only on how many there are of each size.
type packer struct {
	rules Rules
	known map[string]plan // the results of earlier searches, by key. A nil plan means that there is none
	key   []byte

	// The state of a search.
	left  []int // by size, the parties that are not in taken
	taken plan
	steps int
}

func newPacker(rules Rules) *packer {
	return &packer{rules: rules, known: map[string]plan{}, left: make([]int, rules.Size+1)}
}

// fullMatch returns full teams of first and the nearest possible others, or nil. near is the result of queue.around.
func (p *packer) fullMatch(first *entry, near [][]*entry) [][]*entry {
	for size := range near {
		p.left[size] = len(near[size])
	}
	best := p.search(first.size)
	if best == nil {
		return nil
	}

	// A binary search finds how few of the nearest entries are enough.
	others := nearestFirst(first, near)
	for low, high := 0, len(others); low < high; {
		middle := (low + high) / 2
		clear(p.left)
		for _, e := range others[:middle] {
			p.left[e.size]++
		}

		if found := p.search(first.size); found != nil {
			best, high = found, middle
		} else {
			low = middle + 1
		}
	}
	return p.seat(best, first, near)
}

// seat turns a plan into teams, with the nearest entries of each size.
func (p *packer) seat(sizes plan, first *entry, near [][]*entry) [][]*entry {
	teams := make([][]*entry, p.rules.Teams)
	teams[0] = []*entry{first}

	seated, used := first.size, make([]int, len(near))
	for _, size := range sizes[1:] {
		team := seated / p.rules.Size
		teams[team] = append(teams[team], near[size][used[size]])
		used[size]++
		seated += size
	}
	return teams
}

// partialMatch seats first, and then the nearest entries for which there is still room.
func (p *packer) partialMatch(first *entry, near [][]*entry) [][]*entry {
	teams, seated := make([][]*entry, p.rules.Teams), make([]int, p.rules.Teams)

	for _, e := range slices.Insert(nearestFirst(first, near), 0, first) {
		team := slices.IndexFunc(seated, func(n int) bool { return n+e.size <= p.rules.Size })
		if team >= 0 {
			teams[team] = append(teams[team], e)
			seated[team] += e.size
		}
	}
	return teams
}

func nearestFirst(first *entry, near [][]*entry) []*entry {
	all := slices.Concat(near...)
	slices.SortFunc(all, first.compare)
	return all
}

// search returns a plan for a party of the given size and those in p.left, or nil.
func (p *packer) search(first int) plan {
	if first+p.playersUpTo(p.rules.Size) < p.rules.Teams*p.rules.Size {
		return nil
	}

	p.key = binary.AppendUvarint(p.key[:0], uint64(first))
	for _, count := range p.left {
		p.key = binary.AppendUvarint(p.key, uint64(count))
	}
	found, ok := p.known[string(p.key)]
	if ok {
		return found
	}

	p.taken, p.steps = append(p.taken[:0], first), 0
	if p.completeTeam(p.rules.Size-first, p.rules.Size, p.rules.Teams-1, p.rules.Size) {
		found = slices.Clone(p.taken)
	}
	p.known[string(p.key)] = found
	return found
}

// completeTeam fills the room in one team with parties of at most the size largest, and then calls fillTeams.
func (p *packer) completeTeam(room, largest, teams, lead int) bool {
	if room == 0 {
		return p.fillTeams(teams, lead)
	}

	for size := min(room, largest); size > 0 && p.steps < maxSteps; size-- {
		if p.left[size] == 0 {
			continue
		}

		p.take(size)
		if p.completeTeam(room-size, size, teams, lead) {
			return true
		}
		p.putBack(size)

		if size == room {
			break // smaller parties do no better here: they could change places with this one
		}
	}
	return false
}

// fillTeams fills empty teams with parties of at most the size lead. The order of teams makes no difference, so each
// begins with its largest party, and no later team has a larger one.
func (p *packer) fillTeams(teams, lead int) bool {
	if teams == 0 {
		return true
	}

	for size := lead; size > 0 && p.steps < maxSteps; size-- {
		if p.left[size] == 0 {
			continue
		}
		if p.playersUpTo(size) < teams*p.rules.Size {
			break
		}

		p.take(size)
		if p.completeTeam(p.rules.Size-size, size, teams-1, size) {
			return true
		}
		p.putBack(size)
	}
	return false
}

func (p *packer) take(size int) {
	p.steps++
	p.left[size]--
	p.taken = append(p.taken, size)
}

func (p *packer) putBack(size int) {
	p.left[size]++
	p.taken = p.taken[:len(p.taken)-1]
}

// playersUpTo counts the players that are left in parties of at most a size.
func (p *packer) playersUpTo(largest int) (players int) {
	for size, count := range p.left[:largest+1] {
		players += size * count
	}
	return players
}
