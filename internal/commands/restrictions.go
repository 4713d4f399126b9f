package commands

import (
	"cmp"
	"net/http"
	"strings"
	"time"

	"github.com/otpd/otpd/internal/operator/api"
)

// muteText returns the end and the reason of a mute, which may be nil.
func muteText(m *api.Mute) string { return banText((*api.Ban)(m)) }

type accountMuteCmd struct{ sanctionCmd }

func (c *accountMuteCmd) Run() error {
	r := c.impose("mute", api.NewMute{Reason: c.Reason, For: c.For})
	return show(&c.Flags, r, func(p *Printer, m api.Muted) { p.Linef("muted %s %s", m.Name, muteText(m.Mute)) })
}

type accountUnmuteCmd struct{ oneAccount }

func (c *accountUnmuteCmd) Run() error {
	r := c.request(http.MethodDelete, nil, "mute")
	return show(&c.Flags, r, func(p *Printer, m api.Muted) { p.Linef("%s may chat again", m.Name) })
}

// maintenanceCmd is `otpd maintenance`.
type maintenanceCmd struct {
	Show  maintenanceShowCmd  `cmd:"" default:"withargs" help:"Show whether the world is down, and who may play."`
	Start maintenanceStartCmd `cmd:"" help:"Disconnect all players but the staff, and keep them out. Repeat it to change reason or time."`
	End   maintenanceEndCmd   `cmd:"" help:"Let everybody play again."`
}

type maintenanceShowCmd struct{ Flags }

func (c *maintenanceShowCmd) Run() error {
	return show(&c.Flags, get("/maintenance", nil), printMaintenance)
}

type maintenanceStartCmd struct {
	Flags
	Reason string   `arg:"" help:"Why. Players are told."`
	For    string   `xor:"end" required:"" placeholder:"DURATION" help:"How long players are told that it takes, such as 1h. It does not end by itself."`
	Until  string   `xor:"end" required:"" placeholder:"TIME" help:"The same as a time, such as 14:30."`
	Player []string `placeholder:"PLAYER" sep:"none" help:"Also let this player in. Accounts with the role admin, moderator or staff always get in."`
}

func (c *maintenanceStartCmd) Run() error {
	until := endMoment(cmp.Or(c.For, c.Until), time.Now())
	body := api.NewMaintenance{Reason: c.Reason, Until: until, Players: c.Player}
	return show(&c.Flags, request{http.MethodPut, "/maintenance", body}, printMaintenance)
}

type maintenanceEndCmd struct{ Flags }

func (c *maintenanceEndCmd) Run() error {
	return show(&c.Flags, request{http.MethodDelete, "/maintenance", nil}, printMaintenance)
}

func printMaintenance(p *Printer, m api.Maintenance) {
	if !m.On {
		p.Linef("the world is open to all players")
		return
	}

	var names []string
	for _, one := range m.Staff {
		names = append(names, cmp.Or(one.Name, one.ID))
	}

	p.Linef("the world is down for maintenance: %s", m.Reason)
	p.Linef("the announced end is %s, but it lasts until you run otpd maintenance end", text(*m.Until))
	p.Linef("staff who may play: %s", cmp.Or(strings.Join(names, ", "), "none"))
}
