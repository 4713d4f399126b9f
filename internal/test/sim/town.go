package sim

import (
	"context"
	cryptorand "crypto/rand"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/uberdog/auth/accounts"
	"github.com/otpd/otpd/wire"
)

// town is a world that checks liveness. Other worlds check that nothing wrong happens, which also holds if nothing happens at all.
type town struct {
	w         *world
	rough     bool // faults overlap, and the database fails at random. Pauses are only limited when that has ended
	policy    accounts.Sessions
	goroutine uint64
	met       TownCounters
	annex     annex              // nil: none
	observer  func(wire.Message) // of the annex; nil: none

	programs  [3]*program // two with the role, and the clerk
	started   int
	crashes   []int64 // when programs were killed or cut off
	residents []*resident
	closed    bool // nobody comes any more

	fault     string                                  // the last one
	over      int64                                   // when it ends
	gameEnded int64                                   // when a program of the game last ended or was cut off
	strained  int64                                   // until when the database is silent or slow
	silent    bool                                    // which of the two
	ambush    func(from *participant, m wire.Message) // sees what is sent, and causes the fault at a certain step

	shifts   []string               // the jobs that were added
	worked   map[string]bool        // those whose handler has succeeded
	orphaned map[tie]int64          // since when an object has had an owner that no agent has
	cleared  map[do.Channel]sending // the deletions at the end of a session
	given    map[do.Channel]sending // the last activation for a session
}

// annex is more of a game, which a test adds to a town together with its oracles.
type annex interface {
	register(r *do.Registry, g *program) error // g is nil for the clients' classes
	start(g *program)
	restore(ctx context.Context, g *program) error
	written(s *do.Schema) // after each piece of work that has changed rows
	judge()
}

// sending says who has sent a message, and when.
type sending struct {
	by *participant
	at int64
}

// TownCounters are the situations that towns have met.
type TownCounters struct {
	Faults, Logins, LoginsCut, JoinsCut, JobsAgain, Cellars, Claims, Adopted, MoversDied, Outages, SlowQueries int

	Rests int // of quiet clients
}

const (
	// longestPause is the promise: after one fault, every player plays on within this time.
	longestPause = 10 * second
	// undisturbed is the longest pause of a player whom the fault does not concern.
	undisturbed = 3 * second
	// leftOver is how long an object may have an owner whose session has ended.
	leftOver = 900 * ms
	// departure is how much longer it may if the game has ended: the next process may get the player's last requests.
	departure = 7 * second
	// linger is how long a session waits for its client.
	linger = 11 * second
)

// RunTown simulates a cluster with three agents, and a game with accounts, jobs and groups. Of opts it reads Tail and Only. The libraries
// use package context and crypto/rand, so the run has a clock of package synctest, and t must not be parallel.
func RunTown(t *testing.T, seed uint64, opts Options) (r Report, met TownCounters, err error) {
	return runTown(t, seed, opts, func(*town) annex { return nil })
}

func runTown(t *testing.T, seed uint64, opts Options, add func(*town) annex) (r Report, met TownCounters, err error) {
	defer seedCryptoRand(seed)()

	synctest.Test(t, func(*testing.T) {
		w := emptyWorld(seed, Options{Tail: opts.Tail, Only: opts.Only})
		if err = w.buildTown(seed, add); err != nil {
			return
		}
		w.town.play()
		w.town.judge()
		for _, g := range w.town.programs {
			if g != nil && !g.ended {
				g.end()
			}
		}
		for _, r := range w.town.residents {
			if r.client != nil {
				r.leave(false)
			}
		}
		r, err = w.report(seed)
		met = w.town.met
		met.MoversDied = w.count.MoversDied
		met.Rests = w.count.Rests
		for _, a := range w.everyAgent {
			met.Adopted += int(a.state.Stats().Adopted)
		}
	})
	return r, met, err
}

// seedCryptoRand makes crypto/rand deterministic until restore is called. Package testing/cryptotest does the same,
// but refuses to run in a program that is no test.
func seedCryptoRand(seed uint64) (restore func()) {
	var key [32]byte
	binary.LittleEndian.PutUint64(key[:], seed)

	system := cryptorand.Reader
	cryptorand.Reader = rand.NewChaCha8(key)
	return func() { cryptorand.Reader = system }
}

