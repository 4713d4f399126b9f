package clientagent

import (
	"context"
	"errors"
	"iter"
	"maps"
	"math/bits"
	"slices"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/wire"
)

// ErrStopped says that the agent has ended.
var ErrStopped = errors.New("clientagent: the agent has stopped")

// Inspect calls f on the agent's goroutine, between two Steps, and waits for it. All clients of the agent wait meanwhile.
func (a *Agent) Inspect(ctx context.Context, f func(*State)) error {
	done := make(chan struct{})
	select {
	case a.orders <- func() { f(a.state); close(done) }:
		<-done
		return nil
	case <-a.ended:
		return ErrStopped
	case <-ctx.Done():
		return ctx.Err()
	}
}

// ClassOf returns the class of an UberDOG, or of an object that a session knows; otherwise nil. Only AgentConfig.Observer may call it,
// because it reads the State.
func (a *Agent) ClassOf(id do.ID) *do.Class {
	if o := a.state.objects.byID[id]; o != nil {
		return o.class
	}
	if schema := a.state.schema.current; schema != nil {
		for _, b := range schema.UberDOGs() {
			if b.ID == id {
				return schema.Class(b.Class)
			}
		}
	}
	return nil
}

// CountWatchers adds to counts how many sessions of this agent have each zone open. Errors are those of Inspect.
func (a *Agent) CountWatchers(ctx context.Context, counts map[do.Location]int) (err error) {
	const atOnce = 512 // between two Steps
	var next func() (*place, bool)
	stop := func() {}
	for more := true; more && err == nil; {
		err = a.Inspect(ctx, func(s *State) {
			if next == nil {
				next, stop = iter.Pull(maps.Values(s.views.places))
			}
			for range atOnce {
				var p *place
				if p, more = next(); !more {
					break
				}
				counts[p.loc] += len(p.watches)
			}
		})
	}
	stop()
	return err
}

// inspectAtOnce is how many sessions are described between two Steps.
const inspectAtOnce = 256

