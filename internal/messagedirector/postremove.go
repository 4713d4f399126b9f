package messagedirector

import (
	"maps"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// postRemoves are the messages that are routed when a member goes, by key (rule 10). The zero value has none.
type postRemoves struct {
	keys map[do.Channel]*keyed
	next uint64
}

// keyed has the messages under one key, in the order in which they were added; since is when the first of them was added.
type keyed struct {
	since    uint64
	messages []wire.Message
}

func (p *postRemoves) add(key do.Channel, m wire.Message) {
	if p.keys == nil {
		p.keys = map[do.Channel]*keyed{}
	}
	k := p.keys[key]
	if k == nil {
		p.next++
		k = &keyed{since: p.next}
		p.keys[key] = k
	}
	if _, whole := m.Body.(*wire.AdoptSession); whole {
		k.messages = nil
	}
	k.messages = append(k.messages, m)
}

func (p *postRemoves) clear(key do.Channel) { delete(p.keys, key) }

// supersede removes the messages under a key for those of a session's next agent, unless they are of a later epoch.
func (p *postRemoves) supersede(w *wire.BusWill) {
	if k := p.keys[w.Key]; k != nil {
		if own, next := adoption(k.messages), adoption(w.Messages); own == nil || next == nil || own.Session.Stream.Epoch <= next.Session.Stream.Epoch {
			p.clear(w.Key)
		}
	}
}

// replace sets the messages under a key, or removes the key if there are none.
func (p *postRemoves) replace(key do.Channel, messages []wire.Message) {
	if len(messages) == 0 {
		p.clear(key)
		return
	}
	if k := p.keys[key]; k != nil {
		k.messages = nil
	}
	for _, m := range messages {
		p.add(key, m)
	}
}

// sorted returns the keys in the order in which their first messages were added.
func (p *postRemoves) sorted() []do.Channel {
	keys := slices.Collect(maps.Keys(p.keys))
	slices.SortFunc(keys, func(a, b do.Channel) int {
		if p.keys[a].since < p.keys[b].since {
			return -1
		}
		return 1
	})
	return keys
}

// all returns the messages in the order of sorted, and each key's in the order in which they were added.
func (p *postRemoves) all() []wire.Message {
	var out []wire.Message
	for _, key := range p.sorted() {
		out = append(out, p.keys[key].messages...)
	}
	return out
}

// take empties p and returns its messages.
func (p *postRemoves) take() []wire.Message {
	out := p.all()
	p.keys = nil
	return out
}
