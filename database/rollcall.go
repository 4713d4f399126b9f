package database

import (
	"maps"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// A part of a bundle may never come: its State has died, or has the answer of an earlier database role. Instead of guessing, the role asks
// the States of all partitions for the parts that they have. What is missing after that is written from the copies in the other parts,
// unless the version of a row shows that it has these values already.
//
// A roll call has two rounds. The first brings the bundles that were under way, and the second what the other States have of these.

const (
	// partsWait is how long a part waits for the others before there is a roll call, and how often its question is repeated.
	partsWait = 250 * time.Millisecond
	// roundWait is how long a round waits for a State. A daemon that is cut off is declared dead sooner.
	roundWait = 7 * time.Second
)

// rollCall finds out which parts will never come.
type rollCall struct {
	state *State

	wanted bool           // somebody may need one, so that the next Tick has to look
	next   int64          // when to look anyway, or to repeat the question
	rounds int            // that have to end, the present one included; 0: there is no roll call
	round  uint64         // names the last one. It is about the time when that began, and so differs from those of an earlier role
	absent []do.Partition // that have not answered
	until  int64          // when to go on without them

	first  bool                // none has ended yet, and there may have been another role
	met    map[do.Channel]bool // the States that have loaded rows
	doubts []doubt
	holds  bool           // rows may lack what dead States had to write
	loads  []wire.Message // of States, which must not see such rows
}

// doubt is the question of a State that has promised its part of a bundle. The State that decides is dead, and no other has heard of a
// decision.
type doubt struct {
	from  do.Channel
	ask   *wire.AskBundle
	round uint64 // as in request
}

// linkLost begins anew when States have died.
func (c *rollCall) linkLost(b *wire.LinkLost) {
	if b.Dead && (len(b.Hosts) > 0 || slices.ContainsFunc(b.Alone, isState)) {
		c.hold()
		maps.DeleteFunc(c.met, func(state do.Channel, _ bool) bool { return b.Ends(state) })
	}
}

// hold has loads wait for the end of a roll call that has yet to begin.
func (c *rollCall) hold() { c.holds, c.wanted, c.rounds = true, true, 0 }

func isState(c do.Channel) bool { return c == do.ControlOf(do.RoleStateServer, c.ID) }

// holdsBack keeps a DBGet until the end of the roll call, if it has to wait. A new State may have taken over from one whose death is not
// known here yet.
func (c *rollCall) holdsBack(m *wire.Message) bool {
	if !isState(m.From) || c.state.schema == nil {
		return false
	}
	if c.state.cfg.Cluster && !c.met[m.From] {
		c.met[m.From] = true
		c.hold()
	}
	if c.holds {
		c.loads = append(c.loads, *m)
	}
	return c.holds
}

// askedAbout notes a doubt. Its State repeats it in each round.
func (c *rollCall) askedAbout(from do.Channel, b *wire.AskBundle) {
	if !slices.ContainsFunc(c.doubts, func(d doubt) bool { return d.from == from && d.ask.Decides == b.Decides && d.ask.Context == b.Context }) {
		c.doubts, c.wanted = append(c.doubts, doubt{from, b, c.round}), true
	}
}

// tick begins a roll call if one is needed, and repeats its question.
func (c *rollCall) tick(out *wire.Outbox) {
	s := c.state
	switch {
	case s.schema == nil:
	case c.rounds > 0 && s.now >= c.until:
		c.endRound(out)
	case c.rounds > 0 && s.now >= c.next:
		c.ask(out)
	case c.rounds == 0 && (c.wanted || s.now >= c.next):
		c.wanted, c.next = false, s.now+int64(partsWait)
		overdue := func(r *request) bool { return r.incomplete() && (r.bundle.unsure || s.now-r.at >= int64(partsWait)) }
		if c.holds || len(c.doubts) > 0 || s.queue.parts > 0 && slices.ContainsFunc(s.queue.waiting, overdue) {
			c.beginRound(2, out)
		}
	}
}

// beginRound begins the first of some rounds.
func (c *rollCall) beginRound(rounds int, out *wire.Outbox) {
	now := c.state.now
	c.rounds, c.round, c.until, c.absent = rounds, max(c.round+1, uint64(now)), now+int64(roundWait), nil
	for p := range do.Partition(c.state.cfg.Partitions) + 1 {
		c.absent = append(c.absent, p)
	}
	c.ask(out)
}

// ask asks those that have answered, too: the others may wait for their decisions.
func (c *rollCall) ask(out *wire.Outbox) {
	c.next = c.state.now + int64(partsWait)
	for p := range do.Partition(c.state.cfg.Partitions) + 1 {
		out.SendTo(do.PartitionChannel(p), service, &wire.AskParts{Round: c.round, Partition: p, New: c.first && c.rounds == 2 && slices.Contains(c.absent, p)})
	}
}

// answered handles the answer for one partition.
func (c *rollCall) answered(b *wire.PartsSent, out *wire.Outbox) {
	if c.rounds == 0 || b.Round != c.round {
		return
	}
	if c.absent = slices.DeleteFunc(c.absent, func(p do.Partition) bool { return p == b.Partition }); len(c.absent) == 0 {
		c.endRound(out)
	}
}

func (c *rollCall) endRound(out *wire.Outbox) {
	switch {
	case c.rounds > 1:
		c.beginRound(c.rounds-1, out)
	case len(c.doubts) > 0: // the answers may bring more parts
		c.doubts = slices.DeleteFunc(c.doubts, func(d doubt) bool {
			if d.round < c.round {
				out.SendTo(d.from, service, c.state.decision(d.ask))
			}
			return d.round < c.round
		})
		c.beginRound(2, out)
	case !c.state.completeBefore(c.round):
		c.beginRound(2, out)
	default:
		loads := c.loads
		c.rounds, c.first, c.holds, c.loads = 0, false, false, nil
		for _, m := range loads {
			_ = c.state.Step(m, out) // the sender has its answer
		}
	}
}

// decision answers a doubt. The bundle was decided if a part of it is here, or of a later bundle that builds on it. Otherwise no part of
// it is accepted any more.
func (s *State) decision(b *wire.AskBundle) *wire.BundleHeard {
	key := bundleKey{b.Decides, b.Context}
	w := s.bundles.known[key]
	i := slices.IndexFunc(s.queue.waiting, func(r *request) bool {
		return r.bundle != nil && slices.ContainsFunc(r.all.Copies, func(c wire.DBWrite) bool { return c.DO == b.Row && c.Stamp > b.Stamp })
	})
	if w == nil && i < 0 {
		w = &bundle{key: key, refused: true}
		s.bundles.known[key] = w
		s.bundles.end(w, s.now)
	}
	heard := &wire.BundleHeard{Decides: b.Decides, Context: b.Context}
	if w == nil || !w.refused {
		heard.Committed, heard.Parts = true, 2 // or more: the next roll call brings them
		if i >= 0 {
			heard.Copies = slices.Concat(s.queue.waiting[i].all.Writes, s.queue.waiting[i].all.Copies)
		}
	}
	return heard
}

// completeBefore completes bundles with the copies in their parts, unless one of these came after a round had begun. It returns false if
// such a bundle may be older than the round, and so needs another.
func (s *State) completeBefore(round uint64) (done bool) {
	done = true
	var parts []*request
	late := map[*bundle]bool{}
	for _, r := range s.queue.waiting {
		if r.incomplete() {
			parts = append(parts, r)
			late[r.bundle] = late[r.bundle] || r.round >= round
		}
	}
	for _, p := range parts {
		w := p.bundle
		if late[w] {
			done = done && !w.unsure && p.round >= round
			continue
		}
		w.missing, w.unsure, w.copied = 0, false, true
		all := &wire.DBWriteAll{Writes: p.all.Copies}
		if ops, refusal := s.understandAll(all); refusal == nil { // else there are none, or their own part was refused for the same reason
			r := &request{Asker: p.Asker, at: s.now, class: wire.AnyClass, all: all, bundle: w, op: Op{Kind: OpGroup, Parts: ops}}
			r.disown()
			s.queue.add(r)
		}
	}
	return done
}
