package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/internal/rig/linktest"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
)

var (
	ledgerKills = flag.Int("ledger.kills", 3, "how many daemons TestLedger kills")
	ledgerBots  = flag.Int("ledger.bots", 20, "how many players it has")
	ledgerCrowd = flag.Int("ledger.crowd", 0, "how many other objects")
)

// turnEvery is the pace of the players, and so the least pause that they measure.
const turnEvery = 100 * time.Millisecond

// TestLedger kills one of three daemons after the other while players trade, fight, and drop and take loot. The ledger knows nothing but the
// answers that they got. At the end each player's view, and the rows, must be what these add up to. No session may end, no event be heard
// twice, and only a player whose own daemon is killed may miss an answer or an event.
//
// The tests of this file run alone. Their players and their game share this process, which needs a whole processor with the race detector. If
// it gets much less, the game loses its lease, and all sessions end.
func TestLedger(t *testing.T) {
	tier.Long(t)
	db := testpg.URL(t)
	var all []*server
	for range 3 {
		all = append(all, serve(t, t.TempDir(), inChaos(db, "--listen="+linktest.FreeAddr(t))...))
	}
	began := time.Now()
	l := newLedger(t, newPit(t, ai.Config{URL: all[0].join, Name: "pit"}, *ledgerCrowd), func() time.Duration { return time.Since(began) })
	for i := range *ledgerBots {
		l.enter(all[i%len(all)], all[i%len(all)].addr)
	}
	rows, err := pgxpool.New(t.Context(), db)
	require.NoError(t, err)
	t.Cleanup(rows.Close)
	l.rows = rows
	l.play()

	dice := rand.New(rand.NewPCG(*chaosSeed, 2))
	var pauses, commits []time.Duration
	for kill := 1; kill <= *ledgerKills; kill++ {
		owner, standby := protected(all...)
		i := slices.Index(all, []*server{owner, standby, owner, all[dice.IntN(len(all))]}[kill%4])
		victim := all[i]
		exposed := l.expose(victim)
		time.Sleep(time.Duration(dice.Int64N(int64(turnEvery)))) // kill at a random moment
		l.goesOn()
		victim.kill()
		pause, commit := l.goesOn()
		pauses, commits = append(pauses, pause), append(commits, commit)
		t.Logf("kill %d: daemon %d (owner: %t, standby: %t) with %d players; longest pause %v, of a payment %v",
			kill, i+1, victim == owner, victim == standby, exposed, pause.Round(time.Millisecond), commit.Round(time.Millisecond))
		all[i] = serve(t, victim.data, inChaos(db, "--listen="+victim.addr)...)
	}
	l.goesOn()
	l.stop()
	l.audit(db)
	t.Logf("%d kills, %d players, %d turns: nothing lost; %d unknown outcomes, all at a killed agent", len(pauses), len(l.bots), l.turns, l.unknown)
	t.Logf("the longest pause of any player: %s; of a payment: %s", spreadOf(pauses), spreadOf(commits))
}

// spreadOf describes some durations.
func spreadOf(all []time.Duration) string {
	if len(all) == 0 {
		return "none"
	}
	slices.Sort(all)
	return fmt.Sprintf("median %v, p99 %v", all[len(all)/2].Round(time.Millisecond), all[len(all)*99/100].Round(time.Millisecond))
}

// ledger adds up the answers that players got.
type ledger struct {
	t        *testing.T
	pit      *pit
	bots     []*bot
	visitors []*visitor
	now      func() time.Duration // by which pauses are measured
	pace     time.Duration        // between two turns of a player, on average
	dialer   *client.Dialer       // of all players; nil: each has a socket
	rows     *pgxpool.Pool        // in which each answered payment must be at once; nil: the database may be away
	playing  sync.WaitGroup
	stopped  atomic.Bool

	mu sync.Mutex
	// Guarded by mu, as are the accounts of the bots.
	round          int // of kills
	turns, unknown int
	blows          map[Blow]blow
	loot           map[Blow]bool
	faults         []string
}

