package stateserver

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/sys/agenda"
	"github.com/otpd/otpd/internal/sys/backoff"
	"github.com/otpd/otpd/wire"
)

// All dirty rows are written as one batch, in one transaction. One batch is in flight while the next one gathers, so each row has at
// most two sets of values in memory, however long the database is away. docs/development/consistency.md has the steps.

// group is a set of dirty rows that must be written together, because handlers have changed them together. If a batch fails, the
// database role writes each group as a whole or not at all.
type group struct {
	members []*rowWriter  // none if it was merged into another group
	since   int64         // time of the oldest change
	first   [2]*rowWriter // memory for members
}

// batch is a DBWriteAll without an answer.
type batch struct {
	context  uint32
	groups   []*group
	rows     int
	since    int64 // time of the oldest change
	sent     int64
	deadline int64
}

// retry is when to try again what has failed.
type retry struct {
	delay int64 // 0: nothing has failed
	at    int64
	refusing
}

// backOff doubles the delay before the next attempt, up to a second.
func (rs *rows) backOff(r *retry) {
	delays := backoff.Doubling{First: rs.cfg.WriteInterval, Max: time.Second}
	r.delay = int64(delays.Next(time.Duration(r.delay)))
	r.at = rs.now + r.delay
}

// enqueue includes a row in the next batch.
func (rs *rows) enqueue(w *rowWriter, since int64) {
	if w.group == nil {
		w.group = new(group)
		w.group.members = append(w.group.first[:0], w)
		if rs.ready = append(rs.ready, w.group); w.inFlight == nil {
			rs.unsaved++
		}
	}
	w.group.since, rs.readySince = earlier(w.group.since, since), earlier(rs.readySince, since)
}

// earlier returns the earlier of two times, of which the first may be 0 for none.
func earlier(a, b int64) int64 { return min(cmp.Or(a, b), b) }

// tie makes the collected changes of some writers one group.
func tie(writers []*rowWriter) {
	var into *group
	for _, w := range writers {
		if w == nil || w.group == nil || w.group == into {
			continue
		}
		from := w.group
		if into == nil || len(into.members) < len(from.members) {
			into, from = from, into
		}
		if from != nil {
			for _, w := range from.members {
				w.group = into
			}
			into.members, into.since, from.members = append(into.members, from.members...), min(into.since, from.since), nil
		}
	}
}

// tieAll makes one group of all that a message has changed in rows, and returns these. Postponed values are part of it, if anything else is.
func (rs *rows) tieAll(writers []*rowWriter) []*rowWriter {
	if writers = append(writers, rs.placed...); rs.later.Len() > 0 && slices.ContainsFunc(writers, func(w *rowWriter) bool { return w != nil && w.group != nil }) {
		rs.catchUpAll(writers)
	}
	rs.placed = nil
	tie(writers)
	return writers
}

// tiePlaced is tieAll for a message that is no bundle, after it has been handled.
func (rs *rows) tiePlaced() {
	if rs.placed != nil {
		rs.tieAll(nil)
	}
}

// awayFor returns how long the next attempt waits while the database is away.
func (rs *rows) awayFor() time.Duration { return time.Duration(rs.away.delay) }

// hurry has the changes of a row written without waiting for WriteInterval.
func (rs *rows) hurry(w *rowWriter) { rs.urgent = rs.urgent || w.group != nil }

// flush ends a Step. A batch never leaves in the middle of one, when a handler may be applied in part.
func (rs *rows) flush(out *wire.Outbox) {
	rs.tiePlaced()

	wanted := rs.urgent || (rs.awaited > 0 && rs.now >= rs.restsUntil)
	if wanted && rs.flight == nil && rs.away.delay == 0 {
		rs.send(out)
	}
}

