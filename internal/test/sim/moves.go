package sim

import (
	"context"
	"errors"
	"math"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// move hands the partitions of a State over to another node, in the steps of package messagedirector's transit.go: the old host leaves,
// handles what was sent before, and ends; what it has said arrives; another State goes on with its images. Some of these were sent before
// the old host leaves.
type move struct {
	w       *world
	place   int
	old     *shard
	transit *transit
	daemons int             // that had died when it began
	sent    []*wire.Replica // as it arrives on the other node
	left    *wire.Replica   // all that the old host knew at its end
	epoch   uint32          // of the next host
}

// settleTime is how long a State that moves waits for the database.
const settleTime = 200 * ms

// moveSome begins to move one State or several, and has an agent end now and then.
func (w *world) moveSome() {
	if !w.playing || w.down {
		return
	}
	if w.chance(25) {
		w.endAgent(w.rand.IntN(len(w.agents)))
	}
	for range 1 + w.rand.IntN(2) {
		w.moveState(w.rand.IntN(len(w.states)))
	}
}

func (w *world) moveState(i int) {
	s := w.states[i]
	if s.gone || s.moves {
		return
	}
	s.moves = true
	w.count.Moved++
	if len(w.net.transits) > 0 {
		w.count.MovedBesides++
	}
	w.record("moves", s.name, "", wire.Message{})
	s.state.Images().Follow()
	m := &move{w: w, place: i, old: s, daemons: w.count.DaemonsDied}
	m.copyAhead(w.rand.IntN(5))
}

// copyAhead sends some parts before the old host leaves.
func (m *move) copyAhead(parts int) {
	w := m.w
	if parts > 0 {
		m.send(1+w.rand.IntN(50), true)
		later := w.now + w.delay()
		m.when(func() bool { return w.now >= later }, func() { m.copyAhead(parts - 1) })
		return
	}
	m.transit = w.net.depart(m.old.participant, m.old.state.Channel())
	m.when(func() bool { return w.net.departed(m.transit) }, func() {
		limit := w.now + settleTime
		m.when(func() bool { return m.old.state.Written() || w.now > limit }, m.end)
	})
}

// when calls next once something is true, unless the old host has died before.
func (m *move) when(is func() bool, next func()) {
	m.w.when(func() bool {
		dead := m.left == nil && m.old.gone
		if dead && m.daemons == m.w.count.DaemonsDied {
			m.w.count.GiversDied++
		}
		return !dead && m.daemons == m.w.count.DaemonsDied
	}, is, next)
}

// when calls next once something is true, and never if it has to give up before.
func (w *world) when(goesOn, is func() bool, next func()) {
	switch {
	case !goesOn():
	case is():
		next()
	default:
		w.after(ms, func() { w.when(goesOn, is, next) })
	}
}

// end ends the old host.
func (m *move) end() {
	w := m.w
	m.old.state.Images().Unsaid(w.net.takeBack(m.old.participant))
	m.left = m.old.state.Images().All()
	m.epoch = m.left.Epoch
	m.send(math.MaxInt, false)
	m.checkImages()
	w.net.retire(m.old.participant)
	m.when(func() bool { return w.net.arrived(m.old.participant) <= w.now }, func() {
		switch n := w.rand.IntN(20); {
		case n < 2: // the other node dies, or cannot host it
			w.count.TakersFailed++
			w.after(w.within(400*ms), m.beginAgain)
		case n < 5:
			w.count.TakersSlow++
			w.after(w.within(400*ms), m.host)
		default:
			w.after(w.delay(), m.host)
		}
	})
}

// beginAgain has the old node go on. The database refuses what the other one may still write.
func (m *move) beginAgain() {
	if m.daemons != m.w.count.DaemonsDied {
		return
	}
	m.w.takeWrites()
	epoch, err := m.w.backend.RaiseEpoch(context.Background(), m.left.Partitions)
	if err != nil {
		m.w.problem("epoch: %v", err)
	}
	m.epoch, m.sent = epoch, nil
	m.old.state.Images().Follow()
	m.send(math.MaxInt, false)
	m.host()
}

// checkImages compares a State that only took in the images with the old one.
func (m *move) checkImages() {
	w := m.w
	twin, err := newState(do.WellKnown(9998), shardPartitions[m.place], m.left.Epoch, m.old.schema)
	if err == nil {
		var out wire.Outbox
		for _, part := range m.sent {
			err = errors.Join(err, twin.Step(wire.Message{Body: part}, &out))
		}
	}
	if err != nil || digestOf(twin) != digestOf(m.old.state) {
		w.problem("the images of %s are not what it has: %v", m.old.name, err)
	}
}

// send sends the next part of what the old host knows.
func (m *move) send(most int, more bool) {
	part := m.old.state.Images().Part(uint32(len(m.sent)), most)
	part.More = more
	got, err := wire.DecodeMessage(wire.AppendMessage(nil, &wire.Message{To: []do.Channel{do.Control(do.RoleStateServer)}, Body: part}))
	if err != nil {
		m.w.problem("the images of %s do not decode: %v", m.old.name, err)
		return
	}
	m.sent = append(m.sent, got.Body.(*wire.Replica))
}

// schema is what the next host reads in the database.
func (m *move) schema() *do.Schema {
	record, err := m.w.backend.Schema(context.Background())
	if err != nil || record.Version == 0 {
		return nil
	}
	schema, err := do.ParseSchema(record.Text)
	if err != nil {
		m.w.problem("schema: %v", err)
	}
	return schema
}

// host has another State go on.
func (m *move) host() {
	if m.daemons != m.w.count.DaemonsDied {
		return
	}
	for i := range m.left.Images {
		m.w.ledger.again(&m.left.Images[i])
	}
	if _, err := m.w.startShard(m.place, m.w.chance(70), m.epoch, m.schema(), m.left.Instance, m.sent); err != nil {
		m.w.problem("%s has not moved: %v", m.old.name, err)
	}
	if m.w.count.Moved%4 == 3 {
		m.w.count.TakersDied++
		m.w.after(m.w.within(4*ms), func() { m.w.killState(m.place) })
	}
}
