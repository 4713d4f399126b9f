package messagedirector

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/tier"
)

// TestOneRegistrarActs runs the registrars of a cluster in simulated time, from seeds: daemons stop for a while, die and come back, requests
// and answers are lost, late or repeated, and the clock of the database jumps. At any time the nodes go by one registrar, and a
// daemon that wakes up and still believes that it leads does no harm.
func TestOneRegistrarActs(t *testing.T) {
	tier.Integration(t)
	took := 0
	for seed := range uint64(100) {
		c := &council{t: t, seed: seed, rand: rand.New(rand.NewPCG(seed, 1)), epochs: map[uint64]bool{}, winners: map[uint64]do.ID{}}
		for range 5 {
			c.members = append(c.members, &member{})
		}
		for c.now = 0; c.now < 90_000; c.now += 50 {
			c.calm = c.now > 70_000
			c.step()
		}
		c.agree()
		took += int(c.row.term)
	}
	require.Greater(t, took, 150, "registrars that took over")
}

// council is a cluster whose nodes are all daemons. Times are milliseconds.
type council struct {
	t       *testing.T
	seed    uint64
	rand    *rand.Rand
	now     int
	calm    bool
	members []*member
	row     struct{ term, holder, held int } // in the database, by its clock
	skew    int                              // of that clock
	old     []registryRequest                // may come again
	epochs  map[uint64]bool                  // that were given
	winners map[uint64]do.ID                 // who runs the will of the node with an epoch
}

// member is a daemon: what its keeper knows, and its registrar if it believes that it leads.
type member struct {
	own       *record
	term      uint64 // the highest that it has heard of
	heardAt   int
	stopped   int // until then
	registrar *registrar
	known     map[do.ID]seenRecord
	kept      int               // when it last did its duties
	looked    int               // when it last looked at the others
	unread    []*registryChange // came while it was stopped
}

// seenRecord is a record, and when it changed.
type seenRecord struct {
	*record
	at int
}

func (c *council) chance(percent int) bool { return !c.calm && c.rand.IntN(100) < percent }

func (c *council) step() {
	if c.chance(1) {
		c.skew = c.rand.IntN(6000) - 3000
	}
	for i, m := range c.members {
		switch {
		case m.stopped > c.now:
			continue
		case c.chance(1) && c.chance(30):
			m.stopped = c.now + c.rand.IntN(8000)
		case c.chance(1) && c.chance(10): // it dies, and is started again
			*m = member{stopped: c.now + c.rand.IntN(8000)}
		case (c.now/50+i)%10 == 0:
			c.keep(i, m)
		}
	}
	if len(c.old) > 0 && c.chance(5) {
		q := c.old[c.rand.IntN(len(c.old))]
		c.deliver(&q)
	}
}

// keep is what a node does from time to time: leadership.hold, and keeper.tick with what that calls.
func (c *council) keep(i int, m *member) {
	late := c.now-m.kept > 1000
	if m.kept = c.now; late {
		m.heardAt = c.now
	}
	if r := m.registrar; r != nil && !c.chance(10) { // else the database does not answer
		if int(r.term) != c.row.term {
			m.registrar = nil
		} else {
			c.row.held = c.now + c.skew
		}
	}
	if m.registrar == nil && c.now-m.heardAt >= int(silence.Milliseconds()) {
		c.claim(i, m)
	}
	c.read(m)
	if m.own == nil {
		if a := c.ask(m, opEpoch, nil); a != nil {
			require.False(c.t, c.epochs[a.Epoch], "seed %d: epoch %d is given twice", c.seed, a.Epoch)
			c.epochs[a.Epoch] = true
			m.known = map[do.ID]seenRecord{}
			m.own = &record{Node: do.NewID(0, int64(i), a.Epoch), Epoch: a.Epoch, State: stateAlive}
		}
		return
	}
	next := *m.own
	next.Beat++
	switch a := c.ask(m, opSwap, &next); {
	case a == nil:
		return
	case a.Lost:
		if a = c.ask(m, opList, &record{Node: m.own.Node}); a == nil {
			return
		}
		if len(a.Records) == 0 || a.Records[0].State != stateAlive {
			m.own = nil // it joins again
			return
		}
		m.own = a.Records[0]
	default:
		next.Revision = a.Records[0].Revision
		m.own = &next
	}
	if a := c.ask(m, opList, nil); a != nil {
		c.judge(m, a.Records)
	}
}

