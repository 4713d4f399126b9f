package stateserver

import (
	"cmp"
	"container/heap"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/sys/agenda"
	"github.com/otpd/otpd/wire"
)

// waits has the messages that cannot be handled yet, and the reasons. There is a line of messages for each object.
//
// A message is in the lines of all objects that it is about. It is handled when it is the first in each of these lines and none
// of the objects is blocked. So messages about the same object are handled in order of arrival, and there is no deadlock: the
// oldest message is first in all of its lines.
//
// After an object was deleted, requests for its row wait until its AI has written its last changes. Other messages may pass them:
// see lastWord.
type waits struct {
	*env
	world *world // to look up objects

	lines   map[do.ID]*line
	count   int       // messages in all lines
	turns   uint64    // number of messages that have ever waited
	moved   movedHeap // lines that may have a message to handle in this Step
	words   agenda.List[*lastWord]
	deadAIs recent[do.ID, struct{}] // AIs that cannot say a last word
}

// line has the messages that wait for one object. It exists only while there are some, or while the object is blocked.
type line struct {
	block *block     // nil if the object is not blocked
	word  *lastWord  // the last word that is awaited; nil if none is
	queue []*waiting // in order of arrival; the message that caused the block may be first
}

// waiting is a waiting message.
type waiting struct {
	wire.Message
	ids     []do.ID // the objects whose lines it is in
	turn    uint64  // from 1, in order of arrival; 0 if it caused a block
	forWord bool    // it waits for a last word
	stuckAt int     // the index in ids of the line in which it was last found waiting
}

// block is the reason why some objects do not take messages.
type block struct {
	ids    []do.ID
	until  blockEnd
	class  uint32 // untilSchema: the class that is not known
	needs  uint32 // untilSchema: the context of a SchemaGet that was sent after it began to wait
	loans  int    // untilReturned: how many have yet to end
	served *waiting

	inactive *inactive    // an object that is not in memory
	held     *held        // a set or bundle with a unique value
	move     *pendingMove // untilWalked
	erase    *erasure
	part     *part // untilDecided
}

// blockEnd is the event that ends a block, or its current stage.
type blockEnd uint8

const (
	untilDrained blockEnd = iota // the database has the earlier writes of the object
	untilLoaded                  // the answer to DBGet
	untilSchema                  // a schema with the class
	untilWritten                 // the answer to DBSet or DBDelete
	untilWalked                  // the answer to Probe
	untilDecided                 // the decision about a transaction

	untilGridTried // the answer to DBGrid
	untilReturned  // the end of some loans
)

// wait makes m wait for its objects, or refuses it.
func (s *State) wait(m *wire.Message, forWord bool, out *wire.Outbox) error {
	code, text := s.waits.add(m, forWord)
	if code == wire.CodeOK {
		return nil
	}
	if b, ok := m.Body.(*wire.Call); ok {
		return s.calls.refuse(b, code, text, out)
	}
	return s.fail(requestOf(m), code, text, out)
}

// goOn handles the messages that the State has sent to itself, and those that do not have to wait any more, in order of arrival. Then it continues the walks that waited for a
// move. Errors were already answered and counted.
func (s *State) goOn(out *wire.Outbox) {
	for {
		if len(s.post.local) > 0 {
			_ = s.dispatch(s.post.next(), out)
			continue
		}
		if w := s.waits.next(); w != nil {
			_ = s.dispatch(&w.Message, out)
			continue
		}
		if len(s.moves.resumed) == 0 {
			return
		}
		p := s.moves.resumed[0]
		s.moves.resumed = s.moves.resumed[1:]
		s.moves.probe(p, out)
	}
}

// release ends a block. goOn handles the waiting messages at the end of the Step.
func (s *State) release(b *block) {
	s.moves.release(b)
	s.waits.unblock(b)
}

// concerns returns the objects that m is about.
func concerns(m *wire.Message) []do.ID {
	if b, ok := m.Body.(*wire.Bundle); ok {
		return withEarlier(bundleObjects(b), b.After)
	}
	if b, ok := m.Body.(*wire.AskEntries); ok && len(b.DOs) == 1 {
		return b.DOs
	}
	return []do.ID{m.Body.Facts().DO}
}

