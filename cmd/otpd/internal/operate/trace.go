package operate

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/internal/admin/api"
	"github.com/otpd/otpd/internal/sleep"
)

// tracePause is the time between two polls. It allows 5,000 messages a second from each daemon.
const tracePause = 200 * time.Millisecond

// traceCmd is `otpd trace`.
type traceCmd struct {
	Object  string `arg:"" optional:"" help:"Only messages about this object."`
	Class   string `help:"Only objects of this class, or of one that inherits from it."`
	Field   string `help:"Only this field, event or call."`
	Zone    string `placeholder:"PARENT[/ZONE]" help:"Only this zone, or the zones of this parent."`
	Session string `placeholder:"PLAYER" help:"Only what this player's session sends, what that causes, and what is addressed to it."`
	Count   uint   `help:"End after so many messages; 0: at Ctrl+C."`
	Flags
}

// Run prints a line for each message. All else goes to the standard error.
func (c *traceCmd) Run() error {
	return c.With(func(ctx context.Context, daemon *Client) error {
		params := map[string]string{"object": c.Object, "class": c.Class, "field": c.Field, "zone": c.Zone, "session": c.Session}
		var silent []api.Silent
		for printed := uint(0); ; {
			var t api.Trace
			if err := daemon.Get(ctx, "/trace", params, &t); ctx.Err() != nil {
				return nil
			} else if err != nil {
				return err
			}
			if params["cursor"] == "" {
				fmt.Fprintln(os.Stderr, "otpd: tracing: > is a message to a state server, < one from it")
			}
			if t.Gap {
				fmt.Fprintln(os.Stderr, "otpd: the trace was interrupted, and messages may be missing")
			}
			if !slices.Equal(silent, t.Silent) {
				Warn(t.Silent)
			}
			params["cursor"], silent = t.Cursor, t.Silent
			for _, m := range t.Messages {
				err := c.Print(m, func(p *Printer) { p.Linef("%s", describeMessage(&m)) })
				if printed++; err != nil || printed == c.Count {
					return err
				}
			}
			if t.Dropped > 0 {
				fmt.Fprintf(os.Stderr, "otpd: %d messages were dropped: narrow the trace\n", t.Dropped)
			}
			if !sleep.For(ctx, tracePause) {
				return nil
			}
		}
	})
}

func describeMessage(m *api.TraceMessage) string {
	arrow, peer := ">", "from "+m.From
	if m.Sent {
		arrow, peer = "<", "to "+strings.Join(m.To, ", ")
	}
	var parts []string
	for _, p := range m.Parts {
		words := []string{p.Step, named(p.Class, p.Object, p.Name)}
		if p.Location != "" {
			words = append(words, "in "+p.Location)
		}
		for _, v := range p.Values {
			words = append(words, v.Field+"="+cmp.Or(text(api.Value{Value: v.Value, Hidden: v.Hidden}), fmt.Sprintf("(%d bytes)", v.Bytes)))
		}
		parts = append(parts, strings.TrimSpace(strings.Join(words, " ")))
	}
	if m.Omitted > 0 {
		parts = append(parts, fmt.Sprintf("%d more", m.Omitted))
	}
	if m.Error != "" {
		parts = append(parts, "refused: "+m.Error)
	}
	return strings.TrimSuffix(fmt.Sprintf("%s %s %s %s %s: %s", timeOfDay(m.Time), m.Cause, arrow, m.Type, peer, strings.Join(parts, "; ")), ": ")
}
