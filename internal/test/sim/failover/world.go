package failover

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/stateserver"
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
