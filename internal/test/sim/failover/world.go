package failover

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

// Counters say what runs have met.
type Counters struct {
	Failovers int // from a dead owner
	Claims    int // from one that was alive
	Swaps     int
	Holes     int // standbys that noticed a missing record
	Records   int // after which a standby was compared with its owner
	Again     int // outputs that a promoted standby sent again
	Kept      int // inputs that it had kept
	Ahead     int // outputs that needed no record
	Wills     int // of clients, that were judged
}

// world is one run.
type world struct {
	rand     *rand.Rand
	now      int64
	steps    int
	calm     bool // nothing fails any more
	problems []error
	count    *Counters

	nodes   []*node
	busy    []*link
	row     row
	daemons []*daemon
	clients []*client
	db      *database
	oracle
}

const (
	steps   = 1200
	forever = time.Hour // no request times out
)

var thing = sync.OnceValue(func() *do.Schema {
	schema, err := do.ParseSchema([]byte(`
dclass Thing {
  int32 N = 0 required broadcast;
  int32 Gold = 0 required db broadcast;
  int32 Pos ram broadcast; //! latest
  Say(int32) broadcast;
};`))
	if err != nil {
		panic(err)
	}
	return schema
})

// Run simulates one seed, and adds what it has met to count. The error says what did not hold.
func Run(seed uint64, count *Counters) error {
	w := &world{rand: rand.New(rand.NewPCG(seed, 0x6c6f67)), now: int64(time.Hour), count: count, calm: true}
	w.versions = map[do.ID]do.Version{}
	cfg := config(1)
	cfg.Schema = thing()
	state, err := stateserver.New(cfg)
	if err != nil {
		return err
	}
	first := w.newDaemon()
	first.log, w.row = stateserver.NewLog(state), row{epoch: 1, owner: first}
	first.log.Start()
	w.db = newDatabase(w)
	w.rest()
	for i := range 3 {
		w.clients = append(w.clients, newClient(w, i))
		w.rest()
	}
	for w.calm = false; w.steps < steps && len(w.problems) == 0; w.steps++ {
		switch n := w.rand.IntN(100); {
		case n < 7:
			w.clients[w.rand.IntN(len(w.clients))].act()
		case n < 11:
			w.tick()
		case n < 13:
			w.disturb()
		default:
			w.carry()
			w.carry()
		}
	}
	w.calm = true
	for range 4 {
		w.rest()
	}
	if len(w.problems) == 0 {
		w.judge()
	}
	if len(w.problems) > 0 {
		return fmt.Errorf("seed %d: %w", seed, errors.Join(w.problems...))
	}
	return nil
}

func (w *world) problem(format string, args ...any) {
	w.problems = append(w.problems, fmt.Errorf("step %d: %s", w.steps, fmt.Sprintf(format, args...)))
}

// copies returns how often a record or an acknowledgement is sent.
func (w *world) copies() int { return 1 + w.rand.IntN(12)/11 }

// rest lets time pass, and everything arrive.
func (w *world) rest() {
	for range 2 {
		w.tick()
		for w.carry() {
		}
	}
}

func (w *world) tick() {
	w.now += w.rand.Int64N(int64(60 * time.Millisecond))
	if w.calm {
		w.now += int64(time.Second)
	}
	for _, d := range w.daemons {
		switch {
		case d.dead:
		case d.log != nil && d != w.row.owner && (w.calm || w.rand.IntN(10) == 0): // it has noticed
			d.kill()
		case d.log != nil:
			d.tick()
		case d == w.row.standby && d.of.dead && (w.calm || w.rand.IntN(3) == 0):
			w.count.Failovers++
			w.claim()
		case d.of != w.row.owner:
			d.kill()
		}
	}
	if owner := w.row.owner; !w.calm && !owner.dead && w.standbysOf(owner) == 0 {
		owner.attach()
	}
	for _, c := range w.clients {
		c.runWill()
	}
}

func (w *world) standbysOf(owner *daemon) (n int) {
	for _, d := range w.daemons {
		if !d.dead && d.of == owner {
			n++
		}
	}
	return n
}

func (w *world) claim() {
	w.row.epoch++
	w.row.standby.promote()
}

// disturb causes one failure, but never the loss of both daemons of the row.
func (w *world) disturb() {
	owner, standby := w.row.owner, w.row.standby
	protected := standby != nil && !standby.dead && !owner.dead
	switch n := w.rand.IntN(30); {
	case n < 1:
		w.clients[len(w.clients)-1].kill()
	case !protected:
	case n < 9:
		if owner.kill(); n < 4 {
			w.db.restart()
		}
	case n < 14:
		w.count.Claims++
		w.claim()
	case owner.swap != nil:
	case n < 19:
		owner.beginSwap()
	case n < 20:
		standby.kill()
	case n < 21:
		owner.detach(standby)
	case n < 24 && w.standbysOf(owner) < 2:
		owner.attach()
	}
}

