package compat

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/compat/quarry/rules"
	"github.com/otpd/otpd/uberdog/auth"
)

// miners are the players of quarry. They know nothing but the answers that they get, and never log in again.
type miners struct {
	t       *testing.T
	all     []*miner
	playing sync.WaitGroup

	mu sync.Mutex
	// Guarded by mu, as are the counts of each miner.
	excused, stopped bool
	travels, unknown int
	faults           []string
}

type miner struct {
	repo          *client.Repository
	avatar        *rules.Miner
	answers, gold int
}

// newMiners logs four players in at each daemon, two by QUIC and two by WebSocket.
func newMiners(t *testing.T, daemons []*member) *miners {
	ms := &miners{t: t}
	for i := range 4 * len(daemons) {
		ms.all = append(ms.all, ms.enter(daemons[i/4], i))
	}
	return ms
}

func (ms *miners) enter(at *member, number int) *miner {
	t, registry, m := ms.t, do.NewRegistry(), &miner{}
	require.NoError(t, rules.Register(registry))
	pin, err := hex.DecodeString(at.pin)
	require.NoError(t, err)

	m.repo, err = client.Dial(t.Context(), at.addr, client.Config{
		Registry: registry, TLS: client.Pinned([32]byte(pin)), Log: slog.New(slog.DiscardHandler), Timeout: time.Minute,
		Carrier: []client.Carrier{client.QUIC, client.WebSocket}[number%2],
	})
	require.NoError(t, err)
	var running sync.WaitGroup
	running.Go(func() { _ = m.repo.Run(t.Context()) }) // its error is also that of the calls
	t.Cleanup(running.Wait)

	require.NoError(t, m.repo.DoWait(t.Context(), func(ctx context.Context) error {
		a, err := client.UberDOG[auth.Auth](m.repo, auth.ID())
		if err != nil {
			return err
		}
		who := auth.Credentials{Name: fmt.Sprint("miner-", number), Password: "correct horse"}
		if _, err := a.Register.Call(ctx, who); err != nil {
			return err
		}
		if m.avatar, err = client.AwaitOwn[rules.Miner](ctx, m.repo); err != nil {
			return err
		}
		_, err = m.repo.Follow(&m.avatar.Object, 0)
		return err
	}))
	return m
}

func (ms *miners) locked(f func()) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	f()
}

// excuse says whether a daemon is being killed, so that the outcome of a call may be unknown.
func (ms *miners) excuse(on bool) { ms.locked(func() { ms.excused = on }) }

// play has all miners play until stop.
func (ms *miners) play() {
	ms.t.Cleanup(func() { ms.stop() })
	for _, m := range ms.all {
		ms.playing.Go(func() { ms.playAs(m) })
	}
}

// playAs plays until the miners stop, and then until it knows the outcome of each turn.
func (ms *miners) playAs(m *miner) {
	var open []rules.Turn // without an answer
	for number, done := int64(1), false; !done; number++ {
		time.Sleep(50 * time.Millisecond) // the pace of a player
		turn := rules.Turn{Number: number, Travel: number%4 == 0}
		var played uint64
		err := m.repo.DoWait(ms.t.Context(), func(ctx context.Context) (err error) {
			played, err = m.avatar.Play.Call(ctx, turn)
			return err
		})

		ms.locked(func() {
			unknown := errors.Is(err, client.CodeUnknown) || errors.Is(err, client.CodeLinkLost)
			switch open = append(open, turn); {
			case err == nil:
				ms.book(m, open, played)
				open, done = nil, ms.stopped
			case unknown && ms.excused && len(open) < 64:
				ms.unknown++
			default:
				ms.faults = append(ms.faults, fmt.Sprintf("%v, turn %+v: %v", m.avatar.ID(), turn, err))
				done = true
			}
		})
	}
}

// book enters those of some turns that the answer to the last one names.
func (ms *miners) book(m *miner, turns []rules.Turn, played uint64) {
	m.answers++
	for i, turn := range turns {
		switch {
		case played>>(len(turns)-1-i)&1 == 0:
		case turn.Travel:
			ms.travels++
		default:
			m.gold++
		}
	}
}

// goOn waits until each miner has travelled, and dug at the next site.
func (ms *miners) goOn() {
	ms.t.Helper()
	want := map[*miner]int{}
	ms.locked(func() {
		for _, m := range ms.all {
			want[m] = m.answers + 6
		}
	})

	var faults []string
	require.Eventually(ms.t, func() (over bool) {
		ms.locked(func() {
			faults = slices.Clone(ms.faults)
			over = len(faults) > 0 || !slices.ContainsFunc(ms.all, func(m *miner) bool { return m.answers < want[m] })
		})
		return over
	}, 2*time.Minute, 10*time.Millisecond, "the players do not go on")
	require.Empty(ms.t, faults)
}

// stop ends the play. It returns the id and the gold of each miner in order, and the gold of all.
func (ms *miners) stop() (each []string, total int) {
	ms.locked(func() { ms.stopped = true })
	ms.playing.Wait()
	for _, m := range ms.all {
		each = append(each, fmt.Sprint(m.avatar.ID(), " ", m.gold))
		total += m.gold
	}
	slices.Sort(each)
	return each, total
}