// due returns when tick has something to do, 0 if never.
func (rs *rows) due() int64 {
	switch {
	case rs.flight != nil:
		return rs.flight.deadline
	case len(rs.ready) > 0 && rs.awaited > 0:
		return max(min(rs.nextWrite, rs.restsUntil), rs.away.at, 1)
	case len(rs.ready) > 0:
		return max(rs.nextWrite, rs.away.at, 1)
	case len(rs.stuck) > 0:
		return max(rs.nextWrite, rs.away.at, rs.apart.at, 1)
	}
	return 0
}

// tick gives up on an answer, or sends the next batch.
func (rs *rows) tick(out *wire.Outbox) {
	rs.expireReplies(out)
	for rs.tiePlaced(); rs.later.Due(rs.now); {
		rs.catchUp(rs.later.First())
	}
	switch at := rs.due(); {
	case at == 0 || rs.now < at:
	case rs.flight != nil:
		_ = rs.failed(&wire.Failed{Code: wire.CodeTimeout, Text: noAnswer}, out)
	default:
		rs.nextWrite = rs.now + int64(rs.cfg.WriteInterval)
		rs.send(out)
	}
}

// send sends the next batch. Groups with a stuck row stay behind until their time has come, so that they do not slow down the others.
func (rs *rows) send(out *wire.Outbox) {
	retries := rs.now >= rs.apart.at
	rs.catchUpGroups(rs.ready)
	if retries {
		rs.catchUpGroups(rs.stuck)
	}

	groups := rs.ready
	rs.awaited = 0
	if rs.ready, rs.readySince, rs.urgent = nil, 0, false; retries && len(rs.stuck) > 0 {
		groups, rs.stuck, rs.stuckSince = append(rs.stuck, groups...), nil, 0
	}
	b, all := &batch{sent: rs.now}, &wire.DBWriteAll{Writes: make([]wire.DBWrite, 0, len(groups)), Longer: rs.longer}
	all.Notes = rs.roomForNotes(groups)
	for _, g := range groups {
		switch {
		case len(g.members) == 0:
			continue
		case !retries && slices.ContainsFunc(g.members, func(w *rowWriter) bool { return w.stuck }):
			rs.stuck, rs.stuckSince = append(rs.stuck, g), earlier(rs.stuckSince, g.since)
			continue
		}
		for _, w := range g.members {
			w.inFlight, w.dirty, w.group, w.flying = w.dirty, nil, nil, len(w.commits)
			set := rowWrite(w.id, w.class, w.inFlight)
			if set.Epoch, set.Group = rs.cfg.Epoch, uint64(len(b.groups)); set.Kind == wire.DBWriteSet {
				set.Row = w.row
			}
			all.Writes = append(all.Writes, set)
			all.Notes = w.notes.send(all.Notes)
		}
		b.groups, b.since = append(b.groups, g), earlier(b.since, g.since)
	}
	if b.rows = len(all.Writes); b.rows > 0 {
		chunks := 1 + (b.rows+len(all.Notes))/wire.ChunkRows
		b.context, b.deadline = rs.newContext(), rs.now+int64(rs.cfg.AnswerTimeout)*int64(chunks)<<rs.longer
		rs.flight, all.Context = b, b.context
		out.SendTo(database, rs.self, all)
	}
}

// flies reports whether an answer is that to the batch in flight.
func (rs *rows) flies(context uint32) bool { return rs.flight != nil && rs.flight.context == context }

// ErrLost is wrapped by the error about a value that was accepted but that the database refuses for good, for example because of
// a constraint that was added to the table. The value is only in memory.
var ErrLost = errors.New("not written")

func errLost(id do.ID, code wire.Code, text string) error {
	return fmt.Errorf("%w: %w", ErrLost, &Refusal{Role: role, Of: wire.TypeDBSet, DO: id, Code: code, Text: text})
}

