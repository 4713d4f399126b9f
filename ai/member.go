package ai

import (
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/messagedirector"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// participant is a repository's place at a director.
type participant struct{ *messagedirector.Participant }

var _ repository.Member = participant{}

func (p participant) Take(batch *[]wire.Message) (bool, error) { return p.Inbox().Take(batch) }
func (p participant) Worked()                                  { p.Inbox().Worked() }
func (p participant) Wake() <-chan struct{}                    { return p.Inbox().Wake() }

// join makes the repository a member of the cluster.
func (r *Repository) join() {
	channels := []do.Channel{wire.SchemaChannel()}
	if r.host != nil {
		r.member = r.host.Join(r.loop, r.Close)
	} else {
		p := r.director.Join(r.name)
		r.member, channels = participant{p}, append(channels, wire.HealthChannel())
		r.watchdog.seat.Store(&seat{p, r.link.node})
	}
	r.member.Route([]wire.Message{{
		To: []do.Channel{do.Control(do.RoleDirector)}, From: r.core.Channel(), Body: &wire.AddChannels{Channels: channels},
	}})
}

// tellHealth answers an AskHealth.
func (r *Repository) tellHealth(to do.Channel, now int64) {
	r.core.Advance(now)
	h := r.core.Health()
	h.Name, h.Program = strings.ToValidUTF8(r.name, "?"), r.core.Program()
	r.member.Route([]wire.Message{{To: []do.Channel{to}, From: r.core.Channel(), Body: h}})
}

// logDifference logs where the cluster differs from what the game declares. That is usual after an update, so it is no warning.
func (r *Repository) logDifference(text string) {
	r.log.Info("ai: the cluster's schema differs from this program's", "difference", text)
}

// logRefusals logs what clients have sent beyond the game's limits since the last entry for the field.
func (r *Repository) logRefusals(f *do.Field, count int, err error) {
	r.log.Info("ai: refused what a client sent beyond this program's limits", "field", f.String(), "times", count, "err", err)
}
