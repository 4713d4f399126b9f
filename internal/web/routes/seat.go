package routes

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/wire"
)

// seat is a participant of the bus with a channel of its own, from which any goroutine may send.
type seat struct {
	*messagedirector.Participant
	self do.Channel

	routing sync.Mutex
	turn    chan struct{} // has an element while a sender waits for credit
}

// takeSeat joins the bus, and also subscribes to a shared channel. ChannelsAdded arrives when the daemons know that.
func takeSeat(d *messagedirector.Director, name string, shared do.Channel) *seat {
	self := do.AI(do.NewID(0, time.Now().UnixMilli(), rand.Uint64()))
	s := &seat{Participant: d.Join(name), self: self, turn: make(chan struct{}, 1)}
	s.send(do.Control(do.RoleDirector), &wire.AddChannels{Context: 1, Channels: []do.Channel{self, shared}})
	return s
}

func (s *seat) send(to do.Channel, body wire.Body) {
	s.routing.Lock()
	defer s.routing.Unlock()

	s.Route([]wire.Message{{To: []do.Channel{to}, From: s.self, Body: body}})
}

// sendPaced sends once the receiver has room, so that large bodies cannot overflow the bus. If ctx ends first, it
// sends nothing.
func (s *seat) sendPaced(ctx context.Context, to do.Channel, body wire.Body) {
	select {
	case s.turn <- struct{}{}:
		defer func() { <-s.turn }()
	case <-ctx.Done():
		return
	}

	if err := s.WaitCredit(ctx); err == nil {
		s.send(to, body)
	}
}

// reaches reports whether anybody subscribes to a channel.
func (s *seat) reaches(c do.Channel) bool {
	nodes, here := s.Director().Subscribers(c)
	return here || len(nodes) > 0
}
