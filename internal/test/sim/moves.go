package sim

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/placement"
	"github.com/otpd/otpd/wire"
)

// move hands the shard of a State over to another node. Two placement cores take the steps, and move is the shell of both: it carries
// out their work with real States, on the simulated network.
type move struct {
	w       *world
	place   int
	old     *shard
	daemons int // that had died when it began

	giver, taker *placement.Core
	view         placement.View
	ahead        uint32          // parts that are copied while the old State runs
	stopped      bool            // the old State has
	sent         []*wire.Replica // as it arrives on the other node
}

// The daemons of a move.
var (
	giverID  = do.WellKnown(9001)
	takerID  = do.WellKnown(9002)
	leaderID = do.WellKnown(9003)
)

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
	m := &move{
		w: w, place: i, old: s, daemons: w.count.DaemonsDied, ahead: 1 + w.rand.Uint32N(4),
		giver: placement.New(placement.Config{Self: giverID, Shards: 1}), taker: placement.New(placement.Config{Self: takerID, Shards: 1}),
		view: placement.View{Daemons: []placement.Daemon{{ID: giverID}, {ID: takerID}}},
	}
	for _, kind := range []wire.OrderKind{wire.OrderClaim, wire.OrderGive} {
		m.step(m.giver, placement.Message{Peer: leaderID, Body: &wire.Order{Kind: kind, Daemon: takerID}})
	}
}

func (m *move) step(core *placement.Core, in placement.Input) {
	for _, o := range core.Step(time.Duration(m.w.now), m.view, in) {
		switch o := o.(type) {
		case placement.Work:
			m.work(core, o)
		case placement.Message:
			m.send(o)
		}
	}
}

func (m *move) send(o placement.Message) {
	got, err := wire.DecodeMessage(wire.AppendMessage(nil, &wire.Message{To: []do.Channel{do.Control(do.RoleStateServer)}, Body: o.Body}))
	switch {
	case err != nil:
		m.w.problem("what is sent of %s does not decode: %v", m.old.name, err)
	case o.Peer == takerID:
		m.after(m.w.delay(), func() { m.step(m.taker, placement.Message{Peer: giverID, Body: got.Body}) })
	case o.Peer == giverID:
		m.after(m.w.delay(), func() { m.step(m.giver, placement.Message{Peer: takerID, Body: got.Body}) })
	}
}

func (m *move) work(core *placement.Core, work placement.Work) {
	w, old, d := m.w, m.old, placement.Done{Work: work}
	done := func() { m.step(core, d) }
	switch images := old.state.Images(); work.Op {
	case placement.Sync:
		m.when(func() bool { return !m.stopped || w.net.arrived(old.participant) <= w.now }, done)
		return
	case placement.Copy:
		if work.Number == 0 {
			images.Follow()
		}
		d.Part = images.Part(work.Number, 1+w.rand.IntN(50))
		d.Part.More, d.Enough = true, work.Number+1 >= m.ahead
	case placement.Depart:
		t := w.net.depart(old.participant, old.state.Channel())
		m.when(func() bool { return w.net.departed(t) }, done)
		return
	case placement.Stop:
		limit := w.now + settleTime
		m.when(func() bool { return old.state.Written() || w.now > limit }, func() {
			images.Unsaid(w.net.takeBack(old.participant))
			d.Part, m.stopped = images.Part(work.Number, math.MaxInt), true
			w.net.retire(old.participant)
			done()
		})
		return
	case placement.Take:
		if m.sent = append(m.sent, work.Part); !work.Part.More {
			m.takeLast(&d, done)
			return
		}
	case placement.Restart:
		m.host(images.All())
	}
	done()
}

// takeLast has the taker start, be slow, or fail.
func (m *move) takeLast(d *placement.Done, done func()) {
	w := m.w
	m.checkImages()
	start := func() { m.host(m.sent...); done() }
	switch n := w.rand.IntN(20); {
	case n < 2:
		w.count.TakersFailed++
		d.Err = errors.New("it cannot host the shard")
		m.after(w.within(400*ms), done)
	case n < 5:
		w.count.TakersSlow++
		m.after(w.within(400*ms), start)
	default:
		start()
	}
}

func (m *move) after(d int64, next func()) {
	m.w.after(d, func() { m.when(func() bool { return true }, next) })
}

// when calls next once something is true, unless the old host has died before.
func (m *move) when(is func() bool, next func()) {
	m.w.when(func() bool {
		dead := !m.stopped && m.old.gone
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

// checkImages compares a State that only took in the images with the old one.
func (m *move) checkImages() {
	w := m.w
	twin, err := newState(do.WellKnown(9998), w.shards[m.place], m.sent[0].Epoch, m.old.schema)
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
func (m *move) host(parts ...*wire.Replica) {
	left := m.old.state.Images().All()
	if _, err := m.w.startShard(m.place, m.w.chance(70), left.Epoch, m.schema(), left.Instance, parts); err != nil {
		m.w.problem("%s has not moved: %v", m.old.name, err)
	}
	if m.w.count.Moved%4 == 3 {
		m.w.count.TakersDied++
		m.w.after(m.w.within(4*ms), func() { m.w.killState(m.place) })
	}
}