// inSlices visits the sessions of a list that may change meanwhile, some at a time. The list removes a session by putting its last one in
// that place, so going backwards misses none that stays. One may be visited twice.
func inSlices(ctx context.Context, a *Agent, list func(*State) []*session, visit func(*session)) error {
	for next := -1; next != 0; {
		err := a.Inspect(ctx, func(s *State) {
			all := list(s)
			if next < 0 || next > len(all) {
				next = len(all)
			}
			from := max(0, next-inspectAtOnce)
			for _, t := range all[from:next] {
				visit(t)
			}
			next = from
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// SessionInfo describes a session to an operator.
type SessionInfo struct {
	ID, Account do.ID
	State       wire.SessionState
	Paused      bool   // the client does not read
	Away        bool   // it has no connection, and may come back
	Schema      string // the fingerprint of the schema that the client was built with; empty if that is the cluster's
	Carrier     string // quic, webtransport, websocket, tcp or tls
	Address     string // host:port

	Since     time.Time     // when it came to this agent
	Silent    time.Duration // since the client last sent anything
	RoundTrip time.Duration // as the carrier has measured it; 0: unknown

	Backlog           int    // bytes that wait to be written
	BytesIn, BytesOut uint64 // since it came to this agent
	Missed            uint64 // events that it has missed while it is paused
	Known, Zones      int    // objects that the client has, and locations that its interests cover

	Owned      []ObjectInfo // the first eight, in the order in which it got them
	OwnedCount int

	Ration RationInfo

	conn transport.Conn // until RoundTrip is read
}

// ObjectInfo is an object as the agent knows it.
type ObjectInfo struct {
	ID       do.ID
	Class    *do.Class // nil if the agent's schema does not have it yet
	Location do.Location
}

func (o *object) info() ObjectInfo { return ObjectInfo{o.id, o.class, o.location} }

const ownedListed = 8

func (s *State) describe(t *session) SessionInfo {
	c := &t.conn
	i := SessionInfo{
		ID: t.id, Account: t.account, State: t.state, Paused: c.paused, Away: c.away(), Schema: s.schema.builtWith(t),
		Carrier: c.kind, Address: c.remote, Since: time.Unix(0, t.began), Silent: time.Duration(s.now - c.heard),
		Backlog: c.waiting(), BytesIn: c.bytesIn, BytesOut: c.bytesOut, Missed: t.missed,
		Known: t.known.n, Zones: len(t.watches), OwnedCount: len(t.owned), Ration: t.rationInfo(),
	}
	for _, o := range t.owned[:min(len(t.owned), ownedListed)] {
		i.Owned = append(i.Owned, o.info())
	}
	return i
}

// of returns the session with that id, or the sessions of the account with that id. For the zero id it returns all.
func (ss *sessions) of(id do.ID) []*session {
	if id.IsZero() {
		return ss.order
	}
	if t := ss.byID[id]; t != nil {
		return []*session{t}
	}
	// Other sessions may have been told to listen to the account's channel.
	return slices.DeleteFunc(slices.Clone(ss.channels[do.Account(id)]), func(t *session) bool { return t.account != id })
}

// Sessions describes the session with that id, or the sessions of the account with that id, or all if it is zero. They are ascending by id.
// It is safe for concurrent use, and clients do not have to wait for all of it.
func (a *Agent) Sessions(ctx context.Context, of do.ID) ([]SessionInfo, error) {
	var all []SessionInfo
	if of.IsZero() {
		all = make([]SessionInfo, 0, a.Stats().Sessions+inspectAtOnce)
	}
	err := inSlices(ctx, a, func(s *State) []*session { return s.sessions.of(of) }, func(t *session) {
		i := a.state.describe(t)
		if p := a.peers[t.conn.carrier.id]; p != nil {
			i.conn = p.conn
		}
		all = append(all, i)
	})
	for i := range all {
		all[i].RoundTrip, all[i].conn = transport.RoundTrip(all[i].conn), nil
	}
	slices.SortFunc(all, func(a, b SessionInfo) int { return a.ID.Compare(b.ID) })
	return slices.CompactFunc(all, func(a, b SessionInfo) bool { return a.ID == b.ID }), err
}

// SessionEnd says how a session ended.
type SessionEnd struct {
	ID, Account      do.ID
	Carrier, Address string
	Since, At        time.Time
	Reason           wire.Reason // 0: the client has left, or lost its connection
	Text             string
}

// endsKept is how many ends of sessions an agent remembers.
const endsKept = 1024

// ends is a ring with the last ends of sessions.
type ends struct {
	ring []SessionEnd
	next int // index of the oldest one, once the ring is full
}

// add notes the end of a session. Connections that close without a word, such as health checks, would only displace the others.
func (e *ends) add(t *session) {
	if !t.welcomed && t.closing.silent {
		return
	}
	end := SessionEnd{
		ID: t.id, Account: t.account, Carrier: t.conn.kind, Address: t.conn.remote,
		Since: time.Unix(0, t.began), At: time.Unix(0, t.env.now), Reason: t.closing.reason, Text: t.closing.text,
	}
	if len(e.ring) < endsKept {
		e.ring = append(e.ring, end)
		return
	}
	e.ring[e.next] = end
	e.next = (e.next + 1) % endsKept
}

// Ends returns how the last 1,024 sessions ended, oldest first.
func (s *State) Ends() []SessionEnd {
	e := &s.sessions.ends
	return slices.Concat(e.ring[e.next:], e.ring[:e.next])
}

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
	Followed                       uint64 // sessions that have followed their avatars here
	Pauses                         uint64 // how often a session was paused because its client did not read
	Missed                         uint64 // events that paused sessions did not get
	Beats                          uint64 // how often all clients were read at once
	BeatFlushes                    uint64 // how often the output left that was held for the steps of a beat
	SmallValues                    uint64 // deliveries in ClientSmall frames
	OverBudget                     uint64 // how often the latest values of a zone had to wait for a session's budget
	SlowLinks                      int    // sessions that are held to a budget which the agent has found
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
	c.SlowLinks = s.output.slowLinks()
	return c
}

// Histogram counts durations in buckets whose bounds double. Bucket i counts durations below 2^i microseconds, and the
// last bucket all longer ones. It is safe for concurrent use.
type Histogram struct {
	buckets [24]atomic.Uint64
	sum     atomic.Int64 // nanoseconds
}

// Observe counts d.
func (h *Histogram) Observe(d time.Duration) {
	i := bits.Len64(uint64(max(d, 0).Microseconds()))
	h.buckets[min(i, len(h.buckets)-1)].Add(1)
	h.sum.Add(int64(d))
}

// Bucket is the number of durations below Bound that are in no smaller bucket.
type Bucket struct {
	Bound time.Duration
	Count uint64
}

// Snapshot returns the buckets and the sum of all durations.
func (h *Histogram) Snapshot() (buckets []Bucket, sum time.Duration) {
	for i := range h.buckets {
		buckets = append(buckets, Bucket{time.Duration(1<<i) * time.Microsecond, h.buckets[i].Load()})
	}
	return buckets, time.Duration(h.sum.Load())
}