// written handles the answer to the batch. The error wraps ErrLost or errWentBack.
func (rs *rows) written(b *wire.DBWritten, out *wire.Outbox) (err error) {
	groups, versions, refused, stuck := rs.flight.groups, b.Rows, b.Refused, false
	if rs.now-rs.flight.sent < int64(rs.cfg.AnswerTimeout)/2 {
		rs.longer = 0
	}
	rs.noteRest(rs.flight)
	rs.flight, rs.away, rs.awayUntil = nil, retry{}, 0
	lost := make(map[do.ID]wire.DBLost, len(b.Lost))
	for _, l := range b.Lost {
		lost[l.DO], err = l, cmp.Or(err, errLost(l.DO, l.Code, l.Text))
	}
	for i, g := range groups {
		if len(refused) > 0 && refused[0].Group == uint64(i) {
			r := &refused[0]
			if w := rs.all[r.DO]; w != nil && r.Code == wire.CodeConflict && r.Row != 0 && r.Row < w.row {
				err = fmt.Errorf("%w: the row of %v has version %d, and had %d", errWentBack, w.id, r.Row, w.row)
			}
			stuck = stuck || passes(r.Code) && r.Code != wire.CodeConflict
			err, refused = cmp.Or(err, rs.refused(g, r, out)), refused[1:]
		} else {
			for n, w := range g.members {
				w.row = versions[n]
				rs.counters.Writes++
				rs.landed(w, lost[w.id].Code, lost[w.id].Text, out)
			}
		}
		versions = versions[len(g.members):]
	}
	if stuck {
		rs.backOff(&rs.apart)
	} else if len(rs.stuck) == 0 && rs.now >= rs.apart.at {
		rs.apart = retry{}
	}
	return err
}

// failed handles a batch of which nothing was written, or whose outcome is unknown.
func (rs *rows) failed(b *wire.Failed, out *wire.Outbox) (err error) {
	groups := rs.flight.groups
	// A batch that needs more time than it has, for a slow trigger or large values, would fail for ever and hold up all other rows.
	if b.Code == wire.CodeAway && rs.now-rs.flight.sent >= rs.flight.deadline-rs.now {
		rs.longer = min(rs.longer+1, wire.MostLonger)
	}
	if rs.flight = nil; passes(b.Code) && b.Code != wire.CodeConflict {
		rs.backOff(&rs.away)
		rs.away.refusing = refusing{b.Code, b.Text}
	} else {
		rs.away = retry{}
	}
	for _, g := range groups {
		if b.DO.IsZero() || slices.ContainsFunc(g.members, func(w *rowWriter) bool { return w.id == b.DO }) {
			err = cmp.Or(err, rs.refused(g, &wire.DBRefusal{DO: b.DO, Code: b.Code, Text: b.Text}, out))
		} else {
			rs.again(g)
		}
	}
	return err
}

// refused handles a group that was not written. It is tried again unless the reason is permanent, and also if a row was changed by
// somebody else: the State owns the object, so its values win (rule 138).
func (rs *rows) refused(g *group, r *wire.DBRefusal, out *wire.Outbox) error {
	if !passes(r.Code) {
		for _, w := range g.members {
			rs.landed(w, r.Code, r.Text, out)
		}
		rs.deposed = rs.deposed || r.Code == wire.CodeEpoch
		return errLost(cmp.Or(r.DO, g.members[0].id), r.Code, r.Text)
	}
	rs.again(g)
	for _, w := range g.members {
		if r.Code == wire.CodeConflict {
			w.row = 0
			rs.hurry(w)
			continue
		}
		if w.stuck = rs.away.delay == 0; takesNone(r.Code) && (r.DO.IsZero() || r.DO == w.id) {
			rs.refusing[w.class] = refusing{r.Code, r.Text}
		}
		rs.delayed(w, r.Code, r.Text, out)
	}
	return nil
}

// again adds the values of a group that was not written to the next batch, except those that have changed since.
func (rs *rows) again(g *group) {
	for _, w := range g.members {
		rs.enqueue(w, g.since)
		w.dirty, w.inFlight, w.flying = overlay(w.inFlight, w.dirty), nil, 0
		rs.note(w.id)
	}
	tie(g.members)
}

