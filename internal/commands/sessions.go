package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strconv"
	"time"

	"golang.org/x/term"

	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/sys/sleep"
)

type sessionsCmd struct {
	Flags
	Search string `arg:"" optional:"" help:"A part of a name, an address or a daemon's name, or an id. With --ended or --eyes: a player."`
	Sort   string `enum:"name,age,out,in,backlog,rtt,sees" default:"name" help:"The order: ${enum}."`
	Limit  int    `default:"100" help:"List at most so many, up to 10000."`
	Ended  bool   `xor:"what" help:"List how the last sessions ended."`
	Eyes   bool   `xor:"what" help:"List the interests and objects of one player."`
	Seeing string `xor:"what" placeholder:"OBJECT" help:"List who sees this object, and why."`
}

func (c *sessionsCmd) Run() error {
	limit := strconv.Itoa(c.Limit)
	switch {
	case c.Ended:
		return c.ended(limit)
	case c.Eyes:
		return c.eyes()
	case c.Seeing != "":
		return c.viewers(limit)
	}
	return show(&c.Flags, get("/sessions", query{"search": c.Search, "sort": c.Sort, "limit": limit}), func(p *Printer, list api.SessionList) {
		p.Head(len(list.Sessions), "", "ACCOUNT", "SESSION", "STATE", "CARRIER", "ADDRESS", "RTT", "BACKLOG", "IN", "OUT", "ONLINE", "DAEMON", "OWNS")
		for _, s := range list.Sessions {
			p.Row(cmp.Or(s.Name, s.Account), s.ID, s.State, s.Carrier, s.Address, roundTrip(s), byteCount(float64(s.Backlog)),
				byteCount(float64(s.BytesIn)), byteCount(float64(s.BytesOut)), time.Since(s.Since).Round(time.Second), s.Daemon, owns(s))
		}
		summary := fmt.Sprintf("%d online", list.Online)
		if c.Search != "" {
			summary += fmt.Sprintf(", %d found", list.Matched)
		}
		p.Linef("%s%s", summary, shownOf(len(list.Sessions), list.Matched))
		for _, s := range list.Sessions {
			printBudget(p, s)
		}
		if c.Search != "" && list.Matched == 0 {
			Notef("players who are offline were not searched: use otpd account list")
		}
	})
}

// printBudget says what a session is not getting because of its budget, if there is anything.
func printBudget(p *Printer, s api.Session) {
	kind := "a budget"
	if s.SlowLink {
		kind = "a slow link"
	} else if s.Budget == 0 || s.WaitingZones == 0 {
		return
	}

	p.Linef("%s has %s of %s/s: latest values of %s have waited for up to %.0f ms",
		s.ID, kind, byteCount(float64(s.Budget)), counted(s.WaitingZones, "zone"), s.Lag)
}

func shownOf(shown, all int) string {
	if shown < all {
		return fmt.Sprintf(", %d shown: see --limit", shown)
	}
	return ""
}

func roundTrip(s api.Session) string {
	if s.RTT == 0 {
		return ""
	}
	return fmt.Sprintf("%.1f ms", s.RTT)
}

func byteCount(n float64) string {
	if n < 1000 {
		return fmt.Sprintf("%.0f B", n)
	}
	unit := 0
	for n /= 1000; n >= 1000 && unit < 3; n /= 1000 {
		unit++
	}
	return fmt.Sprintf("%.1f %cB", n, "kMGT"[unit])
}

func owns(s api.Session) string {
	if len(s.Owns) == 0 {
		return ""
	}
	text := seenText(s.Owns[0])
	if s.OwnsCount > 1 {
		text += fmt.Sprintf(" and %d more", s.OwnsCount-1)
	}
	return text
}

func seenText(o api.Seen) string { return named(o.Class, o.ID, o.Name) }