func newLedger(t *testing.T, p *pit, now func() time.Duration) *ledger {
	return &ledger{t: t, pit: p, now: now, pace: turnEvery, blows: map[Blow]blow{}, loot: map[Blow]bool{}}
}

// play has all players play until stop.
func (l *ledger) play() {
	l.t.Cleanup(l.stop)
	for _, b := range l.bots {
		b.last = l.now()
		l.playing.Go(b.play)
	}
	for _, v := range l.visitors {
		v.last = l.now()
		l.playing.Go(v.play)
	}
}

func (l *ledger) stop() {
	l.stopped.Store(true)
	l.playing.Wait()
}

// blow is what the ledger knows of one.
type blow struct {
	victim *bot // nil: no answer has named it yet
	round  int  // in which it was answered
	heard  int
}

// bot is a player without a Login: if its session ends, so does the game.
type bot struct {
	l      *ledger
	number int64
	r      *client.Repository
	me     *GladiatorCL

	// Guarded by the ledger's mu.
	gold, wounds  int64
	answers       int
	last          time.Duration // when the last answer came
	pause, commit time.Duration // since the last look: the longest time without an answer, and the same of turns that wait for the database
	exposed       map[int]bool  // rounds in which it may miss an answer or an event
}

// GladiatorCL tells the ledger what its player hears.
type GladiatorCL struct {
	Gladiator
	l *ledger
}

// OnStruck counts the event.
func (g *GladiatorCL) OnStruck(b Blow) {
	g.l.locked(func() {
		x := g.l.blows[b]
		x.heard++
		g.l.blows[b] = x
	})
}

func (l *ledger) locked(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f()
}

// enter adds a player who knows only one daemon, at addr. Every other one comes by WebSocket.
func (l *ledger) enter(at *server, addr string) {
	b := &bot{l: l, number: int64(len(l.bots)), exposed: map[int]bool{}}
	registry := pitClasses(l.t)
	require.NoError(l.t, registry.Behave(func() *GladiatorCL { return &GladiatorCL{l: l} }))
	var err error
	b.r, err = client.Dial(l.t.Context(), addr, client.Config{
		Registry: registry, TLS: at.tls().TLS, Log: slog.New(slog.DiscardHandler), Timeout: patience, Dialer: l.dialer,
		Carrier: []client.Carrier{client.QUIC, client.WebSocket}[b.number%2],
	})
	require.NoError(l.t, err)
	drive(l.t, b.r.Run)
	require.NoError(l.t, b.r.DoWait(l.t.Context(), func(ctx context.Context) error {
		err := login(ctx, b.r, fmt.Sprint("player-", b.number))
		if err == nil {
			b.me, err = client.AwaitOwn[GladiatorCL](ctx, b.r)
		}
		if err != nil {
			return err
		}
		in, err := b.r.Follow(&b.me.Object, 0)
		if err != nil {
			return err
		}
		return in.Wait(ctx)
	}))
	l.bots = append(l.bots, b)
}

// play plays until the ledger stops, and then until it knows the outcome of each turn.
func (b *bot) play() {
	l := b.l
	dice := rand.New(rand.NewPCG(*chaosSeed, uint64(b.number)+3))
	var open []Turn // without an answer
	var dropped []int64
	for number := int64(1); !l.stopped.Load() || len(open) > 0; number++ {
		time.Sleep(l.pace/2 + time.Duration(dice.Int64N(int64(l.pace)))) // the pace of a player
		turn := Turn{Number: number, Deed: uint8(1 + dice.IntN(int(deedDrop))), Other: (b.number + 1 + dice.Int64N(int64(len(l.bots)-1))) % int64(len(l.bots))}
		if deed(turn.Deed) == deedDrop && len(dropped) > 2 && len(open) == 0 {
			turn.Deed, turn.Other = uint8(deedTake), dropped[0]
		}
		var played uint64
		err := b.r.DoWait(l.t.Context(), func(ctx context.Context) (err error) {
			played, err = b.me.Play.Call(ctx, turn)
			return err
		})
		if err == nil {
			b.checkStored(turn)
		}

		l.mu.Lock()
		switch unknown := errors.Is(err, client.CodeUnknown); {
		case err == nil:
			for _, t := range append(open, turn) {
				if played>>(number-t.Number)&1 == 1 {
					dropped = b.book(t, dropped)
				}
			}
			longest := &b.pause
			if turn.pays() {
				longest = &b.commit
			}
			b.answers, *longest, b.last, open = b.answers+1, max(*longest, l.now()-b.last), l.now(), nil
		case !b.exposed[l.round] || !unknown && !errors.Is(err, client.CodeLinkLost) || len(open) > 8:
			l.faults = append(l.faults, fmt.Sprintf("round %d: player %d (exposed: %t), turn %+v: %v", l.round, b.number, b.exposed[l.round], turn, err))
			l.mu.Unlock()
			return
		case unknown:
			open = append(open, turn)
			l.unknown++
		}
		l.mu.Unlock()
	}
}

