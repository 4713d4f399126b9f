package api

import (
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// Tables is the answer of GET /api/v1/tables.
type Tables struct {
	Tables []Table `json:"tables"`
	// Unserved has a sentence for each table of the schema that no process of the game has described.
	Unserved []string `json:"unserved"`
}

// Table describes a table of the game.
type Table struct {
	Name    string        `json:"name"`
	Columns []TableColumn `json:"columns"`
	// Versions are the newest first. The last one, number 0, is the file that the game ships.
	Versions []TableVersion `json:"versions"`
}

// TableColumn is a column of a table. The first one is the key.
type TableColumn struct {
	Name    string `json:"name"`
	Type    string `json:"type"`
	Default string `json:"default,omitempty"`
	Clients bool   `json:"clients"` // players get the column
}

// TableVersion is a version of a table.
type TableVersion struct {
	Number   int        `json:"number"`
	State    TableState `json:"state"`
	Rows     int        `json:"rows"`
	From     time.Time  `json:"from,omitzero"` // when it starts
	Pushed   time.Time  `json:"pushed,omitzero"`
	Operator string     `json:"operator,omitempty"`
	File     string     `json:"file,omitempty"` // the name of the file that was pushed
}

// TableState says what has become of a version.
type TableState string

// The states of a version.
const (
	TableInForce   TableState = "in force"
	TableWaiting   TableState = "waiting"
	TableReplaced  TableState = "replaced"
	TableTakenBack TableState = "taken back"
)

// TableChange is the answer to a push or a rollback, and to their previews.
type TableChange struct {
	Table   string `json:"table"`
	Applied bool   `json:"applied"` // false for a preview, and if the push would change nothing
	// Seen names the versions on which a preview is based. A request with it is refused if they have changed.
	Seen string `json:"seen"`

	// The players' table goes from the version Old to New at the time From, which is zero for "at once". The numbers
	// are equal if a push changes nothing, or if the version that is taken back has been replaced already.
	Old  int       `json:"old"`
	New  int       `json:"new"`
	From time.Time `json:"from,omitzero"`
	// Next is a waiting version that ends the change, because it replaces all rows when it starts.
	Next *TableVersion `json:"next,omitempty"`

	Diff         TableDiff      `json:"diff"`
	Problems     []TableProblem `json:"problems"` // the first 1,000. A file with problems is refused
	ProblemCount int            `json:"problem_count"`
}

// TableDiff is the difference between two versions.
type TableDiff struct {
	Added     int        `json:"added"`
	Removed   int        `json:"removed"`
	Changed   int        `json:"changed"`
	Reordered bool       `json:"reordered"`
	Rows      []TableRow `json:"rows"` // the first 1,000
}

// IsEmpty reports whether the versions are equal.
func (d *TableDiff) IsEmpty() bool { return d.Added+d.Removed+d.Changed == 0 && !d.Reordered }

// TableRow is a row that differs.
type TableRow struct {
	Kind  TableRowKind `json:"kind"`
	Key   string       `json:"key"`
	Row   int          `json:"row,omitempty"` // in the newer file
	Cells []TableCell  `json:"cells"`
}

// String returns the row for people, as in: changed "cap": Price "5" to "7".
func (r TableRow) String() string {
	var cells []string
	for _, c := range r.Cells {
		switch r.Kind {
		case TableRowChanged:
			cells = append(cells, fmt.Sprintf("%s %s to %s", c.Column, shortCell(c.Old), shortCell(c.New)))
		case TableRowAdded:
			cells = append(cells, c.Column+" "+shortCell(c.New))
		case TableRowRemoved:
		}
	}
	return strings.TrimSuffix(fmt.Sprintf("%s %s: %s", r.Kind, shortCell(r.Key), strings.Join(cells, ", ")), ": ")
}

// shortCell quotes as much of a cell as fits into a line.
func shortCell(text string) string {
	const most = 80
	if utf8.RuneCountInString(text) > most {
		return fmt.Sprintf("%.*q...", most, text)
	}
	return strconv.Quote(text)
}

// TableRowKind says how a row differs.
type TableRowKind string

// The ways in which a row can differ.
const (
	TableRowAdded   TableRowKind = "added"
	TableRowRemoved TableRowKind = "removed"
	TableRowChanged TableRowKind = "changed"
)

// TableCell is a cell that differs.
type TableCell struct {
	Column string `json:"column"`
	Old    string `json:"old"`
	New    string `json:"new"`
}

// TableProblem is a reason to refuse a file. What does not apply is zero.
type TableProblem struct {
	Row    int    `json:"row,omitempty"`    // as a spreadsheet counts. In JSON, the first object is row 1
	Letter string `json:"letter,omitempty"` // of the column in a spreadsheet
	Column string `json:"column,omitempty"`
	Text   string `json:"text"`
}

// String returns the problem with its place, as in: row 7, column C (Price): "0" is less than 1.
func (p TableProblem) String() string {
	var place []string
	if p.Row > 0 {
		place = append(place, fmt.Sprint("row ", p.Row))
	}

	switch {
	case p.Letter != "" && p.Column != "":
		place = append(place, fmt.Sprintf("column %s (%s)", p.Letter, p.Column))
	case p.Letter != "" || p.Column != "":
		place = append(place, "column "+p.Letter+p.Column)
	}

	if len(place) == 0 {
		return p.Text
	}
	return strings.Join(place, ", ") + ": " + p.Text
}
