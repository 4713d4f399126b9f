package operate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/otpd/otpd/internal/admin/api"
)

// historyCmd is `otpd history`.
type historyCmd struct {
	Object string `arg:"" optional:"" help:"Only the changes of this object."`
	At     string `placeholder:"TIME" help:"Show the object as it was then, and who had last set each field. A time is 20:14, 20:14:05, RFC 3339, or a duration before now such as 90s."`
	Class  string `help:"Only objects of this class, or of one that inherits from it."`
	Field  string `help:"Only this field."`
	Zone   string `placeholder:"PARENT[/ZONE]" help:"Only this zone, or the zones of this parent."`
	By     string `placeholder:"WHO" help:"Only what this player, session or AI has caused."`
	Cause  string `help:"Only what one request or handler changed. Traces and undo show causes."`
	Since  string `placeholder:"TIME" help:"Only changes from this time on."`
	Until  string `placeholder:"TIME" help:"Only changes up to this time."`
	Before string `placeholder:"CHANGE" help:"Only changes before this one."`
	Limit  int    `default:"50" help:"The most changes to show, the newest ones; at most 1000."`
	Flags
}

// Run prints changes, oldest first, or an object.
func (c *historyCmd) Run() error {
	if c.At != "" && (c.Object == "" || c.Class+c.Field+c.Zone+c.By+c.Cause+c.Since+c.Until+c.Before != "") {
		return errors.New("--at takes an object and no filter; for a zone as it was, use otpd map PARENT --at")
	}
	return c.With(func(ctx context.Context, daemon *Client) error {
		if c.At != "" {
			return c.past(ctx, daemon)
		}
		var h api.History
		err := daemon.Get(ctx, "/history", map[string]string{
			"object": c.Object, "class": c.Class, "field": c.Field, "zone": c.Zone, "by": c.By, "cause": c.Cause,
			"since": moment(c.Since, time.Now()), "until": moment(c.Until, time.Now()), "before": c.Before, "limit": strconv.Itoa(c.Limit),
		}, &h)
		if err != nil {
			return err
		}
		Warn(h.Silent)
		return c.Print(h, func(p *Printer) {
			if len(h.Changes) == 0 {
				p.Linef("No such changes. The history begins at %s.", timeOfDay(h.Oldest))
				return
			}
			printChanges(p, h.Changes)
			if h.More {
				p.Linef("For older ones, add --before=%s", h.Changes[len(h.Changes)-1].ID)
			}
		})
	})
}

func (c *historyCmd) past(ctx context.Context, daemon *Client) error {
	var o api.PastObject
	if err := daemon.Get(ctx, Path("history", "objects", c.Object), map[string]string{"at": moment(c.At, time.Now())}, &o); err != nil {
		return err
	}
	Warn(o.Silent)
	return c.Print(o, func(p *Printer) {
		p.Linef("%s at %s: location %s, owner %s", named(o.Class, o.ID, o.Name), timeOfDay(o.Time), cmp.Or(o.Location, "none"), cmp.Or(o.Owner, "none"))
		p.Row("FIELD", "VALUE", "SET AT", "BY")
		for _, f := range o.Fields {
			at, by := "", ""
			if f.Set != nil {
				at, by = timeOfDay(f.Set.Time), f.Set.By.Text
			}
			p.Row(f.Field, api.Value{Value: f.Value, Hidden: f.Hidden}, at, by)
		}
	})
}

// moment turns a time of day into the last such time before now. The daemon reads all other forms.
func moment(text string, now time.Time) string {
	for _, layout := range []string{"15:04", time.TimeOnly} {
		if t, err := time.Parse(layout, text); err == nil {
			at := time.Date(now.Year(), now.Month(), now.Day(), t.Hour(), t.Minute(), t.Second(), t.Nanosecond(), now.Location())
			if at.After(now) {
				at = at.AddDate(0, 0, -1)
			}
			return at.Format(time.RFC3339Nano)
		}
	}
	return text
}

func timeOfDay(t time.Time) string { return t.Local().Format("15:04:05.000") }

// printChanges prints a list that has the newest first, in the order of time.
func printChanges(p *Printer, changes []api.Change) {
	p.Row("TIME", "CHANGE", "OBJECT", "WHAT", "BY")
	for _, c := range slices.Backward(changes) {
		p.Row(timeOfDay(c.Time), c.ID, named(c.Class, c.Object, c.Name), describeChange(c), c.By.Text)
	}
}

func describeChange(c api.Change) string {
	switch {
	case c.Hidden != "":
		return fmt.Sprintf("%s: (%s)", c.Field, c.Hidden)
	case c.Old == nil && c.New == nil && c.Field == "":
		return c.Kind
	}
	return fmt.Sprintf("%s: %s -> %s", cmp.Or(c.Field, c.Kind), shorten(wholeValue(c.Old)), shorten(wholeValue(c.New)))
}

func wholeValue(value []byte) string { return cmp.Or(string(value), "none") }

// undoCmd is `otpd undo`.
type undoCmd struct {
	Change string `arg:"" help:"A change, as otpd history shows it."`
	Seen   string `placeholder:"CODE" help:"Put the value back, unless the field has changed since the preview that printed this code. Without it, only the preview is printed."`
	Flags
}

// Run prints the preview, or undoes the change.
func (c *undoCmd) Run() error {
	return c.With(func(ctx context.Context, daemon *Client) error {
		path := Path("history", "changes", c.Change)
		if c.Seen != "" {
			var done api.Undone
			if err := daemon.Do(ctx, http.MethodPost, path+"/undo", api.Undo{Seen: c.Seen}, &done); err != nil {
				return err
			}
			return c.Print(done, func(p *Printer) {
				p.Linef("%s of %s: %s -> %s", done.Field, done.Object, wholeValue(done.Old), wholeValue(done.New))
			})
		}
		var u api.UndoPreview
		if err := daemon.Get(ctx, path, nil, &u); err != nil {
			return err
		}
		Warn(u.Silent)
		if err := c.Print(u, func(p *Printer) { printPreview(p, &u) }); err != nil || u.Refusal == "" {
			return err
		}
		return fmt.Errorf("it cannot be undone: %s", u.Refusal)
	})
}

func printPreview(p *Printer, u *api.UndoPreview) {
	printChanges(p, []api.Change{u.Change})
	for _, more := range []struct {
		title   string
		changes []api.Change
	}{{"The same request or handler (cause " + u.Change.Cause + ") also made these changes, which stay:", u.Others}, {"The field has changed since, and the undo overwrites that:", u.Later}} {
		if len(more.changes) > 0 {
			p.Linef("")
			p.Linef("%s", more.title)
			printChanges(p, more.changes)
		}
	}
	if u.Refusal == "" {
		p.Linef("")
		p.Linef("%s is now %s. To set it to %s, run this again with --seen=%s", u.Change.Field, wholeValue(u.Current), wholeValue(u.Change.Old), u.Seen)
	}
}
