package failover

import (
	"bytes"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/wire"
)

// client is an AI that writes an active object and a dormant row of its own, and watches all objects.
type client struct {
	*node
	self            do.Channel
	active, dormant do.ID

	contexts uint32
	open     map[uint32]bool // requests without an answer
	lone     map[uint32]bool // sets of latest fields, which may be answered twice
	said     int64           // its last event
	gold     int64           // the last value that it has given its active object
	stored   int64           // the same of its dormant row
	storing  uint32          // the context of that write; 0: it is answered
	serial   uint16
	made     []do.ID

	heard    map[do.ID]int64 // the last event
	pos      map[do.ID][]byte
	versions map[do.ID]do.Version
	serials  map[do.ID]uint16
	willAt   int  // the step at which its will was run; 0: not yet
	excused  bool // a standby was promoted before it could know which of its last messages the owner never got
}

var street = do.Location{Parent: do.NewID(1, 1, 1), Zone: 1}

// The fields of a Thing.
const (
	fieldN fields.Number = iota
	fieldGold
	fieldPos
	fieldSay
)

func set(n fields.Number, v int64) fields.Map {
	value := fields.AppendInt(nil, v)
	if n == fieldSay {
		value, _ = thing().Classes()[0].Field(n).Type.ParseText(text(v))
	}
	return fields.MapOf(fields.Pair{Number: n, Value: value})
}

func newClient(w *world, i int) *client {
	c := &client{
		self: do.AI(do.WellKnown(10 + uint64(i))), active: do.NewID(1, 2, uint64(i)), dormant: do.NewID(1, 3, uint64(i)),
		open: map[uint32]bool{}, lone: map[uint32]bool{},
		heard: map[do.ID]int64{}, pos: map[do.ID][]byte{}, versions: map[do.ID]do.Version{}, serials: map[do.ID]uint16{},
	}
	c.node = w.join(c.hear)
	c.subscribe(&wire.AddChannels{Channels: []do.Channel{c.self, do.At(street)}})
	if i == 0 {
		c.send(street.Parent, &wire.Create{DO: street.Parent, Fields: fields.EmptyMap()})
	}
	c.send(c.active, &wire.Activate{Context: c.ask(), DO: c.active, Class: wire.AnyClass, Location: street})
	return c
}

func (c *client) send(to do.ID, b wire.Body) {
	c.route(wire.Message{To: []do.Channel{do.ObjectChannel(to)}, From: c.self, Body: b})
}

func (c *client) ask() uint32 {
	c.contexts++
	c.open[c.contexts] = true
	return c.contexts
}

// act sends a request. Those that would be refused if they were done twice must not be.
func (c *client) act() {
	switch n := c.w.rand.IntN(10); {
	case c.dead:
	case n < 4:
		c.serial++
		context := c.ask()
		c.lone[context] = true
		c.send(c.active, &wire.SetFields{Context: context, DO: c.active, Fields: set(fieldPos, int64(c.serial)), Serial: c.serial, Latest: true})
	case n < 6:
		c.said++
		c.send(c.active, &wire.SetFields{DO: c.active, Fields: set(fieldSay, c.said)})
	case n < 8:
		c.gold++
		c.send(c.active, &wire.SetFields{Context: c.ask(), DO: c.active, Fields: set(fieldGold, c.gold), Had: had(c.gold - 1), Durable: n == 7})
	case n < 9 && c.storing == 0:
		c.stored, c.storing = c.stored+1, c.ask()
		c.send(c.dormant, &wire.SetFields{Context: c.storing, DO: c.dormant, Fields: set(fieldGold, c.stored), Had: had(c.stored - 1)})
	case len(c.made) > 0 && c.w.rand.IntN(2) == 0:
		c.send(c.made[0], &wire.DeleteRAM{Context: c.ask(), DO: c.made[0]})
		c.made = c.made[1:]
	default:
		id := do.NewID(1, 4, uint64(c.index)<<32|uint64(c.contexts))
		c.made = append(c.made, id)
		c.send(id, &wire.Create{Context: c.ask(), DO: id, Location: street, AI: c.self, Fields: fields.EmptyMap()})
	}
}

// had returns the sum by which a set says which Gold it replaces.
func had(gold int64) uint32 {
	return fieldset.Had(thing().Classes()[0], set(fieldGold, gold),
		func(int) []byte { return fields.AppendInt(nil, gold) })
}

func (c *client) hear(m wire.Message) {
	switch b := m.Body.(type) {
	case *wire.Failed:
		if b.Code != wire.CodeAway || b.Context != c.storing { // there was no database role, so nothing was written
			c.w.problem("%v is refused: %v", c.self, b)
		}
		delete(c.open, b.Context)
		c.stored, c.storing = c.stored-1, 0
	case *wire.Done:
		if !c.open[b.Context] && !c.lone[b.Context] {
			c.w.problem("%v is answered twice: %v", c.self, b)
		}
		if delete(c.open, b.Context); b.Context == c.storing {
			c.storing = 0
		}
	case *wire.Update:
		c.update(b)
	}
}

func (c *client) update(b *wire.Update) {
	if b.Version.Compare(c.versions[b.DO]) <= 0 {
		c.w.problem("%v hears %v after version %v", c.self, b, c.versions[b.DO])
	}
	c.versions[b.DO] = b.Version
	if v, ok := b.Fields.Get(fieldPos); ok {
		if int16(b.Serial-c.serials[b.DO]) <= 0 {
			c.w.problem("%v hears %v after serial %d", c.self, b, c.serials[b.DO])
		}
		c.pos[b.DO], c.serials[b.DO] = v, b.Serial
	}
	if _, ok := b.Fields.Get(fieldSay); ok {
		if c.heard[b.DO]++; !bytes.Equal(b.Fields, set(fieldSay, c.heard[b.DO])) {
			c.w.problem("%v hears %v instead of event %d", c.self, b, c.heard[b.DO])
		}
	}
}

// runWill has the first client, which never dies, delete the objects of a dead one.
func (c *client) runWill() {
	if c.willAt == 0 && c.gone() {
		c.willAt = c.w.steps
		c.w.clients[0].route(wire.Message{To: []do.Channel{do.Control(do.RoleStateServer)}, From: c.self, Body: &wire.DeleteAIObjects{AI: c.self}})
	}
}
