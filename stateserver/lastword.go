package stateserver

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/agenda"
	"github.com/otpd/otpd/wire"
)

// lastWord is awaited from the AI of a stored object that was deleted from memory. OnDelete or OnDisable may still be running
// there and write. Other requests for the row wait until the AI has finished, is dead, or takes too long. So the next life of the
// object begins with the last writes of this one and is never overwritten by them (K6, K7).
type lastWord struct {
	agenda.Entry
	id      do.ID
	version do.Version // of the deleted object
	ai      do.Channel
	wrote   int64 // time of the last write of the AI
}

// awaitWord asks the AI of a deleted object for its last word, unless the AI is dead. An object that inherited a dead AI from a
// parent in another State is deleted after this State has heard of the death.
func (w *waits) awaitWord(o *object, out *wire.Outbox) {
	if w.cfg.LastWord < 0 || o.ai.IsZero() || w.cfg.NoDatabase || w.deadAIs.has(o.ai.ID, w.now) || w.isGone(o.ai) {
		return
	}
	w.await(&lastWord{id: o.id, version: o.version(), ai: o.ai}, out)
}

func (w *waits) await(word *lastWord, out *wire.Outbox) {
	l := w.line(word.id)
	if l.word != nil { // it was created again in the meantime
		w.words.Remove(l.word)
	}
	l.word = word
	w.note(word.id)
	w.words.Add(w.now+int64(w.cfg.LastWord), word)
	w.askWord(word, out)
}

func (w *waits) askWord(word *lastWord, out *wire.Outbox) {
	out.SendTo(word.ai, w.speaker(word.id), &wire.AskLastWord{DO: word.id, Version: word.version})
}

// wordSaid handles the last word of an AI.
func (w *waits) wordSaid(b *wire.LastWord) {
	if l := w.lines[b.DO]; l != nil && l.word != nil && l.word.version == b.Version {
		w.endWord(l.word)
	}
}

// stillAsks handles messages of an AI whose last word is awaited. A write shows that it has not finished. GetAll shows that it
// was disconnected: it has missed the deletion and the question, so it is asked again.
func (w *waits) stillAsks(word *lastWord, m *wire.Message, out *wire.Outbox) {
	switch m.Body.(type) {
	case *wire.SetFields, *wire.DeleteFields:
		word.wrote = w.now
	case *wire.GetAll:
		w.askWord(word, out)
	}
}

// expire stops waiting for last words that take too long.
func (w *waits) expire() {
	words := &w.words
	for words.Due(w.now) {
		word := words.First()
		if word.wrote != 0 && w.now-word.wrote < int64(w.cfg.LastWord+w.cfg.AnswerTimeout) {
			// The database does not take the writes of the AI now, so it will repeat them.
			words.Remove(word)
			words.Add(w.now+int64(w.cfg.LastWord), word)
			continue
		}
		w.endWord(word)
	}
}

// wordBefore returns the last word that m has to wait for, or nil. own reports whether m comes from the AI that has to say it,
// and may pass. Questions whether the object is in memory do not wait.
func (w *waits) wordBefore(m *wire.Message) (word *lastWord, own bool) {
	f := m.Body.Facts()
	if f.Waits < wire.WhileSaving || w.world.objects[f.DO] != nil {
		return nil, false
	}
	l := w.lines[f.DO]
	if l == nil || l.word == nil {
		return nil, false
	}
	// An Activate begins a new life, which even the former AI has to wait for.
	return l.word, l.word.ai == m.From && m.Body.Type() != wire.TypeActivate
}

// awaitsWord reports whether a writer has to wait for the last word of another AI before it uses the row of an object.
func (w *waits) awaitsWord(id do.ID, writer do.Channel) bool {
	l := w.lines[id]
	return l != nil && l.word != nil && l.word.ai != writer && w.world.objects[id] == nil
}

// beginWord makes messages for a deleted object wait for the last word of its AI, if that is awaited.
func (w *waits) beginWord(id do.ID) {
	l := w.lines[id]
	if l == nil || l.word == nil {
		return
	}
	for _, m := range l.queue {
		if word, own := w.wordBefore(&m.Message); word != nil && !own {
			m.forWord = true
		}
	}
	w.look(id)
}

// endWord ends the wait for a last word. The waiting messages are put behind those of the AI itself.
func (w *waits) endWord(word *lastWord) {
	w.words.Remove(word)
	w.note(word.id)
	l := w.lines[word.id]
	l.word = nil
	slices.SortStableFunc(l.queue, func(a, b *waiting) int {
		switch {
		case a.forWord == b.forWord:
			return 0
		case a.forWord:
			return 1
		}
		return -1
	})
	for _, m := range l.queue {
		m.forWord = false
	}
	w.look(word.id)
}

// endWords ends the wait for all last words of an AI that is gone.
func (w *waits) endWords(ai do.Channel) {
	for _, word := range w.words.All() {
		if word.ai == ai {
			w.endWord(word)
		}
	}
}
