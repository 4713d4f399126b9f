package chaos

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/otpdtest/internal/control"
)

// patience is how long a healthy world may take for anything. It exceeds each timeout and pause of otpd that a fault
// can start.
const patience = 2 * time.Minute

// world plays one plan. The goroutines of an otpdtest.World take turns, so it needs no lock.
type world struct {
	*otpdtest.World
	control control.World
	t       *trial
	cfg     *config
	judge   *judge
	data    *store
	began   time.Time

	roles   []*role
	users   []*user
	repairs []repair // by time
	journal []*entry
	acting  map[loop.Handler]*entry // the steps of the actions that run

	deletion       *deletion // nil until it begins
	knowsDeletions bool      // the test is not older than deletionsSince

	databaseSlow, databaseStalled bool
}

// repair ends a fault.
type repair struct {
	at time.Time
	do func()
}

// result is what became of a plan.
type result struct {
	steps   []step // that were begun
	began   time.Time
	journal []*entry
	failure *failure // nil if the world has passed
	log     []string // advice, and after a failure what everybody has received

	knowsDeletions bool
}

func newWorld(t testing.TB, cfg *config) *world {
	return &world{t: &trial{TB: t}, cfg: cfg, data: newStore(cfg.schema), acting: map[loop.Handler]*entry{}}
}

// play runs some steps in a new world, lets that settle, and checks it. It does not fail t.
func play(t testing.TB, cfg *config, seed uint64, steps []step) result {
	w := newWorld(t, cfg)
	begun := 0

	w.t.run(func() {
		w.open(seed)
		for _, s := range steps {
			begun++
			w.take(s)
		}
		w.finish()
	})
	return result{
		steps: steps[:begun], began: w.began, journal: w.journal, failure: w.t.failure, log: w.t.log,
		knowsDeletions: w.knowsDeletions,
	}
}

// open starts the daemon and the game, and logs the players in.
func (w *world) open(seed uint64) {
	w.World = otpdtest.New(w.t, nil, w.options(seed)...)
	w.began = startOf(seed, w.Now())
	w.Skip(w.began.Sub(w.Now()))
	w.SetDatabaseLink(healthyLink)

	w.judge = &judge{t: w.t, cfg: w.cfg, killed: map[string]bool{}}
	w.control = repository.HostOf(w.Context("chaos")).(control.World)
	w.control.JudgeLog(w.judge.read)
	w.control.WatchClients(w.noteRequest)
	w.knowsDeletions = w.control.FailsOnAdviceOf(deletionsSince)
	w.t.Cleanup(func() { w.judge.expectFaults(true) }) // the end of the world interrupts handlers, too

	for i, name := range w.cfg.roleNames {
		w.roles = append(w.roles, &role{w: w, index: i, name: name})
	}
	w.startRoles()

	for i := range w.cfg.Players {
		registry, err := w.cfg.clientRegistry()
		if err != nil {
			w.t.Fatal(err)
		}

		u := &user{w: w, name: fmt.Sprint("player", i+1), registry: registry, session: &session{}}
		u.rand = rand.New(rand.NewPCG(seed, uint64(i)))
		w.SetLink(u.name, healthyLink)
		w.users = append(w.users, u)
	}
	w.logInAll()
}

// options lets the seeds differ in their dates, in how messages are delivered, and in the number of shards.
func (w *world) options(seed uint64) (options []otpdtest.Option) {
	options = append(options, otpdtest.StartAt(defaultDate(seed)))
	if seed%2 == 1 {
		options = append(options, otpdtest.DeliverInMemory())
	}
	if seed%3 == 0 {
		options = append(options, otpdtest.Shards(3))
	}

	options = append(options, w.cfg.Options...)
	return append(options, otpdtest.Seed(seed), otpdtest.Database(w.data))
}

func (w *world) take(s step) {
	switch e := s.Event; {
	case e == nil:
	case e.action != "":
		w.users[e.player].act(e, s.Twice)
	default:
		w.inject(e)
	}
	w.pass(s.Pause)
}

// note adds an entry to the journal.
func (w *world) note(format string, args ...any) *entry {
	e := &entry{at: w.Now(), text: fmt.Sprintf(format, args...)}
	w.journal = append(w.journal, e)
	return e
}

// after schedules a repair.
func (w *world) after(d time.Duration, do func()) {
	w.repairs = append(w.repairs, repair{w.Now().Add(d), do})
	slices.SortStableFunc(w.repairs, func(a, b repair) int { return a.at.Compare(b.at) })
}

// pass advances the clock, with the repairs that fall due. It ends the trial if that has failed.
func (w *world) pass(d time.Duration) {
	end := w.Now().Add(d)
	for len(w.repairs) > 0 && !w.repairs[0].at.After(end) {
		next := w.repairs[0]
		w.repairs = w.repairs[1:]
		w.advanceTo(next.at)
		next.do()
	}
	w.advanceTo(end)

	if w.t.Failed() {
		w.t.FailNow()
	}
}

// advanceTo advances the clock, in small steps while an operator waits for answers.
func (w *world) advanceTo(end time.Time) {
	for w.continueDeletion() && end.Sub(w.Now()) > operatorPause {
		w.Advance(operatorPause)
	}
	w.Advance(end.Sub(w.Now()))
}

// await lets time pass until done returns true, and reports whether that has happened within a limit.
func (w *world) await(limit time.Duration, done func() bool) bool {
	for began := w.Now(); !done(); {
		waited := w.Now().Sub(began)
		if waited >= limit {
			return false
		}
		w.pass((10*time.Millisecond + waited/8).Truncate(time.Millisecond))
	}
	return true
}
