package clientagent

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/serials"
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
	marks      uint64      // latest fields of o that are in t.latest, by index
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
