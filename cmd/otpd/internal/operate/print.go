package operate

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/otpd/otpd/internal/admin/api"
	"github.com/otpd/otpd/internal/daemon/printable"
)

// Print prints answer as one line of JSON if that was asked for, and otherwise calls forPeople.
func (f *Flags) Print(answer any, forPeople func(p *Printer)) error {
	if f.JSON {
		text, err := json.Marshal(answer)
		if err == nil {
			_, err = fmt.Println(printable.JSON(string(text)))
		}
		return err
	}
	p := &Printer{tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)}
	forPeople(p)
	return p.out.Flush()
}

// Printer prints lines and tables. It escapes all text, so that a terminal does not obey what players have written.
type Printer struct{ out *tabwriter.Writer }

// Row prints a row of a table. The rows between two other lines share their columns. An empty cell is printed as "-".
func (p *Printer) Row(cells ...any) {
	texts := make([]string, len(cells))
	for i, cell := range cells {
		texts[i] = cmp.Or(printable.Line(text(cell)), "-")
	}
	fmt.Fprintln(p.out, strings.Join(texts, "\t"))
}

// Linef prints a line.
func (p *Printer) Linef(format string, args ...any) {
	fmt.Fprintln(p.out, printable.Line(fmt.Sprintf(format, args...)))
}

// text returns a cell for people.
func text(cell any) string {
	switch v := cell.(type) {
	case json.RawMessage:
		return string(v)
	case api.Value:
		if v.Hidden != "" {
			return "(" + string(v.Hidden) + ")"
		}
		return string(v.Value)
	case api.ObjectRef:
		return named(v.Class, v.ID.String(), v.Name)
	case time.Time:
		if v.IsZero() {
			return ""
		}
		return v.Local().Format(time.DateTime)
	}
	return fmt.Sprint(cell)
}

// named returns an object for people.
func named(class, id, name string) string {
	if name != "" {
		return fmt.Sprintf("%s %s %q", class, id, name)
	}
	return strings.TrimSpace(class + " " + id)
}

// shorten returns as much of a text as fits into a table.
func shorten(text string) string {
	const most = 60
	if letters := []rune(text); len(letters) > most {
		return string(letters[:most-3]) + "..."
	}
	return text
}

// Warn tells the user which daemons are missing from an answer.
func Warn(silent []api.Silent) {
	for _, s := range silent {
		Notef("the answer is incomplete, because %s has not answered: %s", s.Name, s.Reason)
	}
}

// Notef tells the user something that is no part of the result.
func Notef(format string, args ...any) {
	fmt.Fprintln(os.Stderr, "otpd:", printable.Line(fmt.Sprintf(format, args...)))
}