func (w *world) buildTown(seed uint64, add func(*town) annex) (err error) {
	t := &town{
		w: w, rough: seed%3 == 0, policy: accounts.KickOld, goroutine: loop.GoroutineID(),
		worked: map[string]bool{}, orphaned: map[tie]int64{}, cleared: map[do.Channel]sending{}, given: map[do.Channel]sending{},
	}
	if w.town = t; w.chance(25) {
		t.policy = accounts.RefuseNew
	}
	t.annex = add(t)
	if w.game, err = t.classes(nil); err != nil {
		return err
	}
	w.schema, w.trace.schema = w.game.Schema(), w.game.Schema()
	w.drawShards(seed, 1+w.rand.IntN(3))
	w.backend = &witness{Memory: database.NewMemory(), w: w}
	w.states, w.agents = make([]*shard, len(w.shards)), make([]*agent, 3)
	if err := w.servers.build(); err != nil {
		return err
	}
	for i := range t.programs {
		w.after(w.within(50*ms), func() { t.start(i) })
	}
	for i, name := range []string{"ann", "bob", "cleo", "dan", "eve", "finn"} {
		r := &resident{t: t, name: name, trades: i >= 2, ticket: i%2 == 0, stays: w.chance(50), played: w.now + second}
		r.idles = name == "bob" && seed%2 == 1 && t.annex == nil
		t.residents = append(t.residents, r)
		w.after(500*ms+w.within(500*ms), r.come)
	}
	w.every(25*ms, w.servers.tick)
	w.every(25*ms, t.tick)
	w.every(200*ms, t.watch)
	return nil
}

// setClock brings the clock of package time up to date, and lets the contexts end that are due.
func (t *town) setClock() {
	time.Sleep(time.Until(time.Unix(0, t.w.now)))
	synctest.Wait()
}

func (t *town) tick() {
	for _, g := range t.programs {
		if g != nil {
			g.round()
		}
	}
	for _, r := range t.residents {
		r.tick()
	}
}

// await runs the world until something is true. It is a problem if that takes longer than limit.
func (t *town) await(what string, limit int64, is func() bool) {
	for w, end := t.w, t.w.now+limit; len(w.problems) == 0 && !is(); t.pass(50 * ms) {
		if w.now > end {
			w.problem("after %q, it takes more than %d s until %s", t.fault, limit/second, what)
		}
	}
}

func (t *town) pass(d int64) {
	for w, end := t.w, t.w.now+d; w.now < end && len(w.problems) == 0; {
		w.step()
	}
}

// play causes some faults: each when the cluster has recovered from the last one, or many in a short time.
func (t *town) play() {
	t.fault = "the start"
	t.recover()
	if !t.rough {
		for range 8 {
			t.disturb()
			t.recover()
		}
		return
	}
	for range 12 {
		t.disturb()
		t.pass(t.w.within(2 * second))
	}
	t.pass(t.over - t.w.now)
	t.w.mild, t.w.opts.Calm, t.fault = true, true, "all faults"
	t.recover()
}

// recover waits until the fault is over, everybody has played since, and the cluster could take another one.
func (t *town) recover() {
	w := t.w
	t.await("the fault has come", 6*second, func() bool { return t.ambush == nil || w.now > t.over })
	t.ambush = nil
	t.pass(t.over - w.now)
	since := w.now
	t.await("all have played", 4*longestPause, func() bool {
		return !slices.ContainsFunc(t.residents, func(r *resident) bool { return r.played < since || r.played > w.now })
	})
	t.await("the cluster is whole", longestPause, func() bool {
		return t.active() != nil && len(w.net.orphans) == 0 &&
			!slices.ContainsFunc(t.programs[:], func(g *program) bool { return g == nil || g.ended || g.part.gone }) &&
			!slices.ContainsFunc(w.agents, func(a *agent) bool { return a.gone || a.ends || a.moves || w.now-a.born < second }) &&
			!slices.ContainsFunc(w.states, func(s *shard) bool { return !s.protected() || s.moves })
	})
}

// active returns the program that has the role, or nil.
func (t *town) active() *program {
	for _, g := range t.programs[:2] {
		if g != nil && g.repo != nil && !g.ended && !g.part.gone {
			return g
		}
	}
	return nil
}