func (t Turn) pays() bool { return deed(t.Deed) == deedPay || deed(t.Deed) == deedCommit }

// checkStored looks for an answered payment in the rows, which are all that the death of every daemon would leave.
func (b *bot) checkStored(turn Turn) {
	l := b.l
	if l.rows == nil || !turn.pays() {
		return
	}

	var paid int64
	err := l.rows.QueryRow(l.t.Context(), `SELECT "Paid" FROM "Gladiator" WHERE "Player" = $1`, b.number).Scan(&paid)
	if err != nil || paid < turn.Number {
		fault := fmt.Sprintf("turn %d of player %d is answered, and its row has turn %d: %v",
			turn.Number, b.number, paid, err)
		l.locked(func() { l.faults = append(l.faults, fault) })
	}
}

// book enters a turn that was played. It returns the turns of the player's loot.
func (b *bot) book(turn Turn, dropped []int64) []int64 {
	l := b.l
	l.turns++
	switch deed(turn.Deed) {
	case deedPay, deedCommit:
		b.gold--
		l.bots[turn.Other].gold++
	case deedStrike:
		x := l.blows[Blow{b.number, turn.Number}]
		x.victim, x.round = l.bots[turn.Other], l.round
		x.victim.wounds++
		l.blows[Blow{b.number, turn.Number}] = x
	case deedDrop:
		l.loot[Blow{b.number, turn.Number}] = true
		return append(dropped, turn.Number)
	case deedTake:
		delete(l.loot, Blow{b.number, turn.Other})
		return dropped[1:]
	}
	return dropped
}

// expose begins a round, and notes the players of the daemons that are to fail. It returns their number.
func (l *ledger) expose(victims ...*server) (count int) {
	l.goesOn()
	l.locked(func() { l.round++ })
	require.NoError(l.t, l.pit.r.DoWait(l.t.Context(), func(ctx context.Context) error {
		for _, b := range l.bots {
			_, local, err := l.pit.r.Session(ai.Find[GladiatorAI](l.pit.r, l.pit.gladiators[b.number]).Owner()).Address(ctx)
			if err != nil {
				return fmt.Errorf("the session of player %d: %w", b.number, err)
			}
			if slices.ContainsFunc(victims, func(s *server) bool { return s.addr == local }) {
				l.locked(func() { b.exposed[l.round] = true })
				count++
			}
		}
		return nil
	}))
	return count
}

// goesOn waits until each player has had two more answers, and returns the longest pauses of any since the last call.
func (l *ledger) goesOn() (pause, commit time.Duration) {
	l.t.Helper()
	want := map[*bot]int{}
	l.locked(func() {
		for _, b := range l.bots {
			want[b] = b.answers + 2
		}
	})
	require.Eventually(l.t, func() (all bool) {
		l.locked(func() {
			all = len(l.faults) > 0 || !slices.ContainsFunc(l.bots, func(b *bot) bool { return b.answers < want[b] })
		})
		return all
	}, patience, 10*time.Millisecond, "the players do not go on")
	l.mu.Lock()
	defer l.mu.Unlock()
	require.Empty(l.t, l.faults)
	for _, b := range l.bots {
		pause, commit, b.pause, b.commit = max(pause, b.pause), max(commit, b.commit), 0, 0
	}
	return pause, commit
}