// withEarlier adds the objects of the writes that a bundle follows. They wait in those lines.
func withEarlier(ids []do.ID, after []wire.Earlier) []do.ID {
	if len(after) == 0 {
		return ids
	}
	first, others := ids[0], ids[1:]
	for _, e := range after {
		others = append(others, e.DO)
	}
	return append([]do.ID{first}, slices.DeleteFunc(distinct(others), func(id do.ID) bool { return id == first })...)
}

// busy reports whether a new message for an object would have to wait.
func (w *waits) busy(id do.ID) bool {
	l := w.lines[id]
	return l != nil && (l.block != nil || l.first() != nil)
}

// mustWait reports whether m has to wait for one of its objects. Messages about the children of an object wait only if the object
// is not in memory. An order to children in other States does not wait.
func (w *waits) mustWait(m *wire.Message) bool {
	if b, ok := m.Body.(*wire.AskEntries); ok {
		return w.awaitsEvent(b)
	}

	f := m.Body.Facts()
	if f.Waits <= wire.WhileLoading {
		return f.Waits != wire.Never && w.busy(f.DO) && w.world.objects[f.DO] == nil && w.world.mine(f.DO)
	}
	if w.busy(f.DO) {
		return true
	}
	if b, ok := m.Body.(*wire.Bundle); ok {
		for i := range b.Ops {
			if op := &b.Ops[i]; op.Kind != wire.OpReply && w.busy(op.DO) {
				return true
			}
		}
		return slices.ContainsFunc(b.After, func(e wire.Earlier) bool { return w.busy(e.DO) }) ||
			slices.ContainsFunc(b.Rows, func(row wire.DBWrite) bool { return w.busy(row.DO) }) ||
			slices.ContainsFunc(b.Expect, func(e wire.Expected) bool { return w.busy(e.DO) })
	}
	return false
}

// add puts m at the end of the lines of its objects, or returns the reason for refusing it. A second Activate is refused (rule
// 131). So is any message if the line is full.
func (w *waits) add(m *wire.Message, forWord bool) (code wire.Code, text string) {
	ids := concerns(m)
	for _, id := range ids {
		l := w.lines[id]
		switch {
		case l == nil:
		case !forWord && m.Body.Type() == wire.TypeActivate && l.activates():
			return wire.CodeActive, wire.StillLoading
		case len(l.queue) >= w.cfg.MaxParked:
			return wire.CodeOverload, fmt.Sprintf("too many messages wait for the object: the limit is %d", w.cfg.MaxParked)
		}
	}
	w.queue(m, ids, forWord)
	return wire.CodeOK, ""
}

// queue puts m at the end of the lines of some objects.
func (w *waits) queue(m *wire.Message, ids []do.ID, forWord bool) {
	w.turns++
	added := &waiting{Message: *m, ids: ids, turn: w.turns, forWord: forWord}
	w.note(ids[0])
	for _, id := range ids {
		l := w.line(id)
		l.queue = append(l.queue, added)
	}
	w.count++
}

// remove removes a message from all of its lines.
func (w *waits) remove(m *waiting) {
	w.note(m.ids[0])
	for _, id := range m.ids {
		l := w.lines[id]
		if i := slices.Index(l.queue, m); i == 0 {
			l.queue[0] = nil
			l.queue = l.queue[1:]
		} else {
			l.queue = slices.Delete(l.queue, i, i+1)
		}
		w.look(id)
	}
	w.count--
}

// removeIf removes the messages in the line of an object for which gone returns true.
func (w *waits) removeIf(id do.ID, gone func(*wire.Message) bool) {
	l := w.lines[id]
	if l == nil {
		return
	}
	for _, m := range slices.Clone(l.queue) {
		if gone(&m.Message) {
			w.remove(m)
		}
	}
}

// line returns the line of an object, and creates it if necessary.
func (w *waits) line(id do.ID) *line {
	l := w.lines[id]
	if l == nil {
		l = &line{}
		w.lines[id] = l
	}
	return l
}

