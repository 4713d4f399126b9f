package operate

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/otpd/otpd/internal/admin/api"
	"github.com/otpd/otpd/internal/daemon"
)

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
	return c.With(func(ctx context.Context, d *Client) error {
		var all api.Operators
		if err := d.Get(ctx, "/operators", nil, &all); err != nil {
			return err
		}
		return c.Print(all, func(p *Printer) {
			p.Row("OPERATOR", "ROLE", "CREATED")
			for _, o := range all.Operators {
				p.Row(o.Name, o.Role, o.Created)
			}
		})
	})
}

// aboutOperator sends a request that is answered with an operator, and prints format with its name and role. With newPassword, it asks for
// the password of the change.
func (f *Flags) aboutOperator(method, path string, change *api.OperatorChange, newPassword bool, format string) error {
	return f.With(func(ctx context.Context, d *Client) (err error) {
		var body any
		if change != nil {
			body = change
		}
		if newPassword {
			if change.Password, err = NewPassword(ctx); err != nil {
				return err
			}
		}
		var o api.Operator
		if err := d.Do(ctx, method, path, body, &o); err != nil {
			return err
		}
		return f.Print(o, func(p *Printer) { p.Linef(format, o.Name, o.Role) })
	})
}

type oneOperator struct {
	Flags
	Name string `arg:"" help:"The operator's name."`
}

type operatorWithRole struct {
	oneOperator
	Role api.Role `arg:"" enum:"viewer,moderator,developer" help:"viewer, moderator or developer."`
}

type operatorAddCmd struct{ operatorWithRole }

// Run adds the operator.
func (c *operatorAddCmd) Run() error {
	return c.aboutOperator(http.MethodPost, "/operators", &api.OperatorChange{Name: c.Name, Role: c.Role}, true, "added %s as a %s")
}

type operatorRoleCmd struct{ operatorWithRole }

// Run sets the role.
func (c *operatorRoleCmd) Run() error {
	return c.aboutOperator(http.MethodPatch, Path("operators", c.Name), &api.OperatorChange{Role: c.Role}, false, "%s is a %s now")
}

type operatorPasswordCmd struct{ oneOperator }

// Run sets the password.
func (c *operatorPasswordCmd) Run() error {
	return c.aboutOperator(http.MethodPatch, Path("operators", c.Name), &api.OperatorChange{}, true, "set the password of %s, a %s, and ended their logins")
}

type operatorRemoveCmd struct{ oneOperator }

// Run removes the operator.
func (c *operatorRemoveCmd) Run() error {
	return c.aboutOperator(http.MethodDelete, Path("operators", c.Name), nil, false, "removed %s, who was a %s")
}

type operatorWhoamiCmd struct{ Flags }

// Run prints who is asking.
func (c *operatorWhoamiCmd) Run() error {
	return c.aboutOperator(http.MethodGet, "/me", nil, false, "%s, a %s")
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
	return c.With(func(ctx context.Context, d *Client) error {
		var log api.AuditLog
		params := map[string]string{"target": c.Target, "operator": c.By, "action": c.Action, "limit": strconv.Itoa(c.Limit), "after": c.After}
		if err := d.Get(ctx, "/audit", params, &log); err != nil {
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
