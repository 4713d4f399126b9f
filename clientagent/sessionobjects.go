package clientagent

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// addSessionObject ties an object and a session to each other: one ends with the other (rule 101). If the whole agent
// dies, the director deletes the object.
func (s *State) addSessionObject(t *session, id do.ID) {
	i := t.ownedDeletion(id)
	if i >= 0 { // it has stood in for the tie, and must not outlast removeSessionObject
		t.postRemoves = slices.Delete(t.postRemoves, i, i+1)
	}
	if !slices.Contains(t.objects, id) {
		t.objects = append(t.objects, id)
	} else if i < 0 {
		return
	}
	t.mirrorPostRemoves()
}

// ownedDeletion returns the index of the post-remove that deletes an object if the session owns it, or -1. A login leaves one before it
// activates the object, when it cannot tie that to the session yet.
func (t *session) ownedDeletion(id do.ID) int {
	return slices.IndexFunc(t.postRemoves, func(m wire.Message) bool {
		b, ok := m.Body.(*wire.DeleteRAM)
		return ok && b.Owned && b.DO == id && m.From == t.channel
	})
}

// removeSessionObject undoes addSessionObject. If the client only knew that it owns the object, it now sees it like any
// other (rule 103), and it learns if the object has left its view (rule 120).
func (s *State) removeSessionObject(t *session, id do.ID) {
	i := slices.Index(t.objects, id)
	if i < 0 {
		return
	}
	t.objects = slices.Delete(t.objects, i, i+1)
	t.mirrorPostRemoves()
	k := s.objects.known(t, id)
	if k == nil {
		return
	}
	if k.silent {
		s.objects.ask(k.o)
	} else if k.lingers {
		t.conn.leave(k.o.alias, wire.LeaveMoved)
	}
	k.silent, k.lingers = false, false
}

// mirrorPostRemoves tells the director what to send if the agent dies before the session ends.
func (t *session) mirrorPostRemoves() {
	if t.failsOver() {
		t.changeWill()
		return
	}
	t.env.control(&wire.ClearPostRemoves{Key: t.channel})
	for _, m := range t.lastMessages() {
		t.env.control(&wire.AddPostRemove{Key: t.channel, Message: m})
	}
}

// lastMessages returns the messages that end the session without its agent.
func (t *session) lastMessages() (all []wire.Message) {
	for _, id := range t.objects {
		all = append(all, wire.Message{To: []do.Channel{do.ObjectChannel(id)}, From: t.channel, Body: &wire.DeleteRAM{DO: id}})
	}
	all = append(all, t.postRemoves...)
	if last := t.lastHook(); last != nil {
		all = append(all, last.Message)
	}
	return all
}

// lastHook is how the game hears of the session's end if the agent dies, or nil. An agent without a schema goes by the one before it.
func (t *session) lastHook() *wire.AddPostRemove {
	h := &t.env.hooks
	if !t.hooked || h.to.IsZero() {
		return t.hookBefore
	}
	return &wire.AddPostRemove{Key: t.channel, Message: h.event(t, h.end, ended(t, wire.ReasonInternal, "its agent is gone"))}
}

func (t *session) addPostRemove(m wire.Message) {
	if b, ok := m.Body.(*wire.DeleteRAM); ok && b.Owned && m.From == t.channel && t.ownedDeletion(b.DO) >= 0 {
		return
	}
	t.postRemoves = append(t.postRemoves, m)
	if !t.failsOver() {
		t.env.control(&wire.AddPostRemove{Key: t.channel, Message: m})
	}
}

func (t *session) clearPostRemoves() {
	t.postRemoves = nil
	t.mirrorPostRemoves()
}