// blockOf returns the block of an object, or nil.
func (w *waits) blockOf(id do.ID) *block {
	if l := w.lines[id]; l != nil {
		return l.block
	}
	return nil
}

// block blocks the objects of b.
func (w *waits) block(b *block) {
	for _, id := range b.ids {
		w.note(id)
		w.line(id).block = b
	}
}

// blockFor blocks the objects of b. m is put first in their lines, and b handles it.
func (w *waits) blockFor(b *block, m *wire.Message) {
	w.block(b)
	b.served = &waiting{Message: *m, ids: b.ids}
	for _, id := range b.ids {
		l := w.lines[id]
		l.queue = slices.Insert(l.queue, 0, b.served)
	}
	w.count++
}

// unblock ends b. An object that has got another block in the meantime stays blocked.
func (w *waits) unblock(b *block) {
	for _, id := range b.ids {
		if l := w.lines[id]; l != nil && l.block == b {
			w.note(id)
			w.touch(id)
			l.block = nil
			w.look(id)
		}
	}
}

// look makes next look at a line whose first message may have changed. It removes a line that is not needed any more.
func (w *waits) look(id do.ID) {
	l := w.lines[id]
	if first := l.first(); first != nil {
		heap.Push(&w.moved, movedLine{first.turn, id})
	} else if len(l.queue) == 0 && l.block == nil && l.word == nil {
		delete(w.lines, id)
	}
}

// next removes and returns the next message that can be handled, or nil.
func (w *waits) next() *waiting {
	for len(w.moved) > 0 {
		l := w.lines[heap.Pop(&w.moved).(movedLine).id]
		if l == nil {
			continue
		}
		if m := l.first(); m != nil && w.isFirst(m, nil) {
			w.remove(m)
			return m
		}
	}
	return nil
}

// nextOf returns the next message that b can serve from the row that it has loaded. It returns nil if the object is alive or has
// another block, if the message also waits for another object, or if it is part of a transaction, which may change the row.
func (w *waits) nextOf(b *block) *waiting {
	id := b.ids[0]
	if w.blockOf(id) != b || w.world.objects[id] != nil {
		return nil
	}
	first := w.lines[id].first()
	if first == nil || !w.isFirst(first, b) {
		return nil
	}
	if _, prepare := first.Body.(*wire.Prepare); prepare {
		return nil
	}
	return first
}

// isFirst reports whether a message is first in all of its lines and none of its objects has a block other than b. It begins with
// the line in which it waited last: after a restart a message waits for all stored objects, and is looked at for each that is loaded.
func (w *waits) isFirst(m *waiting, b *block) bool {
	for range m.ids {
		if l := w.lines[m.ids[m.stuckAt]]; l.first() != m || l.block != nil && l.block != b {
			return false
		}
		m.stuckAt = (m.stuckAt + 1) % len(m.ids)
	}
	return true
}

// first returns the first message that does not wait for a last word, or nil.
func (l *line) first() *waiting {
	for _, m := range l.queue {
		if !m.forWord {
			return m
		}
	}
	return nil
}

// activates reports whether the object is being activated or created.
func (l *line) activates() bool {
	if l.block != nil && l.block.held != nil {
		return true
	}
	return slices.ContainsFunc(l.queue, func(m *waiting) bool {
		_, ok := m.Body.(*wire.Activate)
		return ok
	})
}

// movedLine is an entry of movedHeap.
type movedLine struct {
	turn uint64 // of what was first in it then
	id   do.ID
}

// movedHeap has the lines that next looks at. The one with the oldest first message is at the top.
type movedHeap []movedLine

func (h movedHeap) Len() int { return len(h) }

func (h movedHeap) Less(i, j int) bool {
	return cmp.Or(cmp.Compare(h[i].turn, h[j].turn), h[i].id.Compare(h[j].id)) < 0
}

func (h movedHeap) Swap(i, j int) { h[i], h[j] = h[j], h[i] }

// Push implements heap.Interface.
func (h *movedHeap) Push(x any) { *h = append(*h, x.(movedLine)) }

// Pop implements heap.Interface.
func (h *movedHeap) Pop() any {
	last := len(*h) - 1
	l := (*h)[last]
	*h = (*h)[:last]
	return l
}
