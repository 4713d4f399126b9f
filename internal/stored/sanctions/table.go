package sanctions

import (
	"maps"
	"slices"
	"strings"
)

// The beginnings of the rows' ids.
const (
	secretRow = "secret"
	loginRow  = "login "
	formerRow = "former "
	banRow    = "ban "
	muteRow   = "mute "
)

// Table reads the stored rows. Those that are no sanction have their text in Reason.
type Table interface {
	// Get returns a row, or nil.
	Get(id string) (*Terms, error)
	// IDs returns, in order, the first ids that have a prefix and follow another id.
	IDs(prefix, after string, limit int) ([]string, error)
}

// Rows is a Table in memory. Among changes, nil removes a row.
type Rows map[string]*Terms

// Get implements Table.
func (r Rows) Get(id string) (*Terms, error) { return r[id], nil }

// IDs implements Table.
func (r Rows) IDs(prefix, after string, limit int) ([]string, error) {
	ids := slices.DeleteFunc(slices.Sorted(maps.Keys(r)), func(id string) bool {
		return !strings.HasPrefix(id, prefix) || id <= after
	})
	return ids[:min(limit, len(ids))], nil
}

// With returns a copy of the rows after some changes.
func (r Rows) With(changes Rows) Rows {
	next := Rows{}
	maps.Copy(next, r)
	maps.Copy(next, changes)
	maps.DeleteFunc(next, func(_ string, row *Terms) bool { return row == nil })
	return next
}

// draft is a table with changes that are not stored yet. After its first error it reads nothing more.
type draft struct {
	table   Table
	changes Rows
	err     error
}

func (d *draft) get(id string) *Terms {
	row, changed := d.changes[id]
	if !changed && d.err == nil {
		row, d.err = d.table.Get(id)
	}
	return row
}

func (d *draft) remove(id string) {
	if d.get(id) != nil {
		d.changes[id] = nil
	}
}

// words returns the list that a row has as its text.
func (d *draft) words(id string) []string {
	if row := d.get(id); row != nil {
		return strings.Fields(row.Reason)
	}
	return nil
}

// addWord puts a word at the end of a row's list, and returns the list.
func (d *draft) addWord(id, word string) []string {
	d.removeWord(id, word)
	words := append(d.words(id), word)
	d.changes[id] = &Terms{Reason: strings.Join(words, " ")}
	return words
}

// removeWord takes a word from a row's list, and removes the row with its last word.
func (d *draft) removeWord(id, word string) {
	words := slices.DeleteFunc(d.words(id), func(w string) bool { return w == word })
	if len(words) == 0 {
		d.remove(id)
		return
	}
	d.changes[id] = &Terms{Reason: strings.Join(words, " ")}
}
