package sim

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

// truth is the content of all States, against which all other views are checked.
type truth struct {
	w       *world
	objects map[do.ID]stateserver.Scanned
	ids     []do.ID // ascending

	anonymous bool // the client that is judged has not logged in, so its watch fields show it nothing
}

func (w *world) scan() truth {
	t := truth{w: w, objects: map[do.ID]stateserver.Scanned{}}
	for _, s := range w.states {
		s.state.Scan(func(o stateserver.Scanned) {
			if _, twice := t.objects[o.ID]; twice {
				w.problem("%s is in two States", w.nameOf(o.ID))
			}
			t.objects[o.ID] = o
			t.ids = append(t.ids, o.ID)
		})
	}
	slices.SortFunc(t.ids, do.ID.Compare)
	return t
}

// digestOf returns a hash of the content of a State.
func digestOf(s *stateserver.State) [32]byte {
	var list []stateserver.Scanned
	s.Scan(func(o stateserver.Scanned) { list = append(list, o) })
	slices.SortFunc(list, func(a, b stateserver.Scanned) int { return a.ID.Compare(b.ID) })
	h := sha256.New()
	for _, o := range list {
		fmt.Fprintln(h, o.ID, o.Version, o.Location, o.AI, o.Explicit, o.Owner, o.Serial, o.Entered, len(o.Fields), string(o.Fields)) // a []byte would be spelled out
	}
	return [32]byte(h.Sum(nil))
}

// judge compares the views of all programs, and the database, with the truth.
func (w *world) judge() {
	if len(w.problems) > 0 {
		return
	}
	if n := w.net.underWay(); n > 0 {
		w.problem("%d messages are still under way", n)
	}
	t := w.scan()
	t.judgeCycles()
	t.judgeLists()
	t.judgeRows()
	t.judgeGold()
	t.judgePosts()
	t.judgeDeparted()
	t.judgeTills()
	t.judgeInputs()
	t.judgeDungeons()
	for _, a := range w.processes() {
		if a != nil && a.ai.Ready() {
			t.judgeAI(a)
			t.judgeHoard(a)
			a.checkLives()
			a.checkQuiet()
		}
	}
	for _, c := range w.clients {
		if c.client != nil {
			t.judgeClient(c)
			c.checkLives()
			c.checkQuiet()
			c.conn.view.unanswered()
			c.conn.written.judgeDue()
		}
	}
	w.judgeSessions()
	w.judgeDoors()
	w.ledger.check()
}

// judgeSessions checks that each client has its session, and that agents have no others.
func (w *world) judgeSessions() {
	want := map[*agent]int{}
	for _, c := range w.clients {
		if c.client != nil {
			want[c.conn.agent]++
			if c.client.Away() || c.conn.away {
				w.problem("%s has not come back to its session", c.name)
			}
		}
	}
	for _, a := range w.agents {
		if n := a.state.Stats().Sessions; n != want[a] {
			w.problem("%s has %d sessions, of %d clients", a.name, n, want[a])
		}
	}
}

// judgeCycles looks for objects that are their own ancestors (rule 29).
func (t truth) judgeCycles() {
	for _, id := range t.ids {
		at := id
		for range t.ids {
			if at = t.objects[at].Location.Parent; at == id {
				t.w.problem("%s is its own ancestor", t.w.nameOf(id))
				return
			}
		}
	}
}

// judgeLists compares the lists of parents with the locations of their children.
func (t truth) judgeLists() {
	const context = 77
	asker := do.ControlOf(do.RoleClientAgent, do.WellKnown(9999))
	for _, id := range t.ids {
		var want []do.ID
		for _, other := range t.ids {
			o := t.objects[other]
			if o.Location.Parent == id {
				want = append(want, other)
				if !o.Entered {
					t.w.problem("%s is below %s and has not entered", t.w.nameOf(other), t.w.nameOf(id))
				}
			}
		}
		var got []do.ID
		for _, s := range t.w.states {
			var out wire.Outbox
			_ = s.state.Step(wire.Message{To: []do.Channel{do.ObjectChannel(id)}, From: asker, Body: &wire.GetChildren{Context: context, DO: id}}, &out)
			for _, m := range out.Messages {
				if b, ok := m.Body.(*wire.Children); ok {
					for _, l := range b.List {
						got = append(got, l.DO)
						if o, ok := t.objects[l.DO]; ok && o.Location.Zone != l.Zone {
							t.w.problem("%s lists %s in zone %d, it is in %d", t.w.nameOf(id), t.w.nameOf(l.DO), l.Zone, o.Location.Zone)
						}
					}
				}
			}
		}
		slices.SortFunc(got, do.ID.Compare)
		if !slices.Equal(got, want) {
			t.w.problem("%s lists %s, below it are %s", t.w.nameOf(id), t.w.namesOf(got), t.w.namesOf(want))
		}
		t.judgeAnswers(id, want)
	}
}

