package commands

import (
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/otpd/otpd/internal/operator/api"
)

type accountResetCmd struct {
	oneAccount
	For string `placeholder:"DURATION" help:"How long the code is valid, up to 7d. The game sets the default."`
}

func (c *accountResetCmd) Run() error {
	r := c.request(http.MethodPost, api.NewResetCode{For: c.For}, "reset")

	return show(&c.Flags, r, func(p *Printer, code api.ResetCode) {
		p.Row("name", code.Name)
		p.Row("code", code.Code)
		p.Row("expires", code.Expires)
	})
}

// oneLogin is what the commands for an external login share.
type oneLogin struct {
	oneAccount
	Issuer  string `arg:"" help:"The provider, such as steam."`
	Subject string `arg:"" help:"The provider's name for the player, such as a 64-bit SteamID."`
}

type accountLinkCmd struct{ oneLogin }

func (c *accountLinkCmd) Run() error {
	r := c.request(http.MethodPost, api.ExternalLogin{Issuer: c.Issuer, Subject: c.Subject}, "logins")

	return show(&c.Flags, r, func(p *Printer, a api.Account) {
		p.Linef("linked %s %s to %s", c.Issuer, c.Subject, a.Name)
	})
}

type accountUnlinkCmd struct{ oneLogin }

func (c *accountUnlinkCmd) Run() error {
	r := c.request(http.MethodDelete, nil, "logins")
	r.path += "?" + url.Values{"issuer": {c.Issuer}, "subject": {c.Subject}}.Encode()

	return show(&c.Flags, r, func(p *Printer, a api.Account) {
		p.Linef("unlinked %s %s from %s, and ended its sessions", c.Issuer, c.Subject, a.Name)
		if !a.Password && len(a.Logins) == 0 && len(a.Devices) == 0 {
			p.Linef("nobody can log in to it now; its id is %s", a.ID)
		}
		if a.Ban != nil {
			p.Linef("the account is banned, but this login can now begin a new one")
		}
	})
}

func loginText(l api.ExternalLogin) string {
	return fmt.Sprintf("%s %s since %s", l.Issuer, l.Subject, l.Linked.Local().Format(time.DateTime))
}
