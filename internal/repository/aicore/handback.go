package aicore

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// announceHandBacks tells one State, or all, that this AI answers AskHandBack.
func (a *AI) announceHandBacks(to do.Channel) {
	if !a.Shards.Answered() || (a.role.wanted() && !a.role.taken) {
		return
	}

	if a.ac.Keep && !a.role.wanted() && !a.leftHandBackOrder { // nothing else tells the States of its end
		a.leftHandBackOrder = true
		a.control(&wire.AddPostRemove{Key: a.channel, Message: wire.Message{
			To: []do.Channel{do.Control(do.RoleStateServer)}, From: a.channel, Body: &wire.HandsBack{Ended: true},
		}})
	}
	a.send(to, &wire.HandsBack{Turn: a.role.turn})
}

func (a *AI) receiveAskHandBack(b *wire.AskHandBack) {
	a.Objects[b.DO].HandBack(func() {
		a.send(do.ObjectChannel(b.DO), &wire.HandedBack{DO: b.DO, Version: b.Version})
	})
}

// withoutKept leaves out the events of an update that the State keeps for the object's AI. Such an update is not
// addressed to this process, which only hears it because it watches the zone.
func (a *AI) withoutKept(o *repository.Object, m wire.Message, set fields.Map) fields.Map {
	if !o.Runs || slices.Contains(m.To, a.channel) {
		return set
	}

	isKept := func(n fields.Number) bool {
		f := o.Class.Field(n)
		return f != nil && f.Kind == do.FieldEvent && f.Keywords.Has(fields.AIRecv)
	}
	for it := set.Iter(); it.Next(); {
		if isKept(it.Number()) {
			return set.Filter(func(n fields.Number) bool { return !isKept(n) })
		}
	}
	return set
}
