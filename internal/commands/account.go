package commands

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/stored/accountrow"
)

type accountCmd struct {
	List     accountListCmd     `cmd:"" help:"List accounts by name."`
	Show     accountShowCmd     `cmd:"" help:"Show an account."`
	Objects  accountObjectsCmd  `cmd:"" help:"List the stored objects that belong to an account, such as its avatar."`
	Record   accountRecordCmd   `cmd:"" help:"Show a player's last login, sanctions, gifts, restores and notes."`
	Note     accountNoteCmd     `cmd:"" help:"Add a note to a player's record."`
	Unnote   accountUnnoteCmd   `cmd:"" help:"Remove a note from a player's record."`
	Create   accountCreateCmd   `cmd:"" help:"Create an account, such as the first admin. The password is read from the terminal or from standard input."`
	Ban      accountBanCmd      `cmd:"" help:"Keep an account from logging in, and end its sessions."`
	Unban    accountUnbanCmd    `cmd:"" help:"Lift a ban."`
	Mute     accountMuteCmd     `cmd:"" help:"Keep a player from chatting for some time."`
	Unmute   accountUnmuteCmd   `cmd:"" help:"Lift a mute."`
	Roles    accountRolesCmd    `cmd:"" help:"Give and take roles in the game."`
	Password accountPasswordCmd `cmd:"" help:"Set a password, and end the account's tokens and sessions. It is read from the terminal or from standard input."`
	Rename   accountRenameCmd   `cmd:"" help:"Change the name by which a player logs in."`
	Reset    accountResetCmd    `cmd:"" help:"Print a code with which the player can set a new password, once."`
	Link     accountLinkCmd     `cmd:"" help:"Add an external login to an account."`
	Unlink   accountUnlinkCmd   `cmd:"" help:"Remove an external login, and end the account's tokens and sessions."`
	Export   accountExportCmd   `cmd:"" help:"Print an account and its belongings as JSON, without secrets."`
	Delete   accountDeleteCmd   `cmd:"" help:"Delete an account and its belongings for good."`
	Restore  accountRestoreCmd  `cmd:"" help:"Put an account and its belongings back as a backup or an export has them."`
}

// oneAccount is what the commands for one account share.
type oneAccount struct {
	Flags
	Account string `arg:"" help:"The name or id of the account, or of one of its characters."`
}

// request is one about the account, or about something below it.
func (c *oneAccount) request(method string, body any, below ...string) request {
	if c.Account == "" { // it would be about all accounts
		body = laterBody(func(context.Context, *Client) (any, error) { return nil, errors.New("the account's name is empty") })
	}
	return request{method, Path(append([]string{"accounts", c.Account}, below...)...), body}
}

// withPassword makes a body with a new password, which it asks for.
func withPassword(body func(password string) any) laterBody {
	return func(ctx context.Context, _ *Client) (any, error) {
		password, err := NewPassword(ctx)
		return body(password), err
	}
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
	Search string `arg:"" optional:"" help:"A part of the name of an account or of its character."`
	Limit  int    `default:"100" help:"List at most so many, up to 1000."`
	After  string `placeholder:"KEY" help:"Continue where an earlier list ended."`
	Banned bool   `xor:"sanction" help:"List the bans in force, also those that outlast a deleted account."`
	Muted  bool   `xor:"sanction" help:"List the mutes in force."`
}

func (c *accountListCmd) Run() error {
	if c.Banned || c.Muted {
		return c.listSanctions()
	}

	list, err := c.search()
	if err != nil {
		return err
	}
	if len(list.Skipped) > 0 && !c.JSON {
		defer Notef("the rows of %s were not searched, because your role does not see whose they are",
			strings.Join(list.Skipped, ", "))
	}

	return c.Print(list, func(p *Printer) {
		p.Head(len(list.Accounts), "no accounts", "NAME", "ID", "CREATED", "SESSIONS", "ROLES", "BANNED")
		for _, a := range list.Accounts {
			p.Row(playerText(a), a.ID, a.Created, a.Sessions, strings.Join(a.Roles, ","), banText(a.Ban))
		}
		if list.Next != "" {
			p.Linef("for more, add --after='%s'", list.Next)
		}
	})
}

type accountShowCmd struct{ oneAccount }