func (w *world) namesOf(ids []do.ID) []string {
	out := make([]string, len(ids))
	for i, id := range ids {
		out[i] = w.nameOf(id)
	}
	return out
}

// judgeRows compares the rows of the database with what is in memory.
func (t truth) judgeRows() {
	schema := t.w.db.state.Schema()
	for _, id := range t.w.erased {
		got, err := t.w.backend.Do(context.Background(), schema, []database.Op{{Kind: database.OpGet, ID: id, All: true}})
		if err != nil || got[0].Err == nil || t.objects[id].Dormant {
			t.w.problem("%s was erased, and has a row: %v, in memory: %v", t.w.nameOf(id), err, t.objects[id].Dormant)
		}
	}
	t.w.count.Erased += len(t.w.erased)
	for _, id := range t.ids {
		o := t.objects[id]
		if !o.Dormant {
			continue
		}
		got, err := t.w.backend.Do(context.Background(), schema, []database.Op{{Kind: database.OpGet, ID: id, All: true}})
		if err == nil && t.w.erasing[id] && errors.Is(got[0].Err, database.ErrNotFound) {
			continue // its deletion had an unknown outcome, and its State has not written since
		}
		if err != nil || got[0].Err != nil {
			t.w.problem("%s has no row: %v %v", t.w.nameOf(id), err, got)
			continue
		}
		for _, f := range o.Class.Fields() {
			if !f.Keywords.Has(fields.DB) || f.Slot < 0 {
				continue
			}
			want := valueOf(o.Fields, f)
			have := valueOf(got[0].Fields, f)
			if t.w.constraint(f, want) == nil && !bytes.Equal(want, have) && !(have == nil && bytes.Equal(want, f.Initial())) {
				t.w.problem("row of %s: %s is %s, in memory %s", t.w.nameOf(id), f.Name, text(f, have), text(f, want))
			}
		}
	}
}

// judgeGold checks the total gold in the vaults of each AI, partition by partition.
func (t truth) judgeGold() {
	for _, a := range t.w.ais {
		if a == nil {
			continue
		}
		for part := do.Partition(1); part <= partitions; part++ {
			sum, n := int64(0), int64(0)
			for _, id := range a.vaults[part] {
				o, ok := t.objects[id]
				if !ok {
					continue // with what it was in
				}
				v := valueOf(o.Fields, o.Class.FieldByName("Gold"))
				gold, _, _ := fields.ReadInt(v)
				sum, n = sum+gold, n+1
			}
			if n == vaultsEach && len(a.vaults[part]) == vaultsEach && sum != n*vaultGold {
				t.w.problem("%s has %d gold in partition %d, it had %d", a.name, sum, part, n*vaultGold)
			}
		}
	}
}

// judgeAI compares what an AI sees, owns and runs.
func (t truth) judgeAI(a *process) {
	covered := map[do.Location]bool{}
	for _, h := range a.watches {
		if !h.Closed() {
			cover(covered, h)
		}
	}
	me := a.ai.Channel()
	t.judgeView(&a.actor, covered, me, func(o stateserver.Scanned) bool { return o.AI == me })
}

// judgeClient compares what a client sees and owns.
func (t truth) judgeClient(c *player) {
	if !c.client.Ready() {
		return
	}
	covered := map[do.Location]bool{}
	me := do.Session(c.conn.session)
	for _, handle := range slices.Sorted(maps.Keys(c.conn.view.led)) {
		t.coverAsked(c, covered, c.conn.view.led[handle])
	}
	t.anonymous = c.client.SessionState() != wire.StateEstablished
	if !t.anonymous {
		v := &c.conn.view
		for _, handle := range slices.Sorted(maps.Keys(v.open)) {
			t.coverAsked(c, covered, v.adds[v.open[handle]])
		}
	}
	t.coverAutos(c, covered) // also below what the game shows to a session that has not logged in
	t.judgeView(&c.actor, covered, me, func(stateserver.Scanned) bool { return false })
}

// coverAsked adds what a handle of a client's covers.
func (t truth) coverAsked(c *player, covered map[do.Location]bool, a added) {
	for _, z := range a.zones {
		covered[do.Location{Parent: a.parent, Zone: z}] = true
	}
	f := a.follow
	if f.id.IsZero() {
		return
	}
	if owner := t.objects[f.id].Owner; owner != do.Session(c.conn.session) {
		t.w.problem("%s follows %s, which it does not own", c.name, t.w.nameOf(f.id))
		return
	}
	for _, id := range t.ids {
		if l := t.objects[id].Location; !covered[l] && sees(t, f.id, f.outer, l) {
			covered[l] = true
		}
	}
}

