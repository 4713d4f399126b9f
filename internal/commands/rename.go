package commands

import (
	"net/http"

	"github.com/otpd/otpd/internal/operator/api"
)

type accountRenameCmd struct {
	oneAccount
	Name string `arg:"" help:"The new name."`
}

func (c *accountRenameCmd) Run() error {
	r := c.request(http.MethodPut, api.NewName{Name: c.Name}, "name")

	return show(&c.Flags, r, func(p *Printer, a api.Account) {
		p.Linef("renamed the account %s to %s: tell the player to log in by that name", a.ID, a.Name)
	})
}