// watch checks what holds all the time.
func (t *town) watch() {
	w := t.w
	for _, r := range t.residents {
		limit, since := longestPause, r.played
		switch {
		case t.closed || t.rough && !w.mild:
			r.played = max(r.played, min(w.now, t.over))
			continue
		case w.now < t.strained && t.silent && (r.trades || r.session.IsZero()):
			continue
		case w.now < t.strained && !r.session.IsZero():
			limit = undisturbed
		case t.rough:
			since = max(since, t.over)
		case t.silent:
			since = max(since, t.strained)
		}
		if w.now-since > limit {
			w.problem("after %q, %s has not played for %d s", t.fault, r.name, limit/second)
		}
	}
	for _, g := range t.programs {
		if g != nil && g.repo != nil && !g.ended && !g.wasCut && w.deaths() == 0 {
			all := g.repo.Metrics()
			if n := all[slices.IndexFunc(all, func(m ai.Metric) bool { return m.Name == "otpd_ai_objects_lost_total" })].Value; n > 0 {
				w.problem("%s counts %v lost objects, although none was lost", g.name, n)
			}
		}
	}
	t.watchOwners()
}

// watchOwners looks for objects whose owner's session has ended.
func (t *town) watchOwners() {
	w := t.w
	if w.lacksState() || t.rough && !w.mild {
		return
	}
	all, before := w.scan(), t.orphaned
	t.orphaned = map[tie]int64{}
	for _, id := range all.ids {
		owner := all.objects[id].Owner
		if owner.Kind != do.KindSession || len(w.net.table.Lookup([]do.Channel{owner}, nil)) > 0 || t.leftToNextLogin(owner) {
			continue
		}
		since, was := before[tie{owner, id}]
		if !was || w.now < t.strained {
			since = w.now
		}
		if t.cleared[owner].by != nil && t.gameEnded > 0 && since < t.gameEnded+departure {
			since = t.gameEnded + departure
		}
		if t.orphaned[tie{owner, id}] = since; w.now-since > leftOver {
			w.problem("after %q, %s is left of the session %s, which has ended", t.fault, w.nameOf(id), w.nameOf(owner.ID))
		}
	}
}

// leftToNextLogin reports whether a session's objects may stay until the next login removes them: its agent has died before the deletions
// arrived, or these have overtaken the activation, and the game has died before it noticed that.
func (t *town) leftToNextLogin(session do.Channel) bool {
	cleared, given := t.cleared[session], t.given[session]
	return cleared.by != nil && (cleared.by.gone || given.by != nil && given.by.gone && cleared.at < given.at+100*ms)
}

// observe sees each message that is sent.
func (t *town) observe(from *participant, m wire.Message) {
	if _, ok := m.Body.(*wire.DeleteRAM); ok && m.From.Kind == do.KindSession {
		t.cleared[m.From] = sending{from, t.w.now}
	}
	if b, ok := m.Body.(*wire.Activate); ok {
		t.given[b.Owner] = sending{from, t.w.now}
	}
	if t.observer != nil {
		t.observer(m)
	}
	if t.ambush != nil {
		t.ambush(from, m)
	}
}

// judge lets everybody log in once more and leave. Then nothing may be left.
func (t *town) judge() {
	w := t.w
	w.playing, w.mild, t.fault = false, true, "the end"
	if t.annex != nil {
		t.annex.judge()
		return
	}
	t.await("all play", longestPause, func() bool {
		return !slices.ContainsFunc(t.residents, func(r *resident) bool { return r.session.IsZero() })
	})
	t.await("all calls are answered", longestPause, func() bool {
		return !slices.ContainsFunc(t.residents, func(r *resident) bool { return r.calls > 1 || r.calls == 1 && !r.errand })
	})
	if len(w.problems) > 0 {
		return
	}
	for _, r := range t.residents {
		if r.client != nil {
			r.leave(true)
		}
	}
	t.await("all have logged in again", 2*longestPause, func() bool {
		return !slices.ContainsFunc(t.residents, func(r *resident) bool { return r.session.IsZero() })
	})
	t.closed = true
	for _, r := range t.residents {
		if r.client != nil {
			r.leave(true)
		}
	}
	t.await("no session and no object is left", idleTime+linger+second, func() bool {
		return len(w.scan().ids) == 1 && !slices.ContainsFunc(w.agents, func(a *agent) bool { return a.state.Stats().Sessions > 0 })
	})
	t.await("all jobs have run", longestPause, func() bool {
		return !slices.ContainsFunc(t.shifts, func(key string) bool { return !t.worked[key] })
	})
	t.pass(4 * second) // for a job that runs again
	if len(w.problems) > 0 {
		return
	}
	clerk, audited := t.programs[2], false
	_ = clerk.repo.DoThen(context.Background(), clerk.audit, func(err error) {
		if audited = true; err != nil {
			w.problem("%v", err)
		}
	})
	t.await(fmt.Sprint(clerk.name, " has read the rows"), longestPause, func() bool { return audited })
}
