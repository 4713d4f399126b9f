package clientagent

import (
	"cmp"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/rules/serials"
)

// knownObject is an object as one client knows it: the client sees it, owns it, or was told about it. There is one for
// each session and object, so the order of the fields is chosen to save memory.
type knownObject struct {
	t          *session
	o          *object
	view       int32 // index in o.viewers; -1 if the client does not see the object
	told       bool  // the client was told the alias
	seen       bool  // the client sees it since before its session came here, where it is not in view yet
	silent     bool  // in view, but the client was only told that it owns the object (rule 103)
	owned      bool
	declared   bool
	watched    bool        // in view wherever it is, and in o.watchedBy
	bases      baseSet     // those of o.bases that the client has
	marks      uint64      // latest fields of o that are in t.latest or a placeWatch, by index
	streamed   uint64      // those of them that must go to the stream, because they are repeats
	in         []inField   // fields that the client sets
	aheadRules *zoneRules  // rules at heading
	heading    do.Location // destination of the client's last unanswered move
	moves      int32       // unanswered moves of the client
	auto       uint16      // handle of the interest in its auto zones; 0 if there is none
	unshown    bool        // came into view while the client was paused, and was not shown
	awaited    bool        // the session was adopted, and has not been sent the entry of this object that it owns
	lingers    bool        // the client was shown this session object, and not told that it has left the view (rule 120)
	heavy      bool        // its entry has counted in allowances.entered
	outdated   bool        // the client was paused, and is shown the next entry again
	open       bool        // the client has its watched fields
	suspended  bool        // seen, while the agent finds out whether its new parent is hidden
	interval   uint16      // that the client has: see intervals.go
}

// inField is the state of one field that the client sets.
type inField struct {
	number    fields.Number
	hasSerial bool
	serial    uint16 // serial of the newest latest value
	acked     bool   // the value was answered
	rate      bucket
	rated     bool
}

// stale reports whether a latest value is not newer than the last one.
func (in *inField) stale(serial uint16) bool {
	return in.hasSerial && !serials.Newer(serial, in.serial)
}

// overtaken reports whether a latest value is not newer than the last one of its field.
func (k *knownObject) overtaken(n fields.Number, serial uint16) bool {
	i := slices.IndexFunc(k.in, func(in inField) bool { return in.number == n })
	return i >= 0 && k.in[i].stale(serial)
}

// overtake notes a latest value that was refused, so that older ones are not accepted after it. The client has gone
// back to the last acknowledged value, and does not expect replies to older ones.
func (k *knownObject) overtake(in *inField, serial uint16) {
	if in.stale(serial) {
		return
	}
	in.acked = in.acked || !in.hasSerial // an older value may be without a reply yet
	k.advance(in, serial)
}

// advance makes serial the newest one of a field.
func (k *knownObject) advance(in *inField, serial uint16) {
	in.hasSerial, in.serial = true, serial
	for i := range k.in {
		k.in[i].serial = serials.Follow(k.in[i].serial, serial)
	}
}

// holds reports whether the client sees or owns the object.
func (k *knownObject) holds() bool { return k.view >= 0 || k.owned }

// shownInView reports whether the client was told that it sees the object.
func (k *knownObject) shownInView() bool {
	return k.seen || k.lingers || k.view >= 0 && !k.silent && !k.unshown
}

// field returns the state of a field that the client sets, and creates it if necessary.
func (k *knownObject) field(n fields.Number) *inField {
	for i := range k.in {
		if k.in[i].number == n {
			return &k.in[i]
		}
	}
	k.in = append(k.in, inField{number: n})
	return &k.in[len(k.in)-1]
}

// knownObjects has the known objects of one client by alias. It is a hash table with linear probing. Unlike a map, it
// keeps neighboring aliases together, such as those of one opening. This matters because most of the time is spent on
// cache misses. The zero value is empty.
type knownObjects struct {
	slots []knownSlot // length is 0 or a power of two, and there are always free ones
	n     int
}

type knownSlot struct {
	alias uint32
	known *knownObject // nil if the slot is free
}

const (
	// aliasRun is the number of consecutive aliases that get consecutive slots.
	aliasRun = 8
	// leastSlots is the least number of slots of a table that is not empty.
	leastSlots = 8
)

// home returns the slot at which the search for an alias begins.
func (t *knownObjects) home(alias uint32) int {
	const golden = 0x9e3779b97f4a7c15 // Fibonacci hashing, see Knuth, The Art of Computer Programming 3, 6.4
	run := uint64(alias/aliasRun) * golden >> 32
	return int(uint32(run)*aliasRun|alias%aliasRun) & (len(t.slots) - 1)
}

// find returns the slot of an alias, or the free slot where it belongs. The table must have slots.
func (t *knownObjects) find(alias uint32) int {
	i := t.home(alias)
	for t.slots[i].known != nil && t.slots[i].alias != alias {
		i = (i + 1) & (len(t.slots) - 1)
	}
	return i
}

// get returns the object with that alias, or nil.
func (t *knownObjects) get(alias uint32) *knownObject {
	if t.n == 0 {
		return nil
	}
	return t.slots[t.find(alias)].known
}

// put adds an object.
func (t *knownObjects) put(alias uint32, k *knownObject) {
	if 4*(t.n+1) > 3*len(t.slots) {
		t.resize(max(leastSlots, 2*len(t.slots)))
	}
	i := t.find(alias)
	if t.slots[i].known == nil {
		t.n++
	}
	t.slots[i] = knownSlot{alias, k}
}

// remove removes an object, and moves others into the gap that could not be found otherwise.
func (t *knownObjects) remove(alias uint32) {
	if t.n == 0 {
		return
	}
	mask := len(t.slots) - 1
	hole := t.find(alias)
	if t.slots[hole].known == nil {
		return
	}
	t.n--
	for i := (hole + 1) & mask; t.slots[i].known != nil; i = (i + 1) & mask {
		// An object whose search begins after the gap is found without moving it.
		if from := t.home(t.slots[i].alias); (i-from)&mask >= (i-hole)&mask {
			t.slots[hole] = t.slots[i]
			hole = i
		}
	}
	t.slots[hole] = knownSlot{}
	if t.n == 0 {
		t.slots = nil
	} else if 8*t.n < len(t.slots) && len(t.slots) > leastSlots {
		t.resize(len(t.slots) / 2)
	}
}

func (t *knownObjects) resize(size int) {
	old := t.slots
	t.slots = make([]knownSlot, size)
	for _, s := range old {
		if s.known != nil {
			t.slots[t.find(s.alias)] = s
		}
	}
}

// sorted returns the known objects, ascending by alias.
func (t *knownObjects) sorted() []*knownObject {
	all := make([]*knownObject, 0, t.n)
	for _, s := range t.slots {
		if s.known != nil {
			all = append(all, s.known)
		}
	}
	slices.SortFunc(all, func(a, b *knownObject) int { return cmp.Compare(a.o.alias, b.o.alias) })
	return all
}