// abandon ends all writes, because the State is deposed.
func (rs *rows) abandon(out *wire.Outbox) {
	for rs.flight != nil || len(rs.ready)+len(rs.stuck) > 0 {
		if rs.flight == nil {
			rs.apart = retry{}
			rs.send(new(wire.Outbox))
		}
		if rs.flight != nil {
			_ = rs.failed(&wire.Failed{Code: wire.CodeEpoch}, out)
		}
	}
}

// lag returns the number of rows that lack changes, and the age of the oldest change in nanoseconds.
func (rs *rows) lag() (n uint64, nanos int64) {
	oldest := earlier(rs.readySince, earlier(rs.stuckSince, rs.now))
	if rs.flight != nil {
		oldest = earlier(rs.flight.since, oldest)
	}
	return uint64(rs.unsaved), rs.now - oldest
}

// ErrDeposed ends a State when the database says that its partitions have a newer owner. Its objects may be out of date.
var ErrDeposed = errors.New("stateserver: the partitions have a newer owner")

// Deposed reports whether another State owns the partitions now.
func (s *State) Deposed() bool { return s.deposed }

// depose stops the State after the database has refused its epoch. Requests that wait for the database are refused. For calls and
// reviews in progress the answer is that the result is unknown. From now on Step refuses everything.
func (s *State) depose(out *wire.Outbox) {
	s.deposed = true
	for s.rows.abandon(out); len(s.requests.sent) > 0; s.rows.abandon(out) {
		s.requestRefused(s.requests.sent[0], wire.CodeEpoch, "", out)
	}
	s.coordinator.depose(out)
	s.departures.depose(out)
	s.handBacks.due, s.passes.byHeir = agenda.List[*handBack]{}, nil
	for s.calls.deadlines.Len() > 0 {
		s.calls.end(s.calls.deadlines.First(), wire.CodeUnknown, out)
	}
	for _, mo := range s.moves.order {
		if !mo.decided && mo.block.inactive == nil { // else refuseParked refuses it
			_ = s.fail(requestOf(&mo.message), wire.CodeEpoch, "", out)
		}
	}
	s.refuseParked(out)
	for _, id := range sortedIDs(s.paging.byID) {
		for _, m := range s.paging.byID[id].parked {
			_ = s.refuseAll(&m, out)
		}
	}
	s.moves.order, s.moves.pending, s.forSchema, s.moves.resumed = nil, nil, nil, nil
	s.participant, s.post.local, s.waits = participant{}, nil, waits{}
	s.asked, s.hasPlaces, s.paging.due, s.rows.later = 0, false, agenda.List[*zone]{}, agenda.List[*rowWriter]{}
}

// refuseParked refuses all messages that wait for an object.
func (s *State) refuseParked(out *wire.Outbox) {
	for _, id := range slices.SortedFunc(maps.Keys(s.waits.lines), do.ID.Compare) {
		for _, w := range s.waits.lines[id].queue {
			if w.ids[0] == id { // a bundle waits in several lines
				_ = s.refuseAll(&w.Message, out)
			}
		}
	}
}

// refuseAll refuses a request because the State is deposed. The new owner gets the same request and may carry it out.
func (s *State) refuseAll(m *wire.Message, out *wire.Outbox) error {
	if b, ok := m.Body.(*wire.Call); ok {
		return s.calls.refuse(b, wire.CodeEpoch, "", out)
	}
	if b, ok := m.Body.(*wire.SetEach); ok {
		for i := range b.Sets {
			alone := b.Sets[i].Alone(m.From)
			_ = s.refuseAll(&alone, out)
		}
	}
	if r := requestOf(m); r.Context != 0 {
		return s.fail(r, wire.CodeEpoch, "", out)
	}
	return fmt.Errorf("%v: %w", m.Body.Type(), ErrDeposed)
}
