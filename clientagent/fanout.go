package clientagent

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// fanout sends changed values of objects to the clients that may see them.
type fanout struct {
	*env
	output   *output
	schema   *schemas
	sessions *sessions
	zones    *zones
	objects  *objects
	cuts     cuts     // of the current update
	latest   []byte   // a latest value that is not coalesced
	repeats  []repeat // ascending by time
}

// update sends a set to its audiences. Viewers get broadcast fields, and the owner gets ownrecv fields as well. Each
// audience has its own encoding (rules 54, 63). The writer does not get its own values (rule 93).
func (fo *fanout) update(m *wire.Message, u *wire.Update) {
	if len(fo.zones.byParent) > 0 && slices.ContainsFunc(m.To, func(c do.Channel) bool { return c.Kind == do.KindChildren }) {
		fo.zones.update(u)
	}
	o := fo.objects.byID[u.DO]
	if o == nil {
		return
	}
	if u.Version.Compare(o.version) <= 0 {
		return
	}
	writer := fo.sessions.sender(m)
	switch {
	case o.owner == nil:
	case published(m):
		if o.newToNobody(u.Version) {
			return
		}
		writer = o.leftOut(u.Version, writer)
	case u.Version.Compare(o.direct) <= 0:
		return
	default:
		o.direct = u.Version
	}
	fo.objects.learnSet(o, u)
	fo.stats.Updates++
	if o.class == nil {
		return
	}
	if writer == nil {
		o.notePosition(u.Fields)
	}
	if writer == nil && o.owner != nil && o.owner.awaited {
		writer = o.owner.t // which is left out
	}
	if u.Latest {
		fo.updateLatest(o, u, writer)
		return
	}
	if p := o.patch(u.Fields); p.changed != 0 {
		fo.deliverPatched(o, u, p, writer)
		return
	}
	fo.deliver(o, u, writer)
}

// directed sends fields to the addressed sessions: an event of an AI or an UberDOG (rule 171), or the result of a set
// that was reviewed. Sessions that do not know the object are skipped.
func (fo *fanout) directed(m *wire.Message, id do.ID, set fields.Map) {
	if set.Len() == 0 {
		return
	}
	dog, uberdog := fo.schema.uberdogs[id]
	for _, t := range fo.sessions.addressees(m) {
		var alias uint32
		class := dog.class
		switch k := fo.objects.known(t, id); {
		case uberdog:
			alias = wire.UberDOGAlias(id)
		case k != nil && k.told && !k.awaited:
			alias, class = k.o.alias, k.o.class
			k.bases &^= k.o.bases.of(set)
		default:
			continue
		}
		if t.conn.paused {
			t.miss(eventsOf(class, set))
			continue
		}
		first, rest := fitting(set)
		t.conn.sendWith(directedFrame(alias, first), alias, rest)
		fo.stats.Deliveries++
	}
}

func directedFrame(alias uint32, set fields.Map) wire.Frame {
	if set.Len() > 1 {
		return &wire.ClientUpdates{Alias: alias, Fields: set}
	}
	it := set.Iter()
	it.Next()
	return &wire.ClientUpdate{Alias: alias, Field: it.Number(), Value: it.Value()}
}
