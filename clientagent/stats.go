package clientagent

import "github.com/otpd/otpd/wire"

// Stats counts what a State has done since it was created.
type Stats struct {
	SessionsOpened, SessionsClosed uint64
	Sessions, Objects, Places      int
	Left                           Left     // while the agent drains
	Ejects                         []Ejects // by reason, in the order in which the reasons first occurred
	FramesIn, BytesIn, BytesOut    uint64
	DatagramsIn, DatagramsOut      uint64
	DatagramsDropped               uint64 // stale, or about objects that the client does not know
	Updates, Deliveries, Repeats   uint64
	Enters, Leaves                 uint64
	InterestsOpened, InterestsDone uint64
	OpeningTimeouts                uint64
	Away, Returns                  uint64 // how often a session lost its connection, and its client came back
	Adopted                        uint64 // sessions that were taken over from dead agents
	Pauses                         uint64 // how often a session was paused because its client did not read
	Missed                         uint64 // events that paused sessions did not get
	Gaps, Repairs                  uint64 // lost messages that were noticed
	Refused, Calls                 uint64
	CallsUnknown                   uint64 // calls that were answered with CodeUnknown
	AliasesReused                  uint64
	Panics                         uint64 // panics while a client's frame was decoded or checked
	LastPanic                      string

	// Unreachable says that sessions have moved away because their clients did not reach this agent, and that no client has since.
	Unreachable bool
}

// Ejects is the number of sessions that ended for one reason.
type Ejects struct {
	Reason wire.Reason
	Count  uint64
}

// eject counts an ended session.
func (s *Stats) eject(r wire.Reason) {
	for i := range s.Ejects {
		if s.Ejects[i].Reason == r {
			s.Ejects[i].Count++
			return
		}
	}
	s.Ejects = append(s.Ejects, Ejects{r, 1})
}

// Stats returns a copy of the counters.
func (s *State) Stats() Stats {
	c := s.stats
	c.Ejects = append([]Ejects(nil), c.Ejects...)
	c.Sessions, c.Objects, c.Places = len(s.sessions.byID), len(s.objects.byID), len(s.views.places)
	c.Left, c.Unreachable = s.left(), s.moving.unreachable()
	c.AliasesReused = s.objects.aliases.reused
	return c
}
