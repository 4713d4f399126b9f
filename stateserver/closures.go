package stateserver

import (
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// closures are the objects that take no children, and no session as owner, because autodelete is about to delete an ancestor. They stay
// closed after the deletion, so that a late move is refused instead of leaving its object below a parent that is gone.
type closures struct {
	*env

	byRoot    map[do.ID]*closure
	byObject  map[do.ID][]*closure // roots can be nested
	nextPrune int64
}

type closure struct {
	root  do.ID
	ids   []do.ID
	until int64
}

// closedFor is how long a closure lasts without KeepOpen.
const closedFor = int64(time.Minute)

func (cs *closures) close(root do.ID, ids []do.ID) {
	if len(ids) == 0 {
		return
	}
	if cs.byRoot == nil {
		cs.byRoot, cs.byObject = make(map[do.ID]*closure), make(map[do.ID][]*closure)
	}
	c := cs.byRoot[root]
	if c == nil || c.until <= cs.now {
		cs.keepOpen(root)
		c = &closure{root: root}
		cs.byRoot[root] = c
	}
	c.until = cs.now + closedFor
	for _, id := range ids {
		if !slices.Contains(cs.byObject[id], c) {
			cs.byObject[id], c.ids = append(cs.byObject[id], c), append(c.ids, id)
			cs.note(id)
		}
	}
}

func (cs *closures) has(id do.ID) bool {
	return slices.ContainsFunc(cs.byObject[id], func(c *closure) bool { return c.until > cs.now })
}

func (cs *closures) keepOpen(root do.ID) {
	c := cs.byRoot[root]
	if c == nil {
		return
	}
	delete(cs.byRoot, root)
	for _, id := range c.ids {
		if cs.byObject[id] = slices.DeleteFunc(cs.byObject[id], func(o *closure) bool { return o == c }); len(cs.byObject[id]) == 0 {
			delete(cs.byObject, id)
		}
		cs.note(id)
	}
}

// reborn opens an id for its next life.
func (cs *closures) reborn(id do.ID) {
	if cs.byObject[id] != nil {
		delete(cs.byObject, id)
		cs.note(id)
	}
}

// prune forgets the closures that have ended.
func (cs *closures) prune() {
	if len(cs.byRoot) == 0 || cs.now < cs.nextPrune {
		return
	}
	cs.nextPrune = cs.now + int64(time.Second)
	var ended []do.ID
	for root, c := range cs.byRoot {
		if c.until <= cs.now {
			ended = append(ended, root)
		}
	}
	for _, root := range distinct(ended) {
		cs.keepOpen(root)
	}
}

// appendOpen adds the closures of an id, as searches without a context. At a successor their time starts again.
func (cs *closures) appendOpen(img *wire.Image) {
	for _, c := range cs.byObject[img.Entry.DO] {
		img.Open = append(img.Open, wire.Message{To: []do.Channel{cs.self}, Body: &wire.FindPlayers{Root: c.root, Close: true}})
	}
}
