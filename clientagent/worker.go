package clientagent

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/otpd/otpd/do"
)

// Several States may share one address, as the workers of one agent. The id of a session says which worker has it, in
// this agent and in any other that the session moves to or is adopted by. So a client that returns is passed to the
// right worker without a search, even if its session has not arrived yet. pool.go has the shell's part.

// workerOf returns the index of the worker that has a session, in an agent with so many. The end of an id is random.
func workerOf(session do.ID, workers int) int {
	return int(binary.BigEndian.Uint16(session[len(session)-2:])) % max(workers, 1)
}

// maxWorkers is how many workers an offer to be an heir can name.
const maxWorkers = math.MaxUint8

// sessionShare returns this worker's part of MaxSessions. The parts add up to the limit.
func (c *Config) sessionShare() int {
	workers := max(c.Workers, 1)
	share := c.MaxSessions / workers
	if c.Worker < c.MaxSessions%workers {
		share++
	}
	return share
}

// full reports whether this worker refuses the next client that says Hello.
func (s *State) full() bool {
	return s.sessions.welcomed+len(s.invitations.seats) >= s.cfg.sessionShare()
}

// serves reports whether a session belongs to this worker of the heir's agent.
func (h heir) serves(session do.ID) bool { return workerOf(session, int(h.Workers)) == int(h.Worker) }

// workerFor returns the worker for a session in the agent that has the given worker. The result is zero if the worker
// for the session takes none. An agent that has made no offer, as outside of a cluster, counts as a single worker.
func (w *wills) workerFor(agent do.Channel, session do.ID) do.Channel {
	known, _ := w.heirAt(agent)
	if known.serves(session) {
		return agent
	}

	i := slices.IndexFunc(w.heirs, func(h heir) bool {
		return h.Daemon == known.Daemon && h.Address == known.Address && h.serves(session)
	})
	if i < 0 {
		return do.Channel{}
	}
	return w.heirs[i].channel
}
