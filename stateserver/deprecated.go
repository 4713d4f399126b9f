package stateserver

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/otpd/otpd/wire"
)

// Metrics are the Counters of a Server in atomic variables, which follow it.
//
// Deprecated: use Server.Counters.
type Metrics struct {
	Objects, Updates, Refused, Parked, Dirty, Writes, Lost, Calls, Digests atomic.Uint64
	WriteLag                                                               atomic.Int64 // nanoseconds
	Batches                                                                atomic.Uint64
	Messages                                                               atomic.Uint64 // taken from the inbox
}

// Metrics returns the server's counters.
//
// Deprecated: use Counters.
func (s *Server) Metrics() *Metrics { return &s.metrics }

func (m *Metrics) store(c *Counters) {
	m.Objects.Store(c.Objects)
	m.Updates.Store(c.Updates)
	m.Refused.Store(c.Refused)
	m.Parked.Store(c.Parked)
	m.Dirty.Store(c.Dirty)
	m.Writes.Store(c.Writes)
	m.Lost.Store(c.Lost)
	m.Calls.Store(c.Calls)
	m.WriteLag.Store(c.WriteLag)
}

// HandOver returns an error that wraps errors.ErrUnsupported.
//
// Deprecated: a shard moves by the promotion of a Standby. See Pause.
func (*Server) HandOver(context.Context, func(*wire.Replica) error) error {
	return fmt.Errorf("stateserver: hand over: promote a standby instead: %w", errors.ErrUnsupported)
}

// Part is Changes for Server.Take. There is always one. The first has the number 0, and the schema.
//
// Deprecated: a Log brings a State to another process.
func (im *Images) Part(number uint32, most int) *wire.Replica {
	r := im.Changes(most)
	if r == nil {
		r = im.replica(nil)
	}
	if r.Before = number; number == 0 && im.state.schema != nil {
		r.Schema = im.state.schema.Text()
	}
	return r
}

// Unsaid does nothing.
//
// Deprecated: a promoted Standby repeats what may not have arrived.
func (*Images) Unsaid([]wire.Message) {}
