package operate

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/otpd/otpd/internal/admin/api"
	"github.com/otpd/otpd/internal/daemon/printable"
)

type accountCmd struct {
	List     accountListCmd     `cmd:"" help:"List accounts by name."`
	Show     accountShowCmd     `cmd:"" help:"Show an account."`
	Objects  accountObjectsCmd  `cmd:"" help:"List the stored objects that belong to an account, such as its avatar."`
	Create   accountCreateCmd   `cmd:"" help:"Create an account, such as the first admin. The password is read from the terminal or from standard input."`
	Ban      accountBanCmd      `cmd:"" help:"Keep an account from logging in, and end its sessions."`
	Unban    accountUnbanCmd    `cmd:"" help:"Lift a ban."`
	Roles    accountRolesCmd    `cmd:"" help:"Give and take roles in the game."`
	Password accountPasswordCmd `cmd:"" help:"Set a password, and end the account's tokens and sessions. It is read from the terminal or from standard input."`
	Export   accountExportCmd   `cmd:"" help:"Print an account and its belongings as JSON, without secrets."`
	Delete   accountDeleteCmd   `cmd:"" help:"Delete an account and its belongings for good."`
}

// oneAccount is what the commands for one account share.
type oneAccount struct {
	Flags
	Account string `arg:"" help:"The account's name or id."`
}

// path returns the path of the account, or of something below it.
func (c *oneAccount) path(below ...string) (string, error) {
	if c.Account == "" {
		return "", errors.New("the account's name is empty")
	}
	return Path(append([]string{"accounts", c.Account}, below...)...), nil
}

// ask sends a request about the account, and prints the answer. body is called once the daemon is found, and may be nil.
func ask[A any](c *oneAccount, method string, below []string, body func(context.Context) (any, error), forPeople func(*Printer, A)) error {
	return c.With(func(ctx context.Context, daemon *Client) error {
		var request any
		var answer A
		path, err := c.path(below...)
		if err == nil && body != nil {
			request, err = body(ctx)
		}
		if err == nil {
			err = daemon.Do(ctx, method, path, request, &answer)
		}
		if err != nil {
			return err
		}
		return c.Print(answer, func(p *Printer) { forPeople(p, answer) })
	})
}

func banText(b *api.Ban) string {
	if b == nil {
		return ""
	}
	text := "forever"
	if b.Until != nil {
		text = "until " + b.Until.Local().Format(time.DateTime)
	}
	if b.Reason != "" {
		text += ": " + b.Reason
	}
	return text
}

type accountListCmd struct {
	Flags
	Search string `arg:"" optional:"" help:"The beginning of a name. A name with other letters than a to z is found only as a whole."`
	Limit  int    `default:"100" help:"List at most so many, up to 1000."`
	After  string `placeholder:"KEY" help:"Continue where an earlier list ended."`
}

func (c *accountListCmd) Run() error {
	return c.With(func(ctx context.Context, daemon *Client) error {
		var list api.AccountList
		if err := daemon.Get(ctx, "/accounts", map[string]string{"search": c.Search, "after": c.After, "limit": strconv.Itoa(c.Limit)}, &list); err != nil {
			return err
		}
		return c.Print(list, func(p *Printer) {
			if len(list.Accounts) == 0 {
				p.Linef("no accounts")
				return
			}
			p.Row("NAME", "ID", "CREATED", "SESSIONS", "ROLES", "BANNED")
			for _, a := range list.Accounts {
				p.Row(a.Name, a.ID, a.Created, a.Sessions, strings.Join(a.Roles, ","), banText(a.Ban))
			}
			if list.Next != "" {
				p.Linef("for more, add --after='%s'", list.Next)
			}
		})
	})
}

type accountShowCmd struct{ oneAccount }

func (c *accountShowCmd) Run() error {
	return ask(&c.oneAccount, http.MethodGet, nil, nil, func(p *Printer, a api.Account) {
		p.Row("name", a.Name)
		p.Row("id", a.ID)
		p.Row("created", a.Created)
		p.Row("sessions", a.Sessions)
		p.Row("roles", strings.Join(a.Roles, ", "))
		p.Row("banned", banText(a.Ban))
		p.Row("password", map[bool]string{true: "set", false: "none"}[a.Password])
		for _, d := range a.Devices {
			p.Row("token", fmt.Sprintf("%q until %s", d.Name, d.Expires.Local().Format(time.DateTime)))
		}
	})
}

type accountObjectsCmd struct{ oneAccount }

