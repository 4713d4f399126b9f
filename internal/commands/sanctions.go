package commands

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/otpd/otpd/internal/operator/api"
)

// sanctionCmd is what the commands that ban and mute share.
type sanctionCmd struct {
	oneAccount
	Reason  string `arg:"" help:"Why. The player is told."`
	For     string `required:"" placeholder:"DURATION" help:"How long: 30m, 12h, 7d or forever."`
	Shorten bool   `help:"Also replace one that would end later."`
}

// impose returns the request for a sanction. kind is "ban" or "mute".
func (c *sanctionCmd) impose(kind string, body any) request {
	r := c.request(http.MethodPut, body, kind)
	if !c.Shorten {
		r.path += query{"keep_longer": "true"}.String()
	}
	return r
}

type accountUnbanCmd struct {
	oneAccount
	Logins bool `help:"Free only the former logins: of an account, of a deleted one by its id, or ISSUER/SUBJECT."`
}

func (c *accountUnbanCmd) Run() error {
	if c.Logins {
		return show(&c.Flags, c.request(http.MethodDelete, nil, "ban", "logins"), func(p *Printer, f api.FreedLogins) {
			p.Linef("freed from the bans of %s", strings.Join(f.Accounts, ", "))
		})
	}

	err := show(&c.Flags, c.request(http.MethodDelete, nil, "ban"), func(p *Printer, a api.Account) {
		p.Linef("%s may log in again", a.Name)
	})
	if refusal, ok := errors.AsType[*Refusal](err); ok && refusal.Status == http.StatusNotFound {
		return fmt.Errorf("%w; for a deleted account or an unlinked login, add --logins", err)
	}
	return err
}

// listSanctions prints the banned or the muted.
func (c *accountListCmd) listSanctions() error {
	path, state := "/bans", "banned"
	if c.Muted {
		path, state = "/mutes", "muted"
	}
	if c.Search != "" {
		return fmt.Errorf("--%s takes no name: for one player, use otpd account show", state)
	}

	list := api.SanctionList{Sanctions: []api.Sanction{}, Next: c.After}
	err := c.With(func(ctx context.Context, d *Client) error {
		for more := true; more; more = list.Next != "" && len(list.Sanctions) < c.Limit {
			params := query{"after": list.Next, "limit": strconv.Itoa(c.Limit - len(list.Sanctions))}
			var page api.SanctionList
			if err := d.Get(ctx, path, params, &page); err != nil {
				return err
			}

			list.Sanctions = append(list.Sanctions, page.Sanctions...)
			list.Next = page.Next
		}
		return nil
	})
	if err != nil {
		return err
	}

	return c.Print(list, func(p *Printer) {
		p.Head(len(list.Sanctions), "nobody is "+state, "NAME", "ID", strings.ToUpper(state))
		for _, s := range list.Sanctions {
			if s.Deleted {
				s.Name = strings.TrimSpace(s.Name + " (logins of a deleted account)")
			}
			p.Row(s.Name, s.ID, banText(&api.Ban{Reason: s.Reason, Until: s.Until}))
		}
		if list.Next != "" {
			p.Linef("for more, add --after='%s'", list.Next)
		}
	})
}