// audit compares the ledger with what the players see and have heard, and with the rows. They all have stopped.
func (l *ledger) audit(db string) {
	require.Empty(l.t, l.faults)
	conn, err := pgx.Connect(l.t.Context(), db)
	require.NoError(l.t, err)
	defer conn.Close(l.t.Context())
	require.EventuallyWithT(l.t, func(t *assert.CollectT) { // the last changes are on their way
		for _, b := range l.bots {
			require.Equal(t, l.zone(b), b.view(t), "what player %d sees", b.number)
			var gold int64
			require.NoError(t, conn.QueryRow(l.t.Context(), `SELECT "Gold" FROM "Gladiator" WHERE "Player" = $1`, b.number).Scan(&gold))
			require.Equal(t, b.gold, gold, "the row of player %d", b.number)
		}
		for _, v := range l.visitors {
			v.audit(t, conn)
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		for name, x := range l.blows {
			require.NotNil(t, x.victim, "%+v was heard, and no answer has named it", name)
			mayMiss := x.victim.exposed[x.round] || x.victim.exposed[x.round+1]
			require.True(t, x.heard == 1 || x.heard == 0 && mayMiss, "%+v was heard %d times by player %d, in round %d", name, x.heard, x.victim.number, x.round)
		}
	}, patience/4, 200*time.Millisecond)
}

// zone returns what a player must see.
func (l *ledger) zone(of *bot) (all []string) {
	for _, b := range l.bots {
		if zoneOf(b.number) == zoneOf(of.number) {
			all = append(all, fmt.Sprintf("player %d: %d gold, %d wounds", b.number, b.gold, b.wounds))
		}
	}
	for loot := range l.loot {
		if zoneOf(loot.By) == zoneOf(of.number) {
			all = append(all, fmt.Sprintf("loot %+v", loot))
		}
	}
	slices.Sort(all)
	return all
}

// view returns what the player sees.
func (b *bot) view(t require.TestingT) (all []string) {
	require.NoError(t, b.r.DoWait(b.l.t.Context(), func(context.Context) error {
		for _, g := range client.FindAll[GladiatorCL](b.r) {
			all = append(all, fmt.Sprintf("player %d: %d gold, %d wounds", g.Player, g.Gold, g.Wounds))
		}
		for _, loot := range client.FindAll[Loot](b.r) {
			all = append(all, fmt.Sprintf("loot %+v", Blow{loot.By, loot.Turn}))
		}
		return nil
	}))
	slices.Sort(all)
	return all
}

// The heir of some sessions is a daemon that their players cannot reach: they need WebSocket, and its TCP port is taken.
func TestSessionsLeaveAnHeirThatPlayersCannotReach(t *testing.T) {
	tier.Long(t)
	taken, err := net.Listen("tcp", linktest.FreeAddr(t))
	require.NoError(t, err)
	defer taken.Close()
	go func() {
		for c, err := taken.Accept(); err == nil; c, err = taken.Accept() {
			_ = c.Close()
		}
	}()
	db := testpg.URL(t)
	victim, reachable := serve(t, t.TempDir(), inChaos(db)...), serve(t, t.TempDir(), inChaos(db)...)
	hidden := serve(t, t.TempDir(), inChaos(db, "--listen="+taken.Addr().String())...)
	began := time.Now()
	l := newLedger(t, newPit(t, ai.Config{URL: reachable.join, Name: "pit"}, 0), func() time.Duration { return time.Since(began) })
	for range 40 {
		l.enter(victim, victim.addr)
	}
	l.play()
	protected(victim, reachable, hidden)
	require.Equal(t, len(l.bots), l.expose(victim))
	victim.kill()
	l.goesOn()
	l.stop()
	l.audit(db)
	hidden.says("players cannot reach this daemon, so their sessions go to one that they reach")
}
