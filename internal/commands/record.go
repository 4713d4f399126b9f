package commands

import (
	"cmp"
	"context"
	"net/http"
	"strconv"

	"github.com/otpd/otpd/internal/operator/api"
)

type accountRecordCmd struct {
	oneAccount
	Limit int    `default:"50" help:"The most entries to print, up to 1000."`
	After string `placeholder:"NEXT" help:"Continue an earlier listing."`
}

func (c *accountRecordCmd) Run() error {
	r := c.request(http.MethodGet, nil, "record")
	r.path += query{"limit": strconv.Itoa(c.Limit), "after": c.After}.String()
	record, err := ask[api.PlayerRecord](&c.Flags, r)
	if err != nil {
		return err
	}
	if record.Next != "" && !c.JSON {
		defer Notef("there are older entries: continue with --after=%s", record.Next)
	}

	return c.Print(record, func(p *Printer) {
		p.Linef("%s, last login: %s", record.Account.Name, cmp.Or(text(record.LastLogin), "none recorded"))
		p.Head(len(record.Entries), "no changes and no notes", "TIME", "OPERATOR", "ACTION", "DETAILS")
		for _, e := range record.Entries {
			p.Row(e.Time, e.Operator, e.Action, recordDetails(e))
		}
	})
}

func recordDetails(e api.RecordEntry) string {
	details := e.Text
	if e.Object != nil {
		details += " [" + text(*e.Object) + "]"
	}
	if e.Outcome != api.OutcomeDone {
		details += " (outcome unknown)"
	}
	return details
}

type accountNoteCmd struct {
	oneAccount
	Text string `arg:"" help:"The note. Moderators can read it, and the player is not told."`
}

func (c *accountNoteCmd) Run() error {
	r := c.request(http.MethodPost, api.NewNote{Text: c.Text}, "notes")
	return show(&c.Flags, r, func(p *Printer, a api.AccountRef) { p.Linef("added a note on %s", a.Name) })
}

type accountUnnoteCmd struct {
	oneAccount
	Note string `arg:"" optional:"" help:"The id of the note. Without it, the notes are listed with their ids."`
}

func (c *accountUnnoteCmd) Run() error {
	if c.Note == "" {
		return c.listNotes()
	}

	r := c.request(http.MethodDelete, nil, "notes", c.Note)
	return show(&c.Flags, r, func(p *Printer, a api.AccountRef) { p.Linef("removed a note on %s", a.Name) })
}

func (c *accountUnnoteCmd) listNotes() error {
	notes := api.PlayerRecord{Entries: []api.RecordEntry{}}
	err := c.With(func(ctx context.Context, d *Client) error {
		for more := true; more; more = notes.Next != "" {
			var page api.PlayerRecord
			if err := d.Get(ctx, Path("accounts", c.Account, "record"), query{"after": notes.Next}, &page); err != nil {
				return err
			}

			notes.Account, notes.Next = page.Account, page.Next
			for _, e := range page.Entries {
				if e.Action == "note" {
					notes.Entries = append(notes.Entries, e)
				}
			}
		}
		return nil
	})
	if err != nil {
		return err
	}

	return c.Print(notes, func(p *Printer) {
		p.Head(len(notes.Entries), "no notes", "ID", "TIME", "OPERATOR", "NOTE")
		for _, e := range notes.Entries {
			p.Row(e.ID, e.Time, e.Operator, e.Text)
		}
		if len(notes.Entries) > 0 {
			p.Linef("to remove one, add its id to the command")
		}
	})
}
