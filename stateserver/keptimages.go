package stateserver

import (
	"encoding/binary"
	"maps"
	"math"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// keptImages gives each message that waits for an AI an image of its own. As part of the image of their object or
// UberDOG, all of them would be logged again with each new one.
type keptImages struct {
	env *env

	byID  map[do.ID]wire.Message
	turns keptTurn // how many have been given out
}

// keptTurn is the place of a kept message in the order of delivery. It is never 0.
type keptTurn uint64

// firstNewTurn divides the turns. The messages that an AI has returned come first, since they are older.
const firstNewTurn keptTurn = 1 << 60

// id returns the id of the message's image. Such ids sort by their turns, and behind those of UberDOGs.
func (t keptTurn) id() do.ID { return do.NewID(math.MaxUint16, 0, uint64(t)) }

// keptTurnOf is the opposite of id.
func keptTurnOf(id do.ID) (t keptTurn, ok bool) {
	t = keptTurn(binary.BigEndian.Uint64(id[8:])) % (2 * firstNewTurn)
	return t, t.id() == id
}

// returnedTurn is for a message that an AI has returned.
func (ki *keptImages) returnedTurn() keptTurn {
	ki.turns++
	return ki.turns
}

func (ki *keptImages) newTurn() keptTurn { return firstNewTurn + ki.returnedTurn() }

// add makes the image of a message. Its turn may be one that the State before has given out.
func (ki *keptImages) add(turn keptTurn, m wire.Message) {
	ki.turns = max(ki.turns, turn%firstNewTurn)
	ki.byID[turn.id()] = m
	ki.env.note(turn.id())
}

func (ki *keptImages) remove(turn keptTurn) {
	delete(ki.byID, turn.id())
	ki.env.note(turn.id())
}

func (ki *keptImages) appendOpen(img *wire.Image) {
	if m, ok := ki.byID[img.Entry.DO]; ok {
		img.Open = append(img.Open, m)
	}
}

// appendKnown appends the ids that appendOpen has something for.
func (ki *keptImages) appendKnown(ids []do.ID) []do.ID {
	return slices.AppendSeq(ids, maps.Keys(ki.byID))
}

// goOnWithKept takes over what keptImages.appendOpen has added.
func (s *State) goOnWithKept(turn keptTurn, m *wire.Message) {
	if b, ok := m.Body.(*wire.Unserved); ok {
		s.roles.keepUnserved(turn, b)
	} else {
		s.mail.goOnWith(turn, m)
	}
}
