package operate

import (
	"context"

	"github.com/otpd/otpd/internal/admin/api"
)

type whyCmd struct {
	Flags
	Player string `arg:"" help:"The name or id of an account, or the id of a session."`
	Object string `arg:"" help:"The id of the object."`
}

func (c *whyCmd) Run() error {
	return c.With(func(ctx context.Context, daemon *Client) error {
		var why api.Why
		if err := daemon.Get(ctx, "/why", map[string]string{"player": c.Player, "object": c.Object}, &why); err != nil {
			return err
		}
		Warn(why.Silent)
		return c.Print(why, func(p *Printer) { printWhy(p, why) })
	})
}

var getsText = map[string]string{"first": "no changes", "changes": "only changes", "nothing": "nothing"}

func printWhy(p *Printer, why api.Why) {
	p.Linef("%s", why.Verdict)
	for _, text := range why.Because {
		p.Linef("  %s", text)
	}
	if !why.Sees && why.Session != nil && why.Object != nil && why.Object.Parent != "" {
		p.Linef("")
		printInterests(p, why.Interests)
	}
	headed := false
	for _, f := range why.Fields {
		if f.Why == "" {
			continue
		}
		if !headed {
			headed = true
			p.Linef("")
			p.Row("FIELD", "THE CLIENT GETS", "BECAUSE")
		}
		p.Row(f.Name, getsText[f.Gets], f.Why)
	}
	if len(why.Fix) > 0 {
		p.Linef("")
		p.Linef("What to do:")
	}
	for _, text := range why.Fix {
		p.Linef("  %s", text)
	}
}
