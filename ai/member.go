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
	if r.host != nil {
		r.member = r.host.Join(r.loop, r.Close)
		return
	}
	p := r.director.Join(r.name)
	r.member = participant{p}
	p.Route([]wire.Message{{
		To: []do.Channel{do.Control(do.RoleDirector)}, From: r.core.Channel(), Body: &wire.AddChannels{Channels: []do.Channel{wire.HealthChannel()}},
	}})
}

// tellHealth answers an AskHealth.
func (r *Repository) tellHealth(to do.Channel, now int64) {
	r.core.Advance(now)
	h := r.core.Health()
	h.Name = strings.ToValidUTF8(r.name, "?")
	r.member.Route([]wire.Message{{To: []do.Channel{to}, From: r.core.Channel(), Body: h}})
}
