package commands

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/otpd/otpd/internal/operator/api"
)

// ledgerCmd is `otpd ledger`.
type ledgerCmd struct {
	Object string `arg:"" optional:"" help:"Only the changes of this object, which may have been deleted."`
	Player string `placeholder:"PLAYER" help:"Only the changes of this player's objects, and those that the player has caused."`
	Zone   string `placeholder:"PARENT[/ZONE]" help:"Only this zone, or the zones of this parent."`
	Class  string `help:"Only objects of this class, or of one that inherits from it."`
	Field  string `help:"Only this field, or one key of a map, such as Bag.crown."`
	Kind   string `help:"Only entries of this kind: set, create or delete."`
	With   string `placeholder:"ENTRY" help:"Only the entries of this one's transaction."`
	Since  string `placeholder:"TIME" help:"Only changes from this time on. A time is 20:14, 2026-12-25, RFC 3339, or a duration before now such as 7d."`
	Until  string `placeholder:"TIME" help:"Only changes up to this time."`
	After  string `placeholder:"NEXT" help:"Continue an earlier search, with older entries."`
	Limit  int    `default:"50" help:"The most entries to show, the newest ones; at most 1000."`
	Flags
}

// Run prints a page of entries.
func (c *ledgerCmd) Run() error {
	params := query{
		"object": c.Object, "player": c.Player, "zone": c.Zone, "class": c.Class, "field": c.Field, "kind": c.Kind,
		"with": c.With, "since": moment(c.Since, time.Now()), "until": moment(c.Until, time.Now()),
		"after": c.After, "limit": strconv.Itoa(c.Limit),
	}
	page, stopped := c.search(params)
	if stopped != nil && len(page.Entries) == 0 {
		return stopped
	}

	if err := c.Print(page, func(p *Printer) { printLedger(p, page) }); err != nil {
		return err
	}
	return stopped
}

// printLedger prints the oldest entry first, so that the newest ends up above the prompt.
func printLedger(p *Printer, page api.Ledger) {
	p.Head(len(page.Entries), noEntries(&page), "TIME", "OBJECT", "WHAT", "BY", "WHERE", "WITH", "ENTRY")
	for _, e := range slices.Backward(page.Entries) {
		object := named(e.Class, e.Object, e.Name)
		p.Row(e.Time, object, describeEntry(&e), e.By.Text, e.Location, describeOthers(e.Others), e.ID)
	}

	if page.Next != "" {
		p.Linef("For older ones, add --after=%s", page.Next)
	}
}

// noEntries says what an empty answer covers.
func noEntries(page *api.Ledger) string {
	if len(page.Fields) == 0 {
		return "No entries: the game gives no field the keyword ledger."
	}

	covers := fmt.Sprintf("The ledger keeps the changes of %s for %s", strings.Join(page.Fields, ", "), page.Keep)
	if page.Oldest.IsZero() {
		return "No entries. " + covers + "."
	}
	return "No such entries. " + covers + ", and begins at " + text(page.Oldest) + "."
}

func describeEntry(e *api.LedgerEntry) string {
	what := describeChange(e.Change)
	if e.Kind != "set" && e.Field != "" {
		what = e.Kind + " " + what
	}
	if e.Kind == "set" && e.Amount != 0 {
		what += fmt.Sprintf(" (%+.16g)", e.Amount)
	}
	if e.Merged {
		what += ", merged from several changes"
	}
	return what
}

func describeOthers(others []api.ObjectRef) string {
	switch len(others) {
	case 0:
		return ""
	case 1:
		return text(others[0])
	}
	return fmt.Sprintf("%s and %d more", text(others[0]), len(others)-1)
}

// printGainsTotal says what some gains cover.
func printGainsTotal(p *Printer, all *api.Gains) {
	switch all.Source {
	case "":
		p.Linef("From %s to %s, the changes in the history add up to %+.16g.",
			timeOfDay(all.Since), timeOfDay(all.Until), all.Net)
	case "alarm":
		p.Linef("From %s to %s, the changes add up to %+.16g.", text(all.Since), text(all.Until), all.Net)
		p.Linef("This was stored with the alarm. For an earlier jump, add --until.")
	default:
		p.Linef("From %s to %s, the changes in the ledger add up to %+.16g.", text(all.Since), text(all.Until), all.Net)
	}

	if len(all.Missing) > 0 {
		p.Linef("Changes of %s may be missing: they are not in the ledger.", strings.Join(all.Missing, ", "))
	}
}