// coverAutos adds what is open by itself below what is covered, and below that (rule 163); the client must have booked
// exactly these.
func (t truth) coverAutos(c *player, covered map[do.Location]bool) {
	want := map[do.ID][]do.Zone{}
	for grown := true; grown; {
		grown = false
		for _, id := range t.ids {
			l := t.objects[id].Location
			if _, parented := t.objects[l.Parent]; !parented || !covered[l] || want[id] != nil {
				continue
			}
			inside := t.land(id).inside
			if len(inside) == 0 {
				continue
			}
			want[id], grown = inside, true
			for _, z := range inside {
				covered[do.Location{Parent: id, Zone: z}] = true
			}
		}
	}
	autos := c.conn.view.autos
	for _, handle := range slices.Sorted(maps.Keys(autos)) {
		if a := autos[handle]; !slices.Equal(a.zones, want[a.parent]) {
			t.w.problem("%s has zones %v below %s open by themselves, these should be: %v", c.name, a.zones, t.w.nameOf(a.parent), want[a.parent])
		}
		delete(want, autos[handle].parent)
	}
	for _, id := range t.ids {
		if want[id] != nil {
			t.w.problem("%s sees %s, and its zones %v are not open", c.name, t.w.nameOf(id), want[id])
		}
	}
}

func cover(covered map[do.Location]bool, h interface {
	Where() (do.ID, []do.Zone)
},
) {
	parent, zones := h.Where()
	for _, z := range zones {
		covered[do.Location{Parent: parent, Zone: z}] = true
	}
}

// viewer is a repository, as far as its view is judged.
type viewer interface {
	View() []repository.ObjectView
	Schema() *do.Schema
	Find(do.ID) any
}

func (a *actor) viewer() viewer {
	if a.guest != nil {
		return a.guest
	}
	return a.state()
}

// judgeView compares one repository with the truth, object by object and field by field.
func (t truth) judgeView(a *actor, covered map[do.Location]bool, me do.Channel, runs func(stateserver.Scanned) bool) {
	have := map[do.ID]repository.ObjectView{}
	for _, v := range a.viewer().View() {
		if isUberDOG(v.ID) {
			continue
		}
		if v.Declared && !v.Visible && !v.Owned {
			continue // a client knows neither its values nor whether it exists
		}
		have[v.ID] = v
		if _, ok := t.objects[v.ID]; !ok {
			t.w.problem("%s has %s, which does not exist (%s)", a.name, t.w.nameOf(v.ID), holds(&v))
		}
	}
	for _, id := range t.ids {
		o := t.objects[id]
		if schema := a.viewer().Schema(); a.player != nil && schema != nil && schema.Class(o.Class.Name()) == nil {
			continue // its class was added to the schema after the client connected
		}
		_, parented := t.objects[o.Location.Parent]
		want := repository.ObjectView{Visible: covered[o.Location] && parented || t.watches(me, id), Owned: o.Owner == me, AI: runs(o)}
		v, ok := have[id]
		if a.player != nil && (o.Class.Name() == "Spy" || o.Class.Name() == "Mule") {
			sees, open := t.seesSpy(me, id, want.Visible)
			want.Visible = sees || (open && v.Visible)
		}
		if v.Owned && t.w.tied[tie{me, id}] {
			// Rules 103, 120: its owner is not told that it enters or leaves an interest, but hears of it all the same.
			v.Visible = want.Visible
		}
		if want.Visible != v.Visible || want.Owned != v.Owned || want.AI != v.AI {
			t.w.problem("%s has %s as %q, it should as %q", a.name, t.w.nameOf(id), holds(&v), holds(&want))
			continue
		}
		if ok {
			t.judgeObject(a, o, &v)
		}
	}

	if a.player != nil && a.guest == nil {
		a.player.judgeIntervals(me.ID)
	}
}

// holds returns the reasons why an object is in a repository, as text.
func holds(v *repository.ObjectView) string {
	s := ""
	if v.Visible {
		s += "visible "
	}
	if v.Owned {
		s += "owned "
	}
	if v.AI {
		s += "run "
	}
	if v.Pending {
		s += "pending"
	}
	return s
}

