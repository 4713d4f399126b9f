package sheet

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"

	"golang.org/x/text/unicode/norm"

	"github.com/otpd/otpd/internal/operator/api"
)

// Sum returns a checksum of the rows and their order.
func (s *Sheet) Sum() string {
	sum := sha256.New()
	for _, r := range s.Rows {
		sum.Write(r.Data)
	}
	return hex.EncodeToString(sum.Sum(nil)[:16])
}

// Compare returns how s differs from an earlier sheet with the same layout.
func (s *Sheet) Compare(before *Sheet) api.TableDiff {
	d := differ{sheet: s}
	old := before.byKey()

	last := -1
	for _, r := range s.Rows {
		i, kept := old[string(r.Key())]
		if !kept {
			d.Added++
			d.note(api.TableRowAdded, nil, &r)
			continue
		}

		delete(old, string(r.Key()))
		d.Reordered, last = d.Reordered || i < last, i
		if !bytes.Equal(r.Data, before.Rows[i].Data) {
			d.Changed++
			d.note(api.TableRowChanged, &before.Rows[i], &r)
		}
	}

	// Removed rows come first in the list, because they are the most likely mistake, and the list may be cut.
	others := d.Rows
	d.Rows = nil
	for _, r := range before.Rows {
		if _, removed := old[string(r.Key())]; removed {
			d.Removed++
			d.note(api.TableRowRemoved, &r, nil)
		}
	}
	d.Rows = append(d.Rows, others[:min(len(others), maxListed-len(d.Rows))]...)
	return d.TableDiff
}

// byKey returns the indexes of the rows by their encoded keys.
func (s *Sheet) byKey() map[string]int {
	index := make(map[string]int, len(s.Rows))
	for i, r := range s.Rows {
		index[string(r.Key())] = i
	}
	return index
}

// differ collects the result of Compare.
type differ struct {
	api.TableDiff
	sheet *Sheet
}

// note lists a row with the cells in which it differs. before is nil for a new row, and after for a removed one.
func (d *differ) note(kind api.TableRowKind, before, after *Row) {
	if len(d.Rows) == maxListed {
		return
	}

	blank := make([]string, len(d.sheet.Columns))
	old, now := blank, blank
	change := api.TableRow{Kind: kind}
	if before != nil {
		old = d.sheet.cells(nil, *before)
		change.Key = old[0]
	}
	if after != nil {
		now = d.sheet.cells(nil, *after)
		change.Key, change.Row = now[0], after.Number
	}

	for i, c := range d.sheet.Columns {
		if i > 0 && old[i] != now[i] {
			change.Cells = append(change.Cells, api.TableCell{Column: c.Name, Old: old[i], New: now[i]})
		}
	}
	d.Rows = append(d.Rows, change)
}

// CheckKeys refuses a new key that replaces one of an earlier sheet and is only written in another way. Spreadsheets
// capitalize words and drop leading zeros by themselves, while players' rows still have the old key.
func (s *Sheet) CheckKeys(before *Sheet) error {
	key := &s.Columns[0]
	loosely := func(r Row) string {
		return strings.TrimLeft(strings.ToLower(norm.NFKC.String(key.Text(r.Key()))), "0")
	}

	old, now := before.byKey(), s.byKey()
	removed := map[string]Row{}
	for _, r := range before.Rows {
		if _, kept := now[string(r.Key())]; !kept {
			removed[loosely(r)] = r
		}
	}

	var problems Problems
	for _, r := range s.Rows {
		if _, kept := old[string(r.Key())]; kept {
			continue
		}
		if similar, ok := removed[loosely(r)]; ok {
			text := fmt.Sprintf(
				"%.60q was %.60q so far, and the game would take it for another row: write it as before",
				key.Text(r.Key()), key.Text(similar.Key()))
			problems.Add(api.TableProblem{Row: r.Number, Column: key.Name, Text: text})
		}
	}
	return problems.Err()
}