// oracle has what owners have released. Clients check themselves that they hear each event once, each answer once, and versions in order.
type oracle struct {
	versions map[do.ID]do.Version
	buf      []byte
}

func text(v int64) string { return strconv.FormatInt(v, 10) }

// images returns all that a State knows.
func (w *world) images(s *stateserver.State) string {
	all := s.Images().All()
	w.buf = wire.AppendMessage(w.buf[:0], &wire.Message{To: []do.Channel{director}, Body: all})
	return string(w.buf)
}

// tookRecord checks that a standby has no hole, and has what its owner had at the record.
func (w *world) tookRecord(s *daemon, b *wire.LogRecord, want string) {
	if s.record == nil && !b.First || s.record != nil && b.Number != s.record.Number+1 {
		w.problem("record %d is acknowledged over a hole", b.Number)
	}
	if s.record != nil && b.Settled > s.record.Settled {
		s.settles = append(s.settles, w.steps)
	}
	s.record = b
	if w.count.Records++; w.images(s.reader.State()) != want { // one record has all objects of so small a world
		w.problem("after record %d the standby has %v", b.Number, s.reader.State().Images().All())
	}
}

// released checks that an owner with a successor releases only what that one has, or what may be lost.
func (w *world) released(d *daemon, m *wire.Message) {
	lone := false
	switch b := m.Body.(type) {
	case *wire.Update:
		if lone = b.Latest; b.Version.Compare(w.versions[b.DO]) > 0 {
			w.versions[b.DO] = b.Version
		}
	case *wire.Done:
		lone = b.Latest
	}
	if s := w.row.standby; s != nil && s.of == d && m.Stamp.Number > s.record.Sent {
		if w.count.Ahead++; !lone {
			w.problem("%v is released before the standby has it", m)
		}
	}
	if d.heir != nil && m.Stamp.Number > d.heir.Sent && !lone {
		w.problem("two owners release: the old one %v", m)
	}
}

// promoted checks that nobody has heard what the new owner does not have.
func (w *world) promoted(d *daemon, p *stateserver.Promotion) {
	w.count.Again, w.count.Kept = w.count.Again+len(p.Again), w.count.Kept+len(p.Inputs)
	d.log.State().Scan(func(o stateserver.Scanned) {
		if o.Version.Compare(w.versions[o.ID]) < 0 {
			w.problem("%v has version %v, and %v was released", o.ID, o.Version, w.versions[o.ID])
		}
	})
	for _, c := range w.clients {
		if i, _ := slices.BinarySearch(d.settles, c.willAt+1); c.dead && (c.willAt == 0 || len(d.settles)-i < 3) {
			c.excused = true
		}
	}
}

// judge checks the world when it has come to rest.
func (w *world) judge() {
	objects := map[do.ID]stateserver.Scanned{}
	w.row.owner.log.State().Scan(func(o stateserver.Scanned) { objects[o.ID] = o })
	is := func(values fields.Map, n fields.Number, want int64) bool {
		v, _ := values.Get(n)
		return bytes.Equal(v, fields.AppendInt(nil, want))
	}
	for _, c := range w.clients {
		if c.dead {
			w.judgeWill(c, objects)
			continue
		}
		if len(c.open) > 0 {
			w.problem("%v has no answer to %v", c.self, c.open)
		}
		if !is(objects[c.active].Fields, fieldGold, c.gold) || !is(w.db.row(c.active).values, fieldGold, c.gold) || !is(w.db.row(c.dormant).values, fieldGold, c.stored) {
			w.problem("the gold of %v is not %d and %d", c.self, c.gold, c.stored)
		}
		if slices.ContainsFunc(c.made, func(id do.ID) bool { return objects[id].AI != c.self }) {
			w.problem("an object of %v is missing", c.self)
		}
		for _, of := range w.clients {
			if pos, _ := objects[of.active].Fields.Get(fieldPos); !bytes.Equal(pos, c.pos[of.active]) {
				w.problem("%v sees %v at %v instead of %v", c.self, of.active, c.pos[of.active], pos)
			}
			if !of.dead && c.heard[of.active] != of.said {
				w.problem("%v has heard %d of %d events", c.self, c.heard[of.active], of.said)
			}
		}
	}
}

func (w *world) judgeWill(c *client, objects map[do.ID]stateserver.Scanned) {
	if c.excused {
		return
	}
	w.count.Wills++
	for _, o := range objects {
		if o.AI == c.self {
			w.problem("%v has outlived its AI", o.ID)
		}
	}
}