// judgeObject compares the location and those fields whose changes this repository is told.
func (t truth) judgeObject(a *actor, o stateserver.Scanned, v *repository.ObjectView) {
	if v.Pending {
		t.w.problem("%s has unsettled writes on %s", a.name, t.w.nameOf(o.ID))
		return
	}
	if v.Location != o.Location {
		p := wire.Printer{Names: t.w.trace.names}
		t.w.problem("%s has %s at %s, it is at %s", a.name, t.w.nameOf(o.ID), p.Channel(do.At(v.Location)), p.Channel(do.At(o.Location)))
	}
	is := valuesIn(a.viewer().Find(o.ID))
	for _, f := range o.Class.Stored() {
		if !hears(f, v) && !t.plans(a, o, f, v) || v.Class.Field(f.Number) == nil {
			continue
		}
		want := t.shownValue(a, o, f)
		var got []byte
		for _, p := range v.Fields {
			if p.Number == f.Number {
				got = p.Value
			}
		}
		if !bytes.Equal(want, got) {
			t.w.problem("%s has %s of %s as %s, it is %s (%s)", a.name, f.Name, t.w.nameOf(o.ID), text(f, got), text(f, want), holds(v))
		}
		if value, ok := is(f.Number); ok && want != nil && !bytes.Equal(want, value) {
			t.w.problem("%s has a Go object for %s whose %s is %s, not %s", a.name, t.w.nameOf(o.ID), f.Name, text(f, value), text(f, want))
		}
	}
}

// valuesIn returns what reads the fields of a Go object as they were saved or received last: a client may have changed one, and failed to
// save it. The classes of some objects have no Go type.
func valuesIn(object any) func(fields.Number) ([]byte, bool) {
	if object == nil {
		return func(fields.Number) ([]byte, bool) { return nil, false }
	}
	base := reflect.ValueOf(object).Elem().FieldByName("Object").Addr().Interface().(*do.Object)
	return binding.InstanceOf(base).Saved
}

// hears reports whether a view of an object gets changes of a field. It deliberately does not use package fields like the roles
// do. It states the meaning of the keywords a second time, so that an error there is found.
func hears(f *do.Field, v *repository.ObjectView) bool {
	plain := f.Keywords.Any(fields.Broadcast|fields.Party) && !f.Keywords.Has(fields.Watched)
	return v.Visible && f.Keywords.Has(fields.Broadcast) ||
		v.Owned && (plain || f.Keywords.Has(fields.OwnRecv)) ||
		v.AI && f.Keywords.Has(fields.AIRecv)
}

// text is a value for people.
func text(f *do.Field, v []byte) string {
	if v == nil {
		return "unset"
	}
	return f.Type.Text(v)
}

// valueOf is the value of a field in a map, nil if it has none.
func valueOf(m fields.Map, f *do.Field) []byte {
	if v, ok := m.Get(f.Number); ok {
		return v
	}
	return nil
}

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

// What follows checks the interests of AIs like those of clients: when one is complete, it shows everything that was there all the
// time (rules 107, 108).

// opening is an interest of an AI that is not complete yet.
type opening struct {
	h     *aicore.Watch
	since int64
}

// openInterests has the interests of an AI that are not complete yet.
type openInterests struct {
	a    *process
	list []opening
}

// add records an operation on an interest.
func (oi *openInterests) add(h *aicore.Watch) {
	oi.list = slices.DeleteFunc(oi.list, func(o opening) bool { return o.h == h })
	oi.list = append(oi.list, opening{h, oi.a.w.now})
}

// judge checks the interests that have become complete.
func (oi *openInterests) judge() {
	oi.list = slices.DeleteFunc(oi.list, func(o opening) bool {
		done, err := o.h.Done()
		if done && err == nil && !o.h.Closed() {
			oi.complete(o)
		}
		return done || o.h.Closed()
	})
}

// complete checks that an operation did not end too early. Nothing can be said if messages were late or if a State has died.
func (oi *openInterests) complete(x opening) {
	a, w := oi.a, oi.a.w
	if a.part.gone || a.part.late > x.since-arriving || max(a.lostAt, w.statesLost) > x.since-repaired {
		return
	}
	w.count.AIsOpened++
	parent, zones := x.h.Where()
	here := map[do.ID]bool{}
	for _, v := range a.ai.View() {
		here[v.ID] = v.Visible
	}
	for _, id := range slices.Concat(w.ids, w.posts) {
		if class := w.tool.wildClass[id]; class != "" && a.ai.Schema().Class(class) == nil {
			continue // its schema does not have the class yet
		}
		p, ok := w.watch.present[id]
		if ok && p.since < w.told.heardUpTo()+heard-arriving && w.told.died[parent] <= p.since && p.at.Parent == parent && slices.Contains(zones, p.at.Zone) && !here[id] {
			w.problem("%s is told that its interest below %s is open, and does not see %s", a.name, w.nameOf(parent), w.nameOf(id))
		}
	}
}