func counted(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

func (c *sessionsCmd) ended(limit string) error {
	return show(&c.Flags, get("/sessions/ended", query{"player": c.Search, "limit": limit}), func(p *Printer, list api.SessionEnds) {
		p.Head(len(list.Ends), "no daemon remembers the end of such a session", "ENDED", "ACCOUNT", "ADDRESS", "LASTED", "DAEMON", "REASON", "TEXT")
		for _, e := range list.Ends {
			reason := e.Cause
			if e.Reason != 0 {
				reason = fmt.Sprintf("%s (%d)", e.Cause, e.Reason)
			}
			p.Row(e.At, cmp.Or(e.Name, e.Account), e.Address, e.At.Sub(e.Since).Round(time.Second), e.Daemon, reason, e.Text)
		}
	})
}

func (c *sessionsCmd) eyes() error {
	if c.Search == "" {
		return errors.New("name a player: otpd sessions --eyes PLAYER")
	}
	return show(&c.Flags, get(Path("sessions", c.Search, "eyes"), nil), func(p *Printer, eyes api.Eyes) {
		printInterests(p, eyes.Interests)
		shown := eyes.Objects[:max(0, min(len(eyes.Objects), c.Limit))]
		row := p.Section("OBJECT", "PARENT", "ZONE", "HOW")
		for _, o := range shown {
			how := "declared"
			switch {
			case o.Owned:
				how = "owned"
			case o.Watched:
				how = "watched"
			case o.InView:
				how = "in view"
			}
			row(seenText(o.Seen), o.Parent, o.Zone, how)
		}
		p.Linef("%s in %s%s", counted(len(eyes.Objects), "object"), counted(len(eyes.Zones), "zone"), shownOf(len(shown), len(eyes.Objects)))
	})
}

func printInterests(p *Printer, all []api.Interest) {
	const most = 12
	if len(all) == 0 {
		p.Linef("The session has no interests.")
		return
	}
	p.Linef("The session's interests:")
	for _, i := range all[:min(len(all), most)] {
		if i.Opening {
			i.Text += " (still opening)"
		}
		p.Linef("  %s", i.Text)
	}
	if len(all) > most {
		p.Linef("  and %d more: see --json", len(all)-most)
	}
}

func (c *sessionsCmd) viewers(limit string) error {
	if c.Search != "" {
		return errors.New("--seeing takes no search: for one player, use otpd why")
	}
	return show(&c.Flags, get(Path("objects", c.Seeing, "viewers"), query{"limit": limit}), func(p *Printer, list api.Viewers) {
		p.Head(len(list.Viewers), "", "ACCOUNT", "SESSION", "DAEMON", "OWNER", "THROUGH")
		for _, v := range list.Viewers {
			p.Row(cmp.Or(v.Name, v.Account), v.Session, v.Daemon, map[bool]string{true: "yes"}[v.Owned], v.Text)
		}
		p.Linef("seen by %s%s", counted(list.Count, "session"), shownOf(len(list.Viewers), list.Count))
	})
}

type topCmd struct {
	Flags
	Sort  string        `enum:"out,in,backlog,rtt,sees" default:"out" help:"The order: ${enum}."`
	Limit int           `default:"20" help:"List so many."`
	Every time.Duration `default:"2s" help:"The time between two lists, from 1s to 10s."`
	Once  bool          `help:"Print one list and exit. This is the default if the output is not a terminal."`
}

func (c *topCmd) Run() error {
	if c.Every < time.Second || c.Every > 10*time.Second {
		return fmt.Errorf("--every %v: it must be from 1s to 10s", c.Every)
	}
	once := c.Once || !term.IsTerminal(int(os.Stdout.Fd()))
	return c.With(func(ctx context.Context, daemon *Client) error {
		// Daemons measure rates from one request to the next.
		if err := daemon.Get(ctx, "/sessions", query{"limit": "0"}, nil); err != nil {
			return err
		}
		for wait := time.Second; sleep.For(ctx, wait); wait = c.Every {
			var list api.SessionList
			if err := daemon.Get(ctx, "/sessions", query{"sort": c.Sort, "limit": strconv.Itoa(c.Limit)}, &list); ctx.Err() != nil {
				return nil
			} else if err != nil {
				return err
			}
			if !once && !c.JSON {
				fmt.Print("\x1b[H\x1b[2J")
			}
			Warn(list.Silent)
			if err := c.Print(list, func(p *Printer) { printTop(p, list) }); err != nil || once {
				return err
			}
		}
		return nil
	})
}

func printTop(p *Printer, list api.SessionList) {
	p.Linef("%d online", list.Online)
	p.Row("ACCOUNT", "OUT/S", "IN/S", "BACKLOG", "RTT", "SEES", "ZONES", "STATE", "CARRIER", "DAEMON")
	for _, s := range list.Sessions {
		p.Row(cmp.Or(s.Name, s.Account, s.ID), byteCount(s.OutRate), byteCount(s.InRate), byteCount(float64(s.Backlog)), roundTrip(s),
			s.Sees, s.Zones, s.State, s.Carrier, s.Daemon)
	}
}

type sayCmd struct {
	Flags
	Text   string `arg:"" help:"The message. Clients get it as the event Notice."`
	Player string `placeholder:"PLAYER" help:"Send it only to this player: the name or id of an account, or the id of a session."`
}

func (c *sayCmd) Run() error {
	return show(&c.Flags, request{http.MethodPost, "/say", api.Say{Player: c.Player, Text: c.Text}}, func(p *Printer, reached api.Reached) {
		p.Linef("sent %s to %s", reached.Event, counted(reached.Sessions, "session"))
	})
}

type kickCmd struct {
	Flags
	Player string `arg:"" help:"The name or id of an account, or the id of a session."`
	Text   string `arg:"" optional:"" help:"What the player is told."`
}

func (c *kickCmd) Run() error {
	return show(&c.Flags, request{http.MethodPost, "/kick", api.Kick{Player: c.Player, Text: c.Text}}, func(p *Printer, reached api.Reached) {
		p.Linef("ended %s", counted(reached.Sessions, "session"))
	})
}

type whyCmd struct {
	Flags
	Player string `arg:"" help:"The name or id of an account, or the id of a session."`
	Object string `arg:"" help:"The id of the object."`
}

func (c *whyCmd) Run() error {
	return show(&c.Flags, get("/why", query{"player": c.Player, "object": c.Object}), printWhy)
}

var getsText = map[string]string{"first": "no changes", "changes": "only changes", "nothing": "nothing"}

func printWhy(p *Printer, why api.Why) {
	p.Linef("%s", why.Verdict)
	for _, text := range why.Because {
		p.Linef("  %s", hint(text))
	}
	if !why.Sees && why.Session != nil && why.Object != nil && why.Object.Parent != "" {
		p.Linef("")
		printInterests(p, why.Interests)
	}
	row := p.Section("FIELD", "THE CLIENT GETS", "BECAUSE")
	for _, f := range why.Fields {
		if f.Why != "" {
			row(f.Name, getsText[f.Gets], f.Why)
		}
	}
	if len(why.Fix) > 0 {
		p.Linef("")
		p.Linef("What to do:")
	}
	for _, text := range why.Fix {
		p.Linef("  %s", text)
	}
}
