package matchmaking

import (
	"fmt"
	"math"
	"slices"
	"time"
)

const maxSeats = 1000

// Ticket is a party that waits for a match. A lone player is a party of one.
type Ticket[P any] struct {
	Party P         // whatever tells your game who waits, such as an id. Fill only hands it back
	Size  int       // the number of players, from 1 to Rules.Size
	Skill float64   // their average rating, which must be finite
	Since time.Time // when they began to wait. It must not be zero, and a time in the future is no wait yet
}

// Rules say what a match is, and how long players wait for a good one.
type Rules struct {
	// Teams is the number of teams in a match, and Size the number of seats in each. A duel has 2 and 1, a co-op game
	// for four 1 and 4, and a free-for-all 100 and 1. A match can have up to 1,000 seats.
	Teams, Size int

	// Window is how far above or below its own skill a new ticket looks for others. Use math.Inf(1) for no limit.
	Window float64

	// Widen is added to a ticket's window for each second of its wait.
	Widen float64

	// FillAfter is the longest wait. A ticket that has waited this long and finds no full match gets one with empty
	// seats, together with those in its window that fit. With 0, all matches are full.
	FillAfter time.Duration
}

// Match is a group of tickets that play together.
type Match[P any] struct {
	// Teams has Rules.Teams entries. After Rules.FillAfter, a team may have empty seats, or no tickets at all.
	Teams [][]Ticket[P]
}

// Result is what Fill has made of a queue. The tickets that are not in it keep waiting.
type Result[P any] struct {
	Matches []Match[P]  // in the order in which they were formed, so the longest wait comes first
	Invalid []Ticket[P] // those that break a condition of Ticket. They never get a match, and hold up nobody
}

// Fill forms as many matches as the rules allow at the time now. It fails only if the rules are invalid.
//
// Fill visits the tickets from the oldest on, and in the order of the slice if their times are equal. If the free
// tickets in its window can complete a match, a ticket gets the one whose furthest member is nearest in skill. Among
// equally near tickets of one size, the older ones are chosen. No ticket is kept back for a match that lacks players.
// So if your parties may never add up, as with one lone player among pairs, set Rules.FillAfter.
//
// The parties then change teams until the numbers of players, and after them the sums of skill, are about even. An
// empty seat counts as a player of the match's average skill. Two full teams of up to five get the best possible split.
//
// Fitting parties into teams is a hard problem, so the search for one ticket is limited. With large teams and parties
// of many sizes, it can overlook a match.
//
// The same arguments always give the same result, and tickets is not changed.
func Fill[P any](tickets []Ticket[P], rules Rules, now time.Time) (Result[P], error) {
	if err := rules.validate(); err != nil {
		return Result[P]{}, err
	}

	var result Result[P]
	entries := make([]entry, 0, len(tickets))
	for i, t := range tickets {
		if t.fits(rules) {
			entries = append(entries, entry{index: i, size: t.Size, skill: t.Skill, wait: now.Sub(t.Since)})
		} else {
			result.Invalid = append(result.Invalid, t)
		}
	}

	q, p := newQueue(entries, rules), newPacker(rules)
	for _, first := range q.byAge {
		if first.taken {
			continue
		}

		near := q.around(first)
		teams := p.fullMatch(first, near)
		if teams == nil && rules.FillAfter > 0 && first.wait >= rules.FillAfter {
			teams = p.partialMatch(first, near)
		}
		if teams == nil {
			continue
		}

		for _, e := range slices.Concat(teams...) {
			e.taken = true
		}
		balance(teams, rules.Size)
		result.Matches = append(result.Matches, matchOf(teams, tickets))
	}
	return result, nil
}

func matchOf[P any](teams [][]*entry, tickets []Ticket[P]) Match[P] {
	m := Match[P]{Teams: make([][]Ticket[P], len(teams))}
	for i, team := range teams {
		for _, e := range team {
			m.Teams[i] = append(m.Teams[i], tickets[e.index])
		}
	}
	return m
}

func (t Ticket[P]) fits(r Rules) bool {
	return t.Size >= 1 && t.Size <= r.Size && !math.IsNaN(t.Skill) && !math.IsInf(t.Skill, 0) && !t.Since.IsZero()
}

func (r Rules) validate() error {
	switch {
	case r.Teams < 1 || r.Size < 1:
		return fmt.Errorf("matchmaking: Teams is %d and Size is %d, but both must be at least 1", r.Teams, r.Size)
	case r.Size > maxSeats/r.Teams:
		return fmt.Errorf("matchmaking: %d teams of %d are more than %d seats", r.Teams, r.Size, maxSeats)
	case r.Window < 0 || math.IsNaN(r.Window):
		return fmt.Errorf("matchmaking: Window is %v, but must be 0 or more", r.Window)
	case r.Widen < 0 || math.IsNaN(r.Widen):
		return fmt.Errorf("matchmaking: Widen is %v, but must be 0 or more", r.Widen)
	case r.FillAfter < 0:
		return fmt.Errorf("matchmaking: FillAfter is %v, but must be 0 or more", r.FillAfter)
	}
	return nil
}

// windowAfter returns the window of a ticket that has waited for some time.
func (r Rules) windowAfter(wait time.Duration) float64 {
	if wait <= 0 {
		return r.Window
	}
	return r.Window + float64(r.Widen*wait.Seconds()) // the conversion rounds alike on all processors
}
