package operate

import (
	"context"

	"github.com/otpd/otpd/internal/admin/api"
)

// whoamiCmd is `otpd whoami`.
type whoamiCmd struct{ Flags }

// Run prints the operator.
func (c *whoamiCmd) Run() error {
	return c.With(func(ctx context.Context, daemon *Client) error {
		var me api.Operator
		if err := daemon.Get(ctx, "/me", nil, &me); err != nil {
			return err
		}
		return c.Print(me, func(p *Printer) { p.Linef("%s, with the role %s", me.Name, me.Role) })
	})
}
