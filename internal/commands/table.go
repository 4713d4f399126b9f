package commands

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/operator/sheet"
	"github.com/otpd/otpd/internal/sys/userfile"
)

type tableCmd struct {
	List     tableListCmd     `cmd:"" help:"List the tables, with their versions."`
	Export   tableExportCmd   `cmd:"" help:"Write a table as CSV or JSON."`
	Push     tablePushCmd     `cmd:"" help:"Replace the rows of a table by those of a CSV or JSON file."`
	Rollback tableRollbackCmd `cmd:"" help:"Take a version back."`
}

type tableListCmd struct{ Flags }

// Run prints the versions of all tables.
func (c *tableListCmd) Run() error {
	return show(&c.Flags, get("/tables", nil), func(p *Printer, list api.Tables) {
		p.Head(len(list.Tables), "No process of the game has a table.",
			"TABLE", "VERSION", "STATE", "FROM", "ROWS", "OPERATOR", "FILE")
		for _, t := range list.Tables {
			for _, v := range t.Versions {
				if v.Number == 0 {
					v.File = "(the game's file)"
				}
				p.Row(t.Name, v.Number, v.State, v.From, v.Rows, v.Operator, v.File)
			}
		}
		for _, reason := range list.Unserved {
			Notef("%s", reason)
		}
	})
}

// OneTable names a table.
type OneTable struct {
	Flags
	Table string `arg:"" help:"The name of the table."`
}

type tableExportCmd struct {
	OneTable
	File   string `arg:"" optional:"" help:"The file to write, in JSON if its name ends with .json. Default: standard output."`
	Number string `placeholder:"N" help:"This version, instead of the one in force."`
}

// Run writes the file.
func (c *tableExportCmd) Run() error {
	params := query{"version": c.Number}
	if c.JSON || strings.EqualFold(filepath.Ext(c.File), ".json") {
		params["format"] = "json"
	}

	if _, err := os.Lstat(c.File); err == nil {
		return fmt.Errorf("%s exists, and may have your changes: remove it, or choose another name", c.File)
	}

	return c.With(func(ctx context.Context, d *Client) error {
		resp, err := d.send(ctx, http.MethodGet, Path("tables", c.Table, "file")+params.String(), nil)
		if err != nil {
			return err
		}
		defer func() { _ = resp.Body.Close() }()

		file, err := io.ReadAll(resp.Body)
		if err != nil {
			return err
		}
		if c.File != "" {
			return os.WriteFile(c.File, file, 0o644)
		}
		_, err = os.Stdout.Write(file)
		return err
	})
}

// TableConsent has the flags of a command that shows a preview first.
type TableConsent struct {
	Yes  bool   `help:"Really do it. Without it, the command shows what would change, and fails."`
	Seen string `placeholder:"MARK" help:"Fail if the versions have changed since the preview that printed this mark."`
}

type tablePushCmd struct {
	OneTable
	File string `arg:"" help:"The CSV or JSON file."`
	At   string `placeholder:"TIME" help:"When the version starts, such as 'Fri 18:00' or 2h. Default: at once."`
	TableConsent
}

// Run pushes the file, or shows what that would do.
func (c *tablePushCmd) Run() error {
	file, err := userfile.Read(c.File, sheet.File)
	if errors.Is(err, userfile.ErrWrongFile) {
		return fmt.Errorf("%w\n%s", err, sheet.SaveAsCSV)
	}
	if err != nil {
		return err
	}

	params := query{"file": filepath.Base(c.File), "at": endMoment(c.At, time.Now())}
	return c.change(&c.Flags, request{http.MethodPost, Path("tables", c.Table, "versions"), rawBody(file)}, params)
}

type tableRollbackCmd struct {
	OneTable
	Number int `arg:"" name:"version" help:"The number of the version, as table list shows it."`
	TableConsent
}

// Run takes the version back, or shows what that would do.
func (c *tableRollbackCmd) Run() error {
	path := Path("tables", c.Table, "versions", strconv.Itoa(c.Number))
	return c.change(&c.Flags, request{http.MethodDelete, path, nil}, query{})
}

// change makes a request with further parameters, and prints what it has changed or would change.
func (c *TableConsent) change(f *Flags, r request, params query) error {
	params["dry_run"], params["seen"] = strconv.FormatBool(!c.Yes), c.Seen
	r.path += params.String()
	isPush := r.method == http.MethodPost

	change, err := ask[api.TableChange](f, patient(r))
	if err != nil {
		return err
	}
	if err := f.Print(change, func(p *Printer) { printTableChange(p, &change, isPush) }); err != nil {
		return err
	}

	switch {
	case change.ProblemCount > 0:
		return fmt.Errorf("nothing was changed: the file has %s", counted(change.ProblemCount, "problem"))
	case c.Yes, isPush && change.Old == change.New:
		return nil
	}
	return fmt.Errorf("nothing was changed: add --yes --seen=%s", change.Seen)
}

func printTableChange(p *Printer, c *api.TableChange, isPush bool) {
	for _, problem := range c.Problems {
		p.Linef("%s", problem)
	}
	if more := c.ProblemCount - len(c.Problems); more > 0 {
		p.Linef("and %d more", more)
	}
	if c.ProblemCount > 0 {
		return
	}

	switch {
	case c.Old == c.New && isPush:
		p.Linef("version %d of %s has these rows already, so nothing changes", c.Old, c.Table)
	case c.Old == c.New:
		p.Linef("a later version has replaced this one, so players notice nothing")
	default:
		printTableDiff(p, &c.Diff)
		printTableSwitch(p, c)
	}
}

func printTableDiff(p *Printer, d *api.TableDiff) {
	for _, row := range d.Rows {
		p.Linef("%s", row)
	}
	if more := d.Added + d.Removed + d.Changed - len(d.Rows); more > 0 {
		p.Linef("and %d more", more)
	}

	order := ""
	if d.Reordered {
		order = ", and the order changes"
	}
	p.Linef("rows: %d added, %d removed, %d changed%s", d.Added, d.Removed, d.Changed, order)
}

func printTableSwitch(p *Printer, c *api.TableChange) {
	const layout = "Mon 2006-01-02 15:04:05 MST"

	verb, start := "would have", "at once"
	if c.Applied {
		verb = "has"
	}
	if !c.From.IsZero() {
		start = "from " + c.From.Local().Format(layout)
	}

	p.Linef("%s %s version %d instead of version %d, %s", c.Table, verb, c.New, c.Old, start)
	if c.Next != nil {
		p.Linef("this lasts only until %s, when version %d replaces all rows",
			c.Next.From.Local().Format(layout), c.Next.Number)
	}
}
