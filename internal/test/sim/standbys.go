package sim

import (
	"bytes"
	"context"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

// In a cluster most shards have a standby most of the time. It is promoted when the owner dies, and to move the shard. Nothing excuses
// an oracle then: a failover is only a pause.

// standby is a LogReader with its shell.
type standby struct {
	*participant
	id     do.ID
	owner  *shard
	reader *stateserver.LogReader
	out    wire.Outbox
	round  func() bool // reports whether the owner's open round has ended; nil: there is none
}

// history is what the oracles know of all owners of a shard since it last began anew, so that they count each message once.
type history struct {
	sent    uint64            // the number of its last output
	arrived map[uint64]uint64 // the number of each sender's last input
}

// protect gives a shard a standby now and then, or takes the next step of a round.
func (sv *servers) protect(s *shard) {
	switch w, b := sv.w, s.standby; {
	case sv.single || s.paused:
	case b == nil && w.playing && w.chance(30):
		sv.attach(s)
	case b == nil:
	case !w.playing:
		sv.detach(s)
	case b.round == nil && !w.net.keeps(s.participant) && (s.log.AwaitsRound() || w.chance(10)):
		s.log.BeginRound()
		b.round = w.net.barrier(s.participant)
	case b.round != nil && b.round():
		b.round = nil
		s.log.Settle()
	}
}

func (sv *servers) attach(s *shard) {
	w := sv.w
	b := &standby{id: sv.newID(), owner: s}
	b.reader = stateserver.NewLogReader(b.id, sv.configOf(do.ID{}, sv.shards[s.place], 0))
	b.participant = w.net.join(w.name(b.id, "standby."), true, func(m wire.Message) { sv.stepStandby(b, m) })
	b.standsBy, s.standby = true, b
	b.reader.Start(&b.out)
	w.net.route(b.participant, b.out.Messages)
	b.out.Reset()
	s.log.Attach(b.id)
}

// detach ends a shard's standby. The owner goes on alone.
func (sv *servers) detach(s *shard) {
	s.log.Detach(s.standby.id)
	sv.w.net.retire(s.standby.participant)
	s.standby = nil
	sv.flushShard(s)
}

func (sv *servers) stepStandby(b *standby, m wire.Message) {
	w := sv.w
	_ = b.reader.Step(w.tickOf(b.participant), &b.out)
	if err := b.reader.Step(m, &b.out); err != nil {
		w.problem("%s: %v", b.name, err)
	}
	for _, m := range b.out.Messages {
		if _, ack := m.Body.(*wire.LogAck); !ack {
			w.net.control(b.participant, m)
			b.reader.Listens() // all participants share one table
			continue
		}
		w.net.book(w.net.link(b.participant, b.owner.participant), w.now, func() {
			if !b.owner.gone {
				b.owner.log.Acknowledged(&m)
				sv.flushShard(b.owner)
			}
		})
	}
	b.out.Reset()
}

// flushShard sends the records and outputs that are ready.
func (sv *servers) flushShard(s *shard) {
	w := sv.w
	beats := w.now >= s.log.Next()
	records, outputs := s.log.Ready(w.now)
	for _, m := range records {
		var want []byte
		if beats && m.Body.(*wire.LogRecord).Complete { // with all latest values
			want = imagesOf(s.state)
		}
		b, encoded := s.standby, wire.AppendMessage(nil, &m)
		w.net.book(w.net.link(s.participant, b.participant), w.now, func() {
			if b.gone || !b.standsBy {
				return
			}
			m, err := wire.DecodeMessage(encoded)
			if sv.stepStandby(b, m); err != nil || want != nil && !bytes.Equal(want, imagesOf(b.reader.State())) {
				w.problem("%s does not have what %s had at its record: %v: %s", b.name, s.name, err, difference(want, imagesOf(b.reader.State())))
			}
		})
	}
	w.net.route(s.participant, outputs)
	s.log.Advance()
}

// imagesOf returns all that a State knows.
func imagesOf(s *stateserver.State) []byte {
	all := &wire.Replica{Images: s.Images().All().Images}
	return wire.AppendMessage(nil, &wire.Message{To: []do.Channel{s.Channel()}, Body: all})
}

// difference describes the first image in which two results of imagesOf differ.
func difference(want, got []byte) string {
	var texts [2][]string
	for i, b := range [][]byte{want, got} {
		if m, err := wire.DecodeMessage(b); err == nil {
			for _, img := range m.Body.(*wire.Replica).Images {
				texts[i] = append(texts[i], (&wire.Replica{Images: []wire.Image{img}}).String())
			}
		}
		texts[i] = append(texts[i], "nothing")
	}
	i := 0
	for i < min(len(texts[0]), len(texts[1]))-1 && texts[0][i] == texts[1][i] {
		i++
	}
	return texts[1][i] + " instead of " + texts[0][i]
}

// protected reports whether a shard has a standby that may be promoted.
func (s *shard) protected() bool {
	return !s.gone && s.standby != nil && !s.standby.gone && s.log.Standbys(0)[0].Complete
}

// killStandby kills a shard's standby, for which the owner waits a while.
func (sv *servers) killStandby(s *shard) {
	if b := s.standby; !s.gone && !s.moves && b != nil && !b.gone {
		sv.w.count.StandbysDied++
		sv.w.net.loseSome(b.participant)
		b.gone = true
		sv.again(200*ms, func() {
			if !s.gone && s.standby == b {
				sv.detach(s)
			}
		})
	}
}

// failOver kills the owner of a protected shard, and promotes its standby after a while.
func (sv *servers) failOver(s *shard) {
	w := sv.w
	w.count.FailedOver++
	w.net.loseSome(s.participant)
	w.net.takeOut(s.participant)
	lost := w.net.lost[s.participant]
	lost.Hosts, lost.Alone = nil, nil
	w.net.dead(s.participant)
	s.pause = pause{died: w.now, promoted: w.now + 200*ms}
	w.told.pauses = append(w.told.pauses, &s.pause)
	sv.again(200*ms, func() {
		s.pause.promoted = w.now
		sv.takeWrites()
		epoch, err := sv.backend.RaiseEpoch(context.Background(), sv.shards[s.place])
		if err != nil {
			w.problem("%s: %v", s.standby.name, err)
		}
		sv.promote(s, epoch)
	})
}

func (sv *servers) promote(old *shard, epoch uint32) {
	w, b := sv.w, old.standby
	sv.promoting = true
	defer func() { sv.promoting = false }()
	w.record("is promoted", b.name, "", wire.Message{})
	p, err := b.reader.Promote(epoch)
	if err != nil {
		w.problem("%s: %v", b.name, err)
		return
	}
	s := &shard{participant: b.participant, place: old.place, log: p.Log, state: p.Log.State(), epoch: epoch, had: map[uint64]uint64{}}
	s.standsBy, s.history, s.receive = false, old.history, func(m wire.Message) { sv.stepShard(s, m) }
	sv.states[s.place] = s
	w.count.SentAgain += len(p.Again)
	w.net.route(s.participant, p.Again)
	s.log.Start()
	sv.flushShard(s)
	w.net.control(s.participant, p.Resign)
	w.count.InputsKept += len(p.Inputs)
	for _, m := range p.Inputs {
		w.record("", "kept", s.name, m)
		sv.stepShard(s, m)
	}
	_ = s.log.Step(w.tickOf(s.participant))
	sv.flushShard(s)
}

// moveSome begins to move one shard or several, and has an agent end or a standby die now and then.
func (w *world) moveSome() {
	if !w.playing || w.down {
		return
	}
	if w.chance(25) {
		w.endAgent(w.rand.IntN(len(w.agents)))
	}
	if !w.opts.Calm && w.chance(15) {
		w.killStandby(pick(w, w.states))
	}
	for range 1 + w.rand.IntN(2) {
		if s := pick(w, w.states); s.protected() && !s.moves && w.chance(50) {
			w.swap(s)
		} else if s.protected() && !w.opts.Calm {
			w.failOver(s)
		}
	}
}

// swap takes the steps of stateserver.Server.Pause. Then the standby is promoted, or now and then the owner resumes.
func (w *world) swap(s *shard) {
	if slices.ContainsFunc(w.states, func(s *shard) bool { return s.moves }) {
		w.count.MovedBesides++
	}
	w.record("pauses", s.name, "", wire.Message{})
	s.moves, s.paused, s.standby.round = true, true, nil
	when := func(is func() bool, next func()) {
		w.flushShard(s)
		w.when(func() bool { return !s.gone }, is, next)
	}
	when(s.log.Idle, func() {
		when(w.net.delivered(s.participant), func() {
			s.log.Stopped()
			when(s.log.Idle, func() {
				if w.chance(85) {
					w.count.Moved++
					w.net.retire(s.participant)
					w.promote(s, s.epoch)
					return
				}
				w.count.Resumed++
				s.log.Continue()
				s.moves, s.paused = false, false
				for _, m := range s.inbox {
					w.stepShard(s, m)
				}
				s.inbox = nil
			})
		})
	})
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