func (c *accountShowCmd) Run() error {
	return show(&c.Flags, c.request(http.MethodGet, nil), func(p *Printer, a api.Account) {
		p.Row("name", a.Name)
		p.Row("id", a.ID)
		p.Row("created", a.Created)
		p.Row("sessions", a.Sessions)
		p.Row("roles", strings.Join(a.Roles, ", "))
		p.Row("banned", banText(a.Ban))
		if a.Mute != nil {
			p.Row("muted", muteText(a.Mute))
		}
		p.Row("password", map[bool]string{true: "set", false: "none"}[a.Password])
		for _, l := range a.Logins {
			p.Row("login", loginText(l))
		}
		for _, d := range a.Devices {
			end := d.Expires.Local().Format(time.DateTime)
			if accountrow.IsGuest(a.Name) {
				end = "the guest signs up"
			}
			p.Row("token", fmt.Sprintf("%q until %s", d.Name, end))
		}
	})
}

type accountObjectsCmd struct{ oneAccount }

func (c *accountObjectsCmd) Run() error {
	return show(&c.Flags, c.request(http.MethodGet, nil, "objects"), func(p *Printer, a api.AccountObjects) {
		p.Head(len(a.Objects), "no objects", "ID", "CLASS", "NAME")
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
	body := withPassword(func(password string) any { return api.NewAccount{Name: c.Account, Password: password, Roles: c.Grant} })
	return show(&c.Flags, request{http.MethodPost, "/accounts", body}, func(p *Printer, a api.Account) { p.Linef("created %s with the id %s", a.Name, a.ID) })
}

type accountBanCmd struct{ sanctionCmd }

func (c *accountBanCmd) Run() error {
	return show(&c.Flags, c.impose("ban", api.NewBan{Reason: c.Reason, For: c.For}), func(p *Printer, a api.Account) {
		p.Linef("banned %s %s", a.Name, banText(a.Ban))
	})
}

type accountRolesCmd struct {
	oneAccount
	Grant  []string `placeholder:"ROLE" help:"Roles to give: admin, moderator, or the game's own."`
	Revoke []string `placeholder:"ROLE" help:"Roles to take."`
}

func (c *accountRolesCmd) Run() error {
	roles := func(p *Printer, a api.Account) {
		p.Linef("roles of %s: %s", a.Name, cmp.Or(strings.Join(a.Roles, ", "), "none"))
	}
	if len(c.Grant)+len(c.Revoke) == 0 {
		return show(&c.Flags, c.request(http.MethodGet, nil), roles)
	}
	return show(&c.Flags, c.request(http.MethodPatch, api.RoleChange{Add: c.Grant, Remove: c.Revoke}, "roles"), roles)
}

type accountPasswordCmd struct{ oneAccount }

func (c *accountPasswordCmd) Run() error {
	body := withPassword(func(password string) any { return api.NewPassword{Password: password} })
	return show(&c.Flags, c.request(http.MethodPut, body, "password"), func(p *Printer, a api.Account) {
		p.Linef("set the password of %s, and ended its tokens and sessions", a.Name)
	})
}

// consoleCmd is `otpd console`.
type consoleCmd struct{ Local }

// Run prints the link, once the daemon has shown that it runs.
func (c *consoleCmd) Run() error {
	d, err := c.local()
	if err == nil {
		err = d.Get(daemon.UntilSignal(), "/me", nil, nil)
	}
	if err == nil {
		_, err = fmt.Println(daemon.ConsoleLink(strings.TrimPrefix(d.url, "http://"), d.token))
	}
	return err
}

// operatorCmd is `otpd operator`.
type operatorCmd struct {
	List     operatorListCmd     `cmd:"" help:"List the operators."`
	Add      operatorAddCmd      `cmd:"" help:"Add an operator. The password is read from the terminal or from standard input."`
	Role     operatorRoleCmd     `cmd:"" help:"Set an operator's role."`
	Password operatorPasswordCmd `cmd:"" help:"Set an operator's password, and end their logins. It is read from the terminal or from standard input."`
	Remove   operatorRemoveCmd   `cmd:"" help:"Remove an operator."`
	Whoami   operatorWhoamiCmd   `cmd:"" help:"Show your own name and role."`
}

type operatorListCmd struct{ Flags }

// Run prints the operators.
func (c *operatorListCmd) Run() error {
	return show(&c.Flags, get("/operators", nil), func(p *Printer, all api.Operators) {
		p.Row("OPERATOR", "ROLE", "CREATED")
		for _, o := range all.Operators {
			p.Row(o.Name, o.Role, o.Created)
		}
	})
}

// aboutOperator makes a request that is answered with an operator, and prints format with its name and role.
func (f *Flags) aboutOperator(r request, format string) error {
	return show(f, r, func(p *Printer, o api.Operator) { p.Linef(format, o.Name, o.Role) })
}

type oneOperator struct {
	Flags
	Name string `arg:"" help:"The operator's name."`
}

type operatorWithRole struct {
	oneOperator
	Role api.Role `arg:"" enum:"viewer,moderator,developer,support,designer" help:"viewer, moderator, support, developer or designer."`
}

type operatorAddCmd struct{ operatorWithRole }

// Run adds the operator.
func (c *operatorAddCmd) Run() error {
	body := withPassword(func(password string) any { return api.OperatorChange{Name: c.Name, Role: c.Role, Password: password} })
	return c.aboutOperator(request{http.MethodPost, "/operators", body}, "added %s as a %s")
}

type operatorRoleCmd struct{ operatorWithRole }

// Run sets the role.
func (c *operatorRoleCmd) Run() error {
	return c.aboutOperator(request{http.MethodPatch, Path("operators", c.Name), &api.OperatorChange{Role: c.Role}}, "%s is a %s now")
}

type operatorPasswordCmd struct{ oneOperator }

// Run sets the password.
func (c *operatorPasswordCmd) Run() error {
	body := withPassword(func(password string) any { return api.OperatorChange{Password: password} })
	return c.aboutOperator(request{http.MethodPatch, Path("operators", c.Name), body}, "set the password of %s, a %s, and ended their logins")
}

type operatorRemoveCmd struct{ oneOperator }

// Run removes the operator.
func (c *operatorRemoveCmd) Run() error {
	return c.aboutOperator(request{http.MethodDelete, Path("operators", c.Name), nil}, "removed %s, who was a %s")
}

type operatorWhoamiCmd struct{ Flags }

// Run prints who is asking.
func (c *operatorWhoamiCmd) Run() error {
	return c.aboutOperator(request{http.MethodGet, "/me", nil}, "%s, a %s")
}

// auditCmd is `otpd audit`.
type auditCmd struct {
	Flags
	Target string `arg:"" optional:"" help:"Only changes of this object, account or operator."`
	By     string `placeholder:"OPERATOR" help:"Only changes by this operator."`
	Action string `help:"Only this action, such as 'object set'."`
	Limit  int    `default:"50" help:"The most entries to print, up to 1000."`
	After  string `placeholder:"NEXT" help:"Continue an earlier listing."`
}

// Run prints the newest entries of the audit log.
func (c *auditCmd) Run() error {
	params := query{"target": c.Target, "operator": c.By, "action": c.Action, "limit": strconv.Itoa(c.Limit), "after": c.After}
	log, err := ask[api.AuditLog](&c.Flags, get("/audit", params))
	if err != nil {
		return err
	}
	if log.Next != "" && !c.JSON {
		defer Notef("there are older entries: continue with --after=%s", log.Next)
	}
	return c.Print(log, func(p *Printer) {
		p.Row("TIME", "OPERATOR", "ACTION", "TARGET", "OLD", "NEW", "OUTCOME")
		for _, e := range log.Entries {
			outcome := string(e.Outcome)
			if e.Error != "" {
				outcome += ": " + e.Error
			}
			p.Row(e.Time, e.Operator, e.Action, e.Target, brief(e.Old), brief(e.New), outcome)
		}
	})
}

// brief returns the old or new side of an entry as NAME=VALUE, cut to fit a table.
func brief(side json.RawMessage) string {
	line := string(side)
	var members map[string]json.RawMessage
	if json.Unmarshal(side, &members) == nil {
		var pairs []string
		for _, name := range slices.Sorted(maps.Keys(members)) {
			value := string(members[name])
			var v api.Value
			if json.Unmarshal(members[name], &v) == nil && (v.Value != nil || v.Hidden != "" || value == "{}") {
				value = cmp.Or(text(v), "null")
			}
			pairs = append(pairs, name+"="+value)
		}
		line = strings.Join(pairs, " ")
	}
	return shorten(line)
}
