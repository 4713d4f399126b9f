package sim

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// At the end no object is left that should have been deleted with its AI or session, and objects that inherit their AI have that
// of their parent.

// departed are the AIs and sessions that have ended, and the objects that belonged to them.
type departed struct {
	died  map[do.Channel]int64 // AIs that are gone, since when
	given map[do.ID]int64      // when an object was last given to an AI by another process
	tied  map[tie]bool         // session objects, as the agent has confirmed
	freed map[tie]bool         // those whose deletion was sent, as their session ended
}

func newDeparted() departed {
	return departed{died: map[do.Channel]int64{}, given: map[do.ID]int64{}, tied: map[tie]bool{}, freed: map[tie]bool{}}
}

// observe notes when an object gets an AI from another process. It also notes objects that get a session that has ended as their
// owner: these are not tied to it, though an earlier life of the object was.
func (k *departed) observe(now int64, m wire.Message) {
	switch b := m.Body.(type) {
	case *wire.SetAI:
		if b.AI != m.From {
			k.given[b.DO] = now
		}
	case *wire.Create:
		if b.AI != m.From {
			k.given[b.DO] = now
		}
	case *wire.DeleteRAM:
		k.freed[tie{m.From, b.DO}] = true
	case *wire.EnterOwner:
		if t := (tie{b.Entry.Owner, b.Entry.DO}); k.freed[t] {
			delete(k.tied, t)
		}
	}
}

// onItsWay is how long before an AI dies it may have been given something that comes after its will.
const onItsWay = second

// judgeDeparted looks for objects that should have been deleted with their AI or session.
func (t truth) judgeDeparted() {
	k := &t.w.departed
	for _, id := range t.ids {
		o := t.objects[id]
		if died, gone := k.died[o.AI]; gone && o.Explicit && k.given[id] < died-onItsWay {
			t.w.problem("%s is left of its AI, which died", t.w.nameOf(id))
		}
		if o.Owner.Kind == do.KindSession && k.tied[tie{o.Owner, id}] && t.w.sessionConn(o.Owner) == nil {
			t.w.problem("%s is left of %s, to which it was tied", t.w.nameOf(id), t.w.nameOf(o.Owner.ID))
		}
		parent, parented := t.objects[o.Location.Parent]
		if parented && !o.Explicit && o.AI != parent.AI {
			t.w.problem("%s has the AI of its parent %s, and that is another one", t.w.nameOf(id), t.w.nameOf(o.Location.Parent))
		}
	}
}