func (c *accountObjectsCmd) Run() error {
	return ask(&c.oneAccount, http.MethodGet, []string{"objects"}, nil, func(p *Printer, a api.AccountObjects) {
		if len(a.Objects) == 0 {
			p.Linef("no objects")
			return
		}
		p.Row("ID", "CLASS", "NAME")
		for _, o := range a.Objects {
			p.Row(o.ID, o.Class, o.Name)
		}
	})
}

type accountCreateCmd struct {
	Flags
	Account string   `arg:"" help:"The account's name."`
	Grant   []string `placeholder:"ROLE" help:"Its roles in the game: admin, moderator, or the game's own."`
}

func (c *accountCreateCmd) Run() error {
	return c.With(func(ctx context.Context, daemon *Client) error {
		password, err := NewPassword(ctx)
		if err != nil {
			return err
		}
		var a api.Account
		if err := daemon.Do(ctx, http.MethodPost, "/accounts", api.NewAccount{Name: c.Account, Password: password, Roles: c.Grant}, &a); err != nil {
			return err
		}
		return c.Print(a, func(p *Printer) { p.Linef("created %s with the id %s", a.Name, a.ID) })
	})
}

type accountBanCmd struct {
	oneAccount
	Reason string `arg:"" help:"Why. The player is told."`
	For    string `required:"" placeholder:"TIME" help:"How long: 30m, 12h, 7d or forever."`
}

func (c *accountBanCmd) Run() error {
	body := func(context.Context) (any, error) { return api.NewBan{Reason: c.Reason, For: c.For}, nil }
	return ask(&c.oneAccount, http.MethodPut, []string{"ban"}, body, func(p *Printer, a api.Account) {
		p.Linef("banned %s %s", a.Name, banText(a.Ban))
	})
}

type accountUnbanCmd struct{ oneAccount }

func (c *accountUnbanCmd) Run() error {
	return ask(&c.oneAccount, http.MethodDelete, []string{"ban"}, nil, func(p *Printer, a api.Account) { p.Linef("%s may log in again", a.Name) })
}

type accountRolesCmd struct {
	oneAccount
	Grant  []string `placeholder:"ROLE" help:"Roles to give: admin, moderator, or the game's own."`
	Revoke []string `placeholder:"ROLE" help:"Roles to take."`
}

func (c *accountRolesCmd) Run() error {
	show := func(p *Printer, a api.Account) {
		p.Linef("roles of %s: %s", a.Name, cmp.Or(strings.Join(a.Roles, ", "), "none"))
	}
	if len(c.Grant)+len(c.Revoke) == 0 {
		return ask(&c.oneAccount, http.MethodGet, nil, nil, show)
	}
	body := func(context.Context) (any, error) { return api.RoleChange{Add: c.Grant, Remove: c.Revoke}, nil }
	return ask(&c.oneAccount, http.MethodPatch, []string{"roles"}, body, show)
}

type accountPasswordCmd struct{ oneAccount }

func (c *accountPasswordCmd) Run() error {
	body := func(ctx context.Context) (any, error) {
		password, err := NewPassword(ctx)
		return api.NewPassword{Password: password}, err
	}
	return ask(&c.oneAccount, http.MethodPut, []string{"password"}, body, func(p *Printer, a api.Account) {
		p.Linef("set the password of %s, and ended its tokens and sessions", a.Name)
	})
}

type accountExportCmd struct{ oneAccount }

func (c *accountExportCmd) Run() error {
	return c.With(func(ctx context.Context, daemon *Client) error {
		var export json.RawMessage
		path, err := c.path("export")
		if err == nil {
			err = daemon.Get(ctx, path, nil, &export)
		}
		if err == nil && !c.JSON {
			export, err = json.MarshalIndent(export, "", "  ")
		}
		if err == nil {
			_, err = fmt.Println(printable.JSON(string(export)))
		}
		return err
	})
}

type accountDeleteCmd struct {
	oneAccount
	Yes bool `help:"Really delete. Without it, the command lists what would be deleted, and fails."`
}

func (c *accountDeleteCmd) Run() error {
	return c.With(func(ctx context.Context, daemon *Client) error {
		var d api.AccountDeletion
		path, err := c.path()
		if err == nil {
			err = daemon.Do(ctx, http.MethodDelete, path+"?dry_run="+strconv.FormatBool(!c.Yes), nil, &d)
		}
		if err != nil {
			return err
		}
		err = c.Print(d, func(p *Printer) {
			verb := map[bool]string{true: "deleted", false: "would delete"}[d.Deleted]
			p.Linef("%s the account %s and %s", verb, d.Account.Name, counted(len(d.Objects), "object"))
			for _, o := range d.Objects {
				p.Linef("  %s", seenText(o))
			}
		})
		if err == nil && !d.Deleted {
			err = errors.New("nothing was deleted: add --yes, and there is no way back")
		}
		return err
	})
}