// judge declares nodes dead that have not renewed their record for a lease. Time in which this node was stopped does not count.
func (c *council) judge(m *member, all []*record) {
	late := c.now-m.looked > 1000
	before := m.known
	m.looked, m.known = c.now, map[do.ID]seenRecord{}
	for _, rec := range all {
		old, had := before[rec.Node]
		if !had || late || old.Beat != rec.Beat {
			old.at = c.now
		}
		m.known[rec.Node] = seenRecord{rec, old.at}
		if rec.State != stateAlive || rec.Node == m.own.Node || c.now-old.at < 3000 {
			continue
		}
		dead := *rec
		dead.State, dead.By = stateDead, m.own.Node
		if a := c.ask(m, opSwap, &dead); a != nil && !a.Lost {
			by := c.winners[rec.Epoch]
			require.True(c.t, by.IsZero() || by == m.own.Node, "seed %d: two nodes run the will of the node with epoch %x", c.seed, rec.Epoch)
			c.winners[rec.Epoch] = m.own.Node
		}
	}
}

// claim is Arbiter.Claim, as the database decides it, and what leadership.claim does then.
func (c *council) claim(i int, m *member) {
	isNew := m.own == nil
	for j, o := range c.members {
		if isNew && j != i && o.own != nil {
			return
		}
	}
	if c.row.term > 0 && c.row.holder != i && c.now+c.skew-c.row.held < int(patienceHeld.Milliseconds()) || c.chance(10) {
		return
	}
	c.row.term, c.row.holder, c.row.held = c.row.term+1, i, c.now+c.skew
	var known []*record
	for _, rec := range m.known {
		known = append(known, copyOf(rec.record))
	}
	if !isNew {
		known = append(known, copyOf(m.own))
	}
	r := newRegistrar(nil, "", uint64(c.row.term), known)
	r.epoch = max(r.epoch, r.term<<32)
	r.retired = func() { m.registrar = nil }
	m.registrar = r
}

func copyOf(rec *record) *record {
	if rec == nil {
		return nil
	}
	other := *rec
	return &other
}

// ask sends a request to all registrars and takes the first answer that arrives, as registry.request does.
func (c *council) ask(m *member, op registryOp, rec *record) (answer *registryAnswer) {
	q := registryRequest{Op: op, Term: m.term, Record: rec}
	if op != opEpoch {
		c.old = append(c.old[max(0, len(c.old)-20):], registryRequest{Op: op, Term: m.term, Record: copyOf(rec)})
	}
	for _, a := range c.deliver(&q) {
		if answer == nil && !c.chance(5) {
			answer = a
		}
	}
	if answer != nil {
		m.heardAt, m.term = c.now, max(m.term, answer.Term)
	}
	return answer
}

// deliver has each registrar respond that gets the request.
func (c *council) deliver(q *registryRequest) (answers []*registryAnswer) {
	for _, i := range c.rand.Perm(len(c.members)) {
		m := c.members[i]
		if m.registrar == nil || m.stopped > c.now || c.chance(5) {
			continue
		}
		one := *q
		one.Record = copyOf(q.Record)
		a, change := m.registrar.respond(&one)
		if change != nil {
			c.publish(change)
		}
		if a != nil {
			for i := range a.Records { // as they are encoded
				a.Records[i] = copyOf(a.Records[i])
			}
			slices.SortFunc(a.Records, func(a, b *record) int { return a.Node.Compare(b.Node) })
			answers = append(answers, a)
		}
	}
	return answers
}

// publish tells all nodes what has changed. One that is stopped reads it some time after it goes on.
func (c *council) publish(change *registryChange) {
	for _, m := range c.members {
		if m.unread = append(m.unread, change); m.stopped <= c.now {
			c.read(m)
		}
	}
}

// read is what keeper.took does with changes.
func (c *council) read(m *member) {
	for _, change := range m.unread {
		switch rec := copyOf(change.Record); {
		case m.own == nil || change.Term < m.term:
		case rec.Node == m.own.Node:
			if rec.State != stateAlive {
				m.own, m.registrar = nil, nil // its epoch is dead: it joins again
			}
		default:
			m.heardAt = c.now
			m.known[rec.Node] = seenRecord{rec, c.now}
		}
	}
	m.unread = nil
}

// agree checks that in the end one node leads, and all others are known to it.
func (c *council) agree() {
	var leads []*member
	for _, m := range c.members {
		if m.registrar != nil {
			leads = append(leads, m)
		}
	}
	require.Len(c.t, leads, 1, "seed %d", c.seed)
	for i, m := range c.members {
		require.NotNil(c.t, m.own, "seed %d: node %d is in no cluster", c.seed, i)
		rec := leads[0].registrar.records[m.own.Node]
		require.NotNil(c.t, rec, "seed %d: node %d is not known", c.seed, i)
		require.Equal(c.t, stateAlive, rec.State, "seed %d: node %d", c.seed, i)
		require.Equal(c.t, leads[0].registrar.term, m.term, "seed %d: node %d", c.seed, i)
	}
}
