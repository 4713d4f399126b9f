package sim

import (
	"errors"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// view tracks one session as the client sees it, by its frames and independently of its repository: aliases, interests and
// answers.
type view struct {
	c       *conn
	read    int // frames that the client got
	said    int // frames that the client has sent, each counted once
	at      int // the frame that it sends next
	aliases map[uint32]*aliased
	former  []map[uint32]*aliased // that the client uses until it has said that it has others
	waits   map[wait]int          // requests without their answer
	order   []wait
	adds    map[uint32]added   // interests that are being opened, by context
	open    map[uint16]uint32  // of each handle that is open, the context of what opened it as it is
	autos   map[uint16]added   // the same of those that opened by themselves
	led     map[uint16]added   // those that AIs opened
	left    map[uint32]do.ID   // what each forgotten alias stood for: frames that the client has queued may still use it
	meant   map[string][]do.ID // objects that the client meant by each set of fields that it sent
	touched []do.ID            // what the last frames were about
	small   wire.SmallDecoder
}

func newView(c *conn) view {
	return view{
		c: c, aliases: map[uint32]*aliased{}, waits: map[wait]int{}, adds: map[uint32]added{}, open: map[uint16]uint32{},
		autos: map[uint16]added{}, led: map[uint16]added{}, left: map[uint32]do.ID{}, meant: map[string][]do.ID{},
	}
}

// added is an interest as it was requested.
type added struct {
	at      int64
	removed bool
	parent  do.ID
	zones   []do.Zone
	follow  followed // or what it follows
}

// covers reports whether the interest covers a location; moved is since when that is so at least.
func (a *added) covers(w *world, l do.Location) (ok bool, moved int64) {
	if a.follow.id.IsZero() {
		return a.parent == l.Parent && slices.Contains(a.zones, l.Zone), 0
	}
	s := &steady{c: &w.told}
	ok = sees(s, a.follow.id, a.follow.outer, l)
	return ok, s.moved
}

// wants notes a wish to follow.
func (v *view) wants(f *wire.ClientFollow) {
	if id, ok := v.refers(f.Ref); ok {
		v.adds[f.Context] = added{at: v.c.w.now, follow: followed{id, int(f.Outer)}}
	}
}

// aliased is the object that an alias stands for.
type aliased struct {
	id                do.ID
	seen, owned, told bool
}

// wait is a request of a client.
type wait struct {
	kind    string
	context uint32
}

// aliasOf is the alias of an object in view; a wrong one if it has none.
func (v *view) aliasOf(id do.ID) uint32 {
	alias := uint32(1 << 30)
	for n, a := range v.aliases {
		if a.id == id && n < alias {
			alias = n
		}
	}
	return alias
}

// asked notes the requests in what the client wrote.
func (v *view) asked(b []byte) {
	w := v.c.w
	for _, f := range framesOf(b) {
		w.recordFrame("", v.c.who.name, v.c.agent.name, f)
		if v.again(f) {
			continue
		}
		switch f := f.(type) {
		case *wire.ClientAliasesTaken:
			v.former = v.former[1:]
		case *wire.ClientSet:
			v.book("set", f.Context, 1)
			v.means(f.Ref, f.Fields)
			v.writes(f.Ref, f.Fields)
		case *wire.ClientSetLatest:
			v.writes(f.Ref, fields.MapOf(fields.Pair{Number: f.Field, Value: f.Value}))
		case *wire.ClientMove:
			v.book("set", f.Context, 1)
			v.writes(f.Ref, f.Fields)
			if id, ok := v.refers(f.Ref); ok {
				v.c.who.sight.writes(id, placeSlot, placeText(f.Location))
			}
		case *wire.ClientCall:
			v.book("call", f.Call, 1)
		case *wire.ClientAddInterest:
			v.book("interest", f.Context, 1)
			v.adds[f.Context] = added{at: w.now, parent: f.Parent, zones: f.Zones}
		case *wire.ClientRemoveInterest:
			v.book("interest", f.Context, 1)
			v.adds[f.Context] = added{at: w.now, removed: true}
		case *wire.ClientFollow:
			v.book("interest", f.Context, 1)
			v.wants(f)
		}
	}
}

// again reports whether the client has already sent this frame on a lost connection.
func (v *view) again(f wire.Frame) bool {
	switch f.(type) {
	case *wire.ClientHeartbeat, *wire.ClientReturn:
		return false // they are no part of the stream
	}
	if v.at++; v.at <= v.said {
		v.c.w.count.FramesAgain++
		return true
	}
	v.said = v.at
	return false
}

// refers returns the object that the client means by a reference.
func (v *view) refers(ref wire.Ref) (id do.ID, ok bool) {
	aliases := v.aliases
	if len(v.former) > 0 {
		aliases = v.former[0]
	}
	alias, ok := ref.Alias()
	if !ok || aliases[alias] == nil {
		return v.left[alias], ok && len(v.former) == 0 && !v.left[alias].IsZero()
	}
	return aliases[alias].id, true
}

// writes notes what the client sets.
func (v *view) writes(ref wire.Ref, m fields.Map) {
	if id, ok := v.refers(ref); ok {
		v.c.who.sight.writesAll(id, m)
	}
}

// datagram notes what one is about.
func (v *view) datagram(b []byte) {
	v.touched = v.touched[:0]
	for _, f := range framesOf(b) {
		for _, x := range v.latestOf(f, true) {
			if a := v.aliases[x.Alias]; a != nil {
				v.touched = append(v.touched, a.id)
			}
		}
	}
}

// latestOf returns the latest values in a frame. Unlike a client it keeps the bases of objects that have left, so it
// also finds differences that the client should not have been sent.
func (v *view) latestOf(f wire.Frame, datagram bool) (values []wire.ClientLatest) {
	w := v.c.w
	small, ok := f.(*wire.ClientSmall)
	if !ok {
		return w.latestOf(f)
	}

	for v.small.Begin(small, datagram); v.small.Next(); {
		x := v.small.Latest
		x.Value = slices.Clone(x.Value)
		values = append(values, x)
	}
	if err := v.small.Err(); err != nil {
		w.problem("%s wrote bad small values: %v", v.c.agent.name, err)
	}

	if datagram {
		w.count.SmallDatagrams += len(values)
	} else {
		w.count.SmallValues += len(values)
	}
	return values
}

// means notes which object the client means: what an alias was last told to it to be.
func (v *view) means(ref wire.Ref, set fields.Map) {
	if id, ok := v.refers(ref); ok {
		v.meant[string(set)] = append(v.meant[string(set)], id)
	}
}

// forwarded checks what an agent forwards for a client, if a message is that.
func (w *world) forwarded(from *participant, session do.Channel, id do.ID, set fields.Map, latest bool) {
	for _, a := range w.agents {
		if c := a.conns[session.ID]; a.participant == from && session.Kind == do.KindSession && c != nil {
			c.view.forwarded(id, set, latest)
		}
	}
}

// forwarded checks that a set is for an object that the client meant, and that the client may set the fields.
func (v *view) forwarded(id do.ID, set fields.Map, latest bool) {
	isBarrier := set.Len() == 0
	if !latest && !isBarrier && !slices.Contains(v.meant[string(set)], id) {
		v.c.w.problem("%s set %s, which it did not mean", v.c.who.name, v.c.w.nameOf(id))
	}
	secret := v.c.w.game.Schema().Class("Avatar").FieldByName("Secret").Number
	if _, ok := set.Get(secret); ok && v.c.w.tool.wildClass[id] == "" && !v.c.written.owned[id] && !v.c.rights.grants[id] {
		v.c.w.problem("%s set a field of %s that it neither owns nor was granted", v.c.who.name, v.c.w.nameOf(id))
	}
}

func (v *view) book(kind string, context uint32, n int) {
	if context == 0 {
		return
	}
	x := wait{kind, context}
	if _, ok := v.waits[x]; !ok {
		v.order = append(v.order, x)
	}
	if v.waits[x] += n; v.waits[x] < 0 {
		v.c.w.problem("%s got an answer too many to %s %d", v.c.who.name, kind, context)
	}
}

// unanswered reports the requests that have no answer although nothing happens any more.
func (v *view) unanswered() {
	for _, x := range v.order {
		if v.waits[x] > 0 {
			v.c.w.problem("%s has no answer to %s %d", v.c.w.nameOf(v.c.session), x.kind, x.context)
		}
	}
}

// stream follows what arrives on a line.
func (v *view) stream(l *line, b []byte) {
	b = append(l.rest, b...)
	for len(b) > 0 {
		f, n, err := wire.NextFrame(b)
		if errors.Is(err, fields.ErrShort) {
			break
		}
		if err != nil {
			v.c.w.problem("%s wrote a bad frame: %v", v.c.agent.name, err)
			return
		}
		v.c.w.recordFrame("", v.c.agent.name, v.c.w.nameOf(v.c.session), f)
		if _, ok := f.(*wire.ClientMoving); ok {
			v.c.w.count.SentOn++ // this is no part of the stream
		} else if l.asks {
			l.asks = false
			v.answer(f)
		} else {
			v.inOrder(b[:n])
			v.frame(f)
		}
		b = b[n:]
	}
	l.rest = append([]byte(nil), b...)
}

// answer handles the result of a return. It is not part of the session's stream.
func (v *view) answer(f wire.Frame) {
	v.small.Reset()
	x, ok := f.(*wire.ClientReturned)
	if !ok {
		v.c.w.count.ReturnsLate++
		return
	}
	if v.at = int(x.Frames); v.at > v.said {
		v.c.w.problem("%s has %d frames of %s, which sent %d", v.c.agent.name, v.at, v.c.who.name, v.said)
	}
}

// inOrder checks that a frame is the next one that the agent wrote for this session, on whatever line.
func (v *view) inOrder(b []byte) {
	if told := v.c.written.told; v.read >= len(told) || told[v.read] != frameSum(b) {
		v.c.w.problem("%s got a frame of %s that is not number %d of its session", v.c.who.name, v.c.agent.name, v.read+1)
	}
	v.read++
}

func (v *view) frame(f wire.Frame) {
	switch f := f.(type) {
	case *wire.ClientEnter:
		a := v.enters(f.Alias, f.DO)
		a.seen, a.owned = true, a.owned || f.Owned
	case *wire.ClientAliases:
		v.small.Reset()
		v.former = append(v.former, v.aliases)
		v.aliases = renamed(v.aliases, f)
		clear(v.left)
	case *wire.ClientEnters:
		for e := range f.All() {
			v.frame(e)
		}
	case *wire.ClientEnterOwner:
		v.enters(f.Alias, f.DO).owned = true
	case *wire.ClientDeclare:
		v.enters(f.Alias, f.DO).told = true
	case *wire.ClientUndeclare:
		if a := v.known(f.Alias, "undeclare"); a != nil {
			a.told = false
			v.forget(f.Alias, a)
		}
	case *wire.ClientLeave:
		if a := v.known(f.Alias, "leave"); a != nil {
			v.c.who.restarts(a.id)
			if !a.seen {
				v.c.w.problem("%s heard that %s left, which it does not see", v.c.who.name, v.c.w.nameOf(a.id))
			}
			a.seen = false
			v.forget(f.Alias, a)
		}
	case *wire.ClientLeaveOwner:
		if a := v.known(f.Alias, "leave-owner"); a != nil {
			if !a.owned {
				v.c.w.problem("%s heard that it lost %s, which it does not own", v.c.who.name, v.c.w.nameOf(a.id))
			}
			a.owned = false
			v.forget(f.Alias, a)
		}
	case *wire.ClientUpdate:
		v.known(f.Alias, "update")
	case *wire.ClientUpdates:
		v.known(f.Alias, "updates")
	case *wire.ClientValues:
		v.known(f.Alias, "values")
	case *wire.ClientLatest:
		v.known(f.Alias, "latest")
	case *wire.ClientLatestBatch, *wire.ClientSmall:
		for _, x := range v.latestOf(f, false) {
			v.known(x.Alias, "latest")
		}
	case *wire.ClientLocation:
		v.known(f.Alias, "location")
	case *wire.ClientDone:
		v.book("set", f.Context, -1)
	case *wire.ClientRefused:
		v.book("set", f.Context, -1)
		if f.Code == wire.CodePlace {
			v.c.w.count.WaysRefused++
		}
	case *wire.ClientReply:
		v.book("call", f.Call, -1)
	case *wire.ClientInterestOpened:
		v.mirror(f)
	case *wire.ClientInterestDone:
		v.book("interest", f.Context, -1)
		v.holds(f)
		if f.Code == wire.CodeOK && !v.adds[f.Context].follow.id.IsZero() {
			v.c.w.count.Followed++
		}
	}
}

// holds notes the present state of a handle. A refused change leaves it as it was.
func (v *view) holds(f *wire.ClientInterestDone) {
	a, ok := v.adds[f.Context]
	// What a new session may not open yet, or what might turn out to be private.
	unknown := f.Code == wire.CodeNoParent && (f.Text == "the parent is not known" || f.Text == "the parent does not exist")
	if !ok || refused(f.Code) || unknown || v.open[f.Handle]&^wire.ContextReopening > f.Context&^wire.ContextReopening {
		return
	}
	if v.open[f.Handle] = f.Context; a.removed {
		delete(v.open, f.Handle)
	}
}

// mirror records an interest that the cluster opened or closed.
func (v *view) mirror(f *wire.ClientInterestOpened) {
	if isLed(f.Handle) {
		if v.led[f.Handle] = (added{parent: f.Parent, zones: f.Zones}); f.Closed {
			delete(v.led, f.Handle)
		}
		return
	}
	if f.Closed {
		delete(v.open, f.Handle)
		delete(v.autos, f.Handle)
		return
	}
	if _, ok := v.autos[f.Handle]; ok {
		v.c.w.count.AutosAltered++
	} else {
		v.c.w.count.AutosOpened++
	}
	v.autos[f.Handle] = added{at: v.c.w.now, parent: f.Parent, zones: f.Zones}
}

// refused reports whether an operation on an interest had no effect.
func refused(c wire.Code) bool {
	return c == wire.CodeDenied || c == wire.CodeGone || c == wire.CodeOverload
}

// enters records that an alias stands for an object. It must not stand for another one.
func (v *view) enters(alias uint32, id do.ID) *aliased {
	a := v.aliases[alias]
	if a == nil {
		a = &aliased{id: id}
		v.aliases[alias] = a
	}
	if a.id != id {
		v.c.w.problem("%s: alias %d of %s was given to %s", v.c.who.name, alias, v.c.w.nameOf(a.id), v.c.w.nameOf(id))
	}
	v.touched = append(v.touched, id)
	return a
}

// known returns the object of an alias. An unknown alias is an error of the agent.
func (v *view) known(alias uint32, what string) *aliased {
	a := v.aliases[alias]
	if a == nil {
		v.c.w.problem("%s got a %s for alias %d, which means nothing to it", v.c.who.name, what, alias)
		return nil
	}
	v.touched = append(v.touched, a.id)
	return a
}

func (v *view) forget(alias uint32, a *aliased) {
	if !a.seen && !a.owned && !a.told {
		v.left[alias] = a.id
		delete(v.aliases, alias)
	}
}
