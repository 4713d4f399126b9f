package tablestore

import (
	"cmp"
	"slices"
	"time"

	"github.com/otpd/otpd/internal/operator/api"
)

// The limits of a history. docs/games/limits.md states them.
const (
	// MaxWaiting is how many versions may wait for their start. Each process has all of them in memory.
	MaxWaiting = 10
	// MaxKept is how many versions are stored.
	MaxKept = 50
)

// Version is a pushed version, as its JSON is stored. The zero Version stands for the file that the game ships.
type Version struct {
	Number    int       `json:"number"` // from 1. No number is used twice
	From      time.Time `json:"from"`
	TakenBack bool      `json:"taken_back,omitempty"`

	Rows  int    `json:"rows"`
	Parts int    `json:"parts"`
	Sum   string `json:"sum"` // of the stored form. After a restore, a number may stand for other cells

	Pushed   time.Time `json:"pushed"`
	Operator string    `json:"operator"`
	File     string    `json:"file"`
	Shipped  string    `json:"shipped"` // the Sum of the sheet that the game shipped at the time
}

// History has the versions of a table, by ascending number.
type History struct {
	Table    string
	Revision uint64 // of its row; 0: nothing was ever pushed
	Versions []Version
}

// timeline returns version 0, and then the versions that are not taken back, in the order of their starts. Of several
// with the same start, it has only the newest.
func (h *History) timeline() []Version {
	line := slices.DeleteFunc(slices.Clone(h.Versions), func(v Version) bool { return v.TakenBack })
	slices.SortFunc(line, func(a, b Version) int { return cmp.Or(a.From.Compare(b.From), b.Number-a.Number) })
	line = slices.CompactFunc(line, func(a, b Version) bool { return a.From.Equal(b.From) })
	return append([]Version{{}}, line...)
}

// Since returns the version that is in force at a time, and after it those that start later.
func (h *History) Since(t time.Time) []Version {
	line := h.timeline()
	for len(line) > 1 && !line[1].From.After(t) {
		line = line[1:]
	}
	return line
}

// Find returns the version with a number.
func (h *History) Find(number int) (_ Version, ok bool) {
	i := slices.IndexFunc(h.Versions, func(v Version) bool { return v.Number == number })
	if i < 0 {
		return Version{}, number == 0
	}
	return h.Versions[i], true
}

// NextNumber returns the number of the next push. The newest version is never forgotten, so no earlier one has it.
func (h *History) NextNumber() int {
	if len(h.Versions) == 0 {
		return 1
	}
	return h.Versions[len(h.Versions)-1].Number + 1
}

// NotBeforeLastPush returns the start for a version that is pushed now. The last push may have been made by a process
// whose clock is ahead, and must not replace the new one.
func (h *History) NotBeforeLastPush(now time.Time) time.Time {
	for _, v := range h.Versions {
		if v.From.Equal(v.Pushed) && v.From.After(now) {
			now = v.From
		}
	}
	return now
}

// Without returns the history in which some versions are taken back.
func (h *History) Without(taken func(Version) bool) History {
	next := History{h.Table, h.Revision, slices.Clone(h.Versions)}
	for i, v := range next.Versions {
		next.Versions[i].TakenBack = v.TakenBack || taken(v)
	}
	return next
}

// With returns the history with a new version, and the versions that it forgets to make room. These are the ones that
// are not in the timeline, and then those that started first, so that a rollback finds the most recent ones.
func (h *History) With(v Version) (next History, forgotten []Version) {
	next = History{h.Table, h.Revision, append(slices.Clone(h.Versions), v)}
	for len(next.Versions) > MaxKept {
		line := next.timeline()
		i := slices.IndexFunc(next.Versions, func(v Version) bool { return !slices.Contains(line, v) })
		if i < 0 {
			i = slices.Index(next.Versions, line[1])
		}

		forgotten = append(forgotten, next.Versions[i])
		next.Versions = slices.Delete(next.Versions, i, i+1)
	}
	return next, forgotten
}

// Describe returns a version as operators see it at a time.
func (h *History) Describe(v Version, now time.Time) api.TableVersion {
	state := api.TableReplaced
	switch place := slices.IndexFunc(h.Since(now), func(other Version) bool { return other.Number == v.Number }); {
	case v.TakenBack:
		state = api.TableTakenBack
	case place > 0:
		state = api.TableWaiting
	case place == 0:
		state = api.TableInForce
	}

	return api.TableVersion{
		Number: v.Number, State: state, Rows: v.Rows, From: v.From,
		Pushed: v.Pushed, Operator: v.Operator, File: v.File,
	}
}
