package stateserver

import (
	"hash/crc32"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// joints has the bundles over several States: those that this State decides, and what it has promised to others that decide.
type joints struct {
	*env
	state *State // which checks the steps, does them, and goes on with what waits

	all      []*joint          // that this State decides, oldest first; some may be over
	attempts map[uint32]*joint // by context
	resting  []*joint          // whose next attempt is due later
	births   []birth           // oldest first

	promises     map[promiseKey]*promise
	openPromises []*promise // oldest first; some may be over
	kept         recent[promiseKey, struct{}]
}

// joint is a bundle over objects of several States, of which this one decides: see wire.PrepareBundle.
type joint struct {
	message wire.Message // the Bundle
	context uint32       // of the present attempt
	stage   jointStage
	share   *share  // its objects here, until the bundle is decided
	asked   []do.ID // one object of each partition elsewhere
	left    []do.ID // those of asked whose State has not answered yet
	calls   []*call // answered by the bundle
	about   *object // the bundle's DO
	writes  bool    // durable, and the part of this State is not in the database yet
	changed []wire.Applied
	code    wire.Code // why a part of a durable bundle is in memory only
	text    string

	tries int
	due   int64 // when the next attempt begins
	until int64 // deadline for the decision; after that, when States that did not answer are told it again
}

// jointStage says what a joint waits for.
type jointStage uint8

const (
	jointRests    jointStage = iota // the next attempt, because an object was busy
	jointPrepares                   // the database, if it sets a unique value; then the promises of the other States
	jointWalks                      // answers about the parents above its moves
	jointApplied                    // the other States, which apply their steps
	jointOver                       // nothing: it was answered
)

func (j *joint) bundle() *wire.Bundle { return j.message.Body.(*wire.Bundle) }

// begin decides about a bundle whose steps in this State were checked.
func (js *joints) begin(m *wire.Message, d *draft, out *wire.Outbox) {
	j := &joint{message: *m, until: js.now + int64(js.cfg.AnswerTimeout)}
	js.all = append(js.all, j)
	js.note(j.bundle().DO)
	js.prepare(j, d, out)
}

// prepare begins an attempt: it blocks the objects that are here, and asks the other States to do so with theirs.
func (js *joints) prepare(j *joint, d *draft, out *wire.Outbox) {
	s := js.state
	b := j.bundle()
	j.tries++
	j.context, j.stage = s.newContext(), jointPrepares
	js.attempts[j.context] = j
	j.about = s.objects[b.DO]
	j.asked = awayFrom(b, s.mine)
	j.left = slices.Clone(j.asked)
	j.share = js.reserve(&j.message, promiseKey{s.self, j.context}, b, j.message.From, bundleObjects(b), d)
	j.share.joint = j
	if js.ready(j.share, d, out) {
		js.askOthers(j, out)
	}
}

// awayFrom returns an object of each partition in a bundle that is not here.
func awayFrom(b *wire.Bundle, here func(do.ID) bool) (ids []do.ID) {
	for i := range b.Ops {
		id := b.Ops[i].DO
		if b.Ops[i].Kind == wire.OpReply || here(id) ||
			slices.ContainsFunc(ids, func(o do.ID) bool { return o.Partition() == id.Partition() }) {
			continue
		}
		ids = append(ids, id)
	}
	return ids
}

func objectChannels(ids []do.ID) []do.Channel {
	to := make([]do.Channel, len(ids))
	for i, id := range ids {
		to[i] = do.ObjectChannel(id)
	}
	return to
}

func (js *joints) askOthers(j *joint, out *wire.Outbox) {
	out.Send(objectChannels(j.asked), js.self, &wire.PrepareBundle{Context: j.context, Writer: j.message.From, Bundle: *j.bundle()})
}

// prepared handles the promise of another State.
func (js *joints) prepared(b *wire.BundlePrepared, out *wire.Outbox) {
	j := js.attempts[b.Context]
	if j == nil || j.stage != jointPrepares {
		return
	}
	if !j.answered(b.DOs) {
		return // a State that has moved promises again
	}
	mo := j.share.block.move
	for n, step := range b.Moves {
		// The moves of all States are in the order of their steps.
		if i, ok := slices.BinarySearchFunc(mo.moves, int(step), func(mv planned, step int) int { return mv.step - step }); ok {
			mo.moves[i].walk = true
			if n < len(b.Classes) {
				mo.moves[i].class = b.Classes[n]
			}
		}
	}
	if len(j.left) > 0 {
		return
	}
	if mo == nil {
		js.commit(j, out)
		return
	}
	j.stage = jointWalks
	js.state.moves.advance(mo, out)
}

// answered notes which States have answered. It returns false if they had answered before.
func (j *joint) answered(ids []do.ID) bool {
	before := len(j.left)
	j.left = slices.DeleteFunc(j.left, func(id do.ID) bool { return slices.Contains(ids, id) })
	return len(j.left) < before
}

// othersRefused is called when another State cannot do its steps, or not now.
func (js *joints) othersRefused(b *wire.Failed, out *wire.Outbox) {
	j := js.attempts[b.Context]
	if j == nil || j.stage != jointPrepares {
		return
	}
	if b.Code == wire.CodeNotReady || j.tries < 3 && mayBeEarly(b.Code) {
		js.postpone(j, out)
		return
	}
	refusal := *b
	js.refuse(j, &refusal, out)
}

// mayBeEarly reports whether another State may have refused its steps only because an earlier message of the writer, which took another
// way, has not arrived there yet.
func mayBeEarly(code wire.Code) bool { return code == wire.CodeConflict || code == wire.CodeNoObject }

// walked is called when the parents above all moves are known.
func (js *joints) walked(j *joint, refusal *wire.Failed, out *wire.Outbox) {
	switch {
	case refusal == nil:
		js.commit(j, out)
	case refusal.Code == wire.CodeNotReady:
		js.postpone(j, out)
	default:
		js.refuse(j, refusal, out)
	}
}

// letGo ends an attempt of which nothing was done.
func (js *joints) letGo(j *joint, out *wire.Outbox) {
	delete(js.attempts, j.context)
	js.note(j.bundle().DO)
	if j.stage != jointRests {
		out.Send(objectChannels(j.asked), js.self, &wire.DecideBundle{Context: j.context, DO: j.bundle().DO})
		sh := j.share
		j.share = nil
		if sh.block.move != nil && j.stage == jointWalks {
			js.state.moves.withdraw(sh.block.move.moves, out)
		}
		js.giveBack(sh)
	}
}

// postpone ends an attempt and has another one begin a little later. The delay grows, and differs between bundles, so that two that
// are in each other's way do not meet again. A bundle whose objects are busy until its deadline is refused.
func (js *joints) postpone(j *joint, out *wire.Outbox) {
	js.letGo(j, out)
	j.stage = jointRests
	wait := int64(time.Millisecond) << min(j.tries, 6)
	id := j.bundle().DO
	j.due = js.now + wait/2 + wait*int64(crc32.ChecksumIEEE(append(id[:], byte(j.tries)))&0xff)>>9
	js.resting = append(js.resting, j)
}

// retry begins the attempts that are due.
func (js *joints) retry(out *wire.Outbox) {
	s := js.state
	if len(js.resting) == 0 {
		return
	}
	resting := js.resting
	js.resting = nil
	for _, j := range resting {
		switch {
		case j.stage != jointRests:
		case j.due > s.now || s.waits.mustWait(&j.message):
			js.resting = append(js.resting, j)
			if j.due <= s.now {
				j.due = s.now + int64(time.Millisecond)
			}
		default:
			d, refusal := s.bundles.check(j.bundle())
			if refusal != nil {
				js.refuse(j, refusal, out)
				continue
			}
			js.prepare(j, &d, out)
		}
	}
}

// refuse ends a bundle of which nothing was done.
func (js *joints) refuse(j *joint, refusal *wire.Failed, out *wire.Outbox) {
	js.letGo(j, out)
	j.stage = jointOver
	_ = js.failWith(requestOf(&j.message), refusal, out)
}

// commit applies the steps of this State and tells the other States to apply theirs. From now on the bundle will be completed,
// even if a State dies.
func (js *joints) commit(j *joint, out *wire.Outbox) {
	s := js.state
	b, sh := j.bundle(), j.share
	j.stage, j.share = jointApplied, nil
	js.note(b.DO)
	j.left = slices.Clone(j.asked)
	j.calls = s.calls.take(b.Ops)
	js.apply(sh, out)
	out.Send(objectChannels(j.asked), s.self, decision(j, j.context, b.DO))
	j.changed = s.changedBy(b, true)
	js.noteBirths(b)
	s.release(sh.block)
	if b.Durable {
		js.store(j, out)
	}
}

// decision has the other States do their steps, or let their objects go if j is nil.
func decision(j *joint, context uint32, id do.ID) *wire.DecideBundle {
	return &wire.DecideBundle{Context: context, DO: id, Committed: j != nil}
}

// birth is an object that a bundle has created in another State for an AI.
type birth struct {
	ai do.Channel
	id do.ID
	at int64
}

// noteBirths remembers what a bundle creates in other States. Such a State may hear that the AI has died before it hears that it is to
// create the object, and would keep it. This State hears of both in order.
func (js *joints) noteBirths(b *wire.Bundle) {
	s := js.state
	for len(js.births) > 0 && s.now-js.births[0].at > recently {
		js.note(js.births[0].id)
		js.births = js.births[1:]
	}
	for i := range b.Ops {
		if op := &b.Ops[i]; op.Kind == wire.OpCreate && !op.AI.IsZero() && !s.mine(op.DO) {
			js.note(op.DO)
			js.births = append(js.births, birth{op.AI, op.DO, s.now})
		}
	}
}

// deleteCreated has the objects deleted that were created in other States for an AI that is gone.
func (js *joints) deleteCreated(ai do.Channel, out *wire.Outbox) {
	for _, p := range js.openPromises {
		p.died = append(p.died, ai)
	}
	var to []do.Channel
	js.births = slices.DeleteFunc(js.births, func(b birth) bool {
		if b.ai == ai {
			js.note(b.id)
			to = append(to, do.ObjectChannel(b.id))
		}
		return b.ai == ai
	})
	if len(to) > 0 {
		out.Send(to, js.self, &wire.DeleteAIObjects{AI: ai})
	}
}

// othersApplied is called when another State has done its steps.
func (js *joints) othersApplied(b *wire.BundleApplied, out *wire.Outbox) {
	if j := js.attempts[b.Context]; j != nil && j.stage == jointApplied {
		j.answered(b.DOs)
		j.changed = append(j.changed, b.Changed...)
		js.end(j, b.Code, b.Text, out)
	}
}

// decided takes over a bundle that other States have yet to apply.
func (js *joints) decided(j *joint, to []do.Channel, b *wire.DecideBundle) {
	j.context = b.Context
	for _, c := range to {
		j.left = append(j.left, c.ID)
	}
	j.asked = slices.Clone(j.left)
	js.attempts[j.context] = j
}

// goOn goes on with a bundle that was taken over. It was applied here, and may not be in the database yet.
func (js *joints) goOn(j *joint, out *wire.Outbox) {
	s, b := js.state, j.bundle()
	j.calls, j.about = s.calls.take(b.Ops), s.objects[b.DO]
	if !b.Durable {
		js.end(j, wire.CodeOK, "", out)
		return
	}
	js.store(j, out)
}

// store ends the part of this State in a durable bundle when the database has it.
func (js *joints) store(j *joint, out *wire.Outbox) {
	j.writes = true
	end := func(code wire.Code, text string, out *wire.Outbox) {
		j.writes = false
		js.end(j, code, text, out)
	}
	js.state.rows.await(bundleObjects(j.bundle()), true, end, out)
}

// end answers when all is done. code is why a part of a durable bundle is in memory only.
func (js *joints) end(j *joint, code wire.Code, text string, out *wire.Outbox) {
	s := js.state
	js.note(j.bundle().DO)
	if j.code == wire.CodeOK {
		j.code, j.text = code, text
	}
	if len(j.left) > 0 || j.writes {
		return
	}
	delete(js.attempts, j.context)
	j.stage = jointOver
	b := j.bundle()
	for i := range b.Ops {
		if b.Ops[i].Kind == wire.OpReply {
			s.calls.reply(j.calls[0], &b.Ops[i], out)
			j.calls = j.calls[1:]
		}
	}
	r := requestOf(&j.message)
	if j.code != wire.CodeOK {
		_ = s.fail(r, j.code, j.text, out)
		return
	}
	if o := s.objects[b.DO]; o != nil {
		j.about = o
	}
	s.doneWith(r, j.about, j.changed, out)
}

// expire refuses bundles that could not be decided in time, and repeats the decision to States that have not applied it.
func (js *joints) expire(out *wire.Outbox) {
	s := js.state
	for len(js.all) > 0 && (js.all[0].stage == jointOver || js.all[0].until <= s.now) {
		j := js.all[0]
		js.all = js.all[1:]
		switch j.stage {
		case jointOver:
		case jointRests:
			js.refuse(j, refused(wire.CodeConflict, "other bundles use its objects all the time"), out)
		case jointApplied:
			js.decideAgain(j, out)
			j.until = s.now + int64(s.cfg.AnswerTimeout)
			js.all = append(js.all, j)
		default:
			js.refuse(j, refused(wire.CodeTimeout, "no answer about objects in another State"), out)
		}
	}
}

func (js *joints) decideAgain(j *joint, out *wire.Outbox) {
	if len(j.left) > 0 {
		out.Send(objectChannels(j.left), js.self, decision(j, j.context, j.bundle().DO))
	}
}

// linkLost is ownerChanged for the bundles that this State decides. A State that died has nothing left to apply. If it died before the
// decision the bundle is refused, since its objects are gone.
func (js *joints) linkLost(b *wire.LinkLost, out *wire.Outbox) {
	for _, j := range slices.Clone(js.all) {
		i := slices.IndexFunc(j.asked, b.Holds)
		if i < 0 {
			continue
		}
		switch {
		case j.stage == jointApplied && b.Dead:
			code, text := wire.CodeOK, ""
			if j.bundle().Durable && slices.ContainsFunc(j.left, b.Holds) {
				code, text = wire.CodeUnknown, "a State has died, and the database may not have what it had to write"
			}
			j.left = slices.DeleteFunc(j.left, b.Holds)
			js.end(j, code, text, out)
		case j.stage == jointApplied:
			js.decideAgain(j, out)
		case j.stage != jointPrepares && j.stage != jointWalks:
		case b.Dead:
			js.refuse(j, &wire.Failed{Code: wire.CodeGone, DO: j.asked[i]}, out)
		default:
			js.postpone(j, out)
		}
	}
}

// depose answers the open bundles when the partitions have a newer owner. The outcome of those that other States were told to apply is
// unknown.
func (js *joints) depose(out *wire.Outbox) {
	for _, j := range js.all {
		code := wire.CodeEpoch
		switch j.stage {
		case jointOver:
			continue
		case jointApplied:
			code = wire.CodeUnknown
		case jointPrepares, jointWalks:
			out.Send(objectChannels(j.asked), js.self, &wire.DecideBundle{Context: j.context, DO: j.bundle().DO})
		}
		_ = js.fail(requestOf(&j.message), code, "", out)
	}
	js.all, js.resting, js.openPromises = nil, nil, nil
	clear(js.attempts)
	clear(js.promises)
}
