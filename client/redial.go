package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/url"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/internal/sys/backoff"
	"github.com/otpd/otpd/internal/sys/sleep"
	"github.com/otpd/otpd/internal/transport"
)

// A client dials again when its connection is lost, and beside it when the agent does not answer. For dialHard it begins to dial
// each dialEvery, without waiting for what it began before: on a bad network the newest attempt is often the first to get through.
// After that it begins less and less often, up to each dialRarely. docs/games/writing-a-client.md has these rules for all clients.
const (
	dialEvery   = 250 * time.Millisecond
	dialHard    = 5 * time.Second
	dialRarely  = 2 * time.Second
	dialHeir    = 50 * time.Millisecond // after which the session is also sought where it goes on if its daemon has died
	dialTime    = 10 * time.Second      // that one attempt may take
	dialBusy    = 2 * time.Second       // between two attempts at an address that accepts them, and does not answer
	dialMost    = 4                     // attempts at once
	welcomeTime = 3 * time.Second       // that a new session waits for its welcome; it doubles each time, for slow links and busy agents
	welcomeMost = 30 * time.Second      // that an attempt of Dial may take in all, as in the other clients
)

var dialPauses = backoff.Doubling{First: dialEvery, Max: dialRarely}

// dialFunc connects to the agent at addr.
type dialFunc func(ctx context.Context, addr string) (transport.Conn, error)

// errSilent says why a connection was given up that had not ended.
var errSilent = errors.New("the agent does not answer on this connection")

// connect puts the session onto a connection.
func (r *Repository) connect(conn transport.Conn) {
	r.lines++
	r.carrier = Carrier(transport.Carrier(conn))
	line := r.lines
	r.line = newConnection(conn, r.loop, func(b []byte, datagram bool, at int64) {
		if line == r.lines {
			r.receive(b, datagram, at)
		}
	}, func(err error) { r.lost(err, line) })
}

// stayConnected searches for another connection while the session needs one.
func (r *Repository) stayConnected() {
	needed := r.dial != nil && (r.core.Away() || r.core.Doubtful())
	if needed {
		r.addresses.Store(new(r.where()))
	}
	if needed == (r.dialing != nil) {
		return
	}
	if !needed {
		r.dialing()
		r.dialing = nil
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	r.dialing = cancel
	wait, second := afterRefusals(r.core.Refusals()), dialEvery
	if wait == 0 && r.core.Returns() && len(r.core.Heirs()) > 0 {
		second = dialHeir
	}
	r.work.Go(func() {
		if !sleep.For(ctx, wait) {
			return
		}
		conn, addr := dialAgain(ctx, reportingPin(r.dial, r.log), &r.addresses, second)
		if conn != nil && !r.loop.Post(func() { r.connected(ctx, conn, addr) }) {
			_ = conn.Close(0, "")
		}
	})
}

// reportingPin logs the first attempt that fails because the server's certificate is not the pinned one. Unlike other failures, that does
// not pass by itself.
func reportingPin(dial dialFunc, log *slog.Logger) dialFunc {
	var once sync.Once
	return func(ctx context.Context, addr string) (transport.Conn, error) {
		conn, err := dial(ctx, addr)
		if errors.Is(err, transport.ErrPin) {
			once.Do(func() {
				log.Warn("client: cannot reconnect, because the server's certificate has changed; dial again with its new pin", "addr", addr, "err", err)
			})
		}
		return conn, err
	}
}

// where returns the addresses to dial, the best one first. A session is where it was, where it has moved, or with an heir. A new one can begin where the
// last server said, or where the game has dialed; the server that has just ended a session or refused one comes last.
func (r *Repository) where() (all []string) {
	if r.core.Returns() {
		own := cmp.Or(r.core.ReturnTo(), r.at)
		all = append([]string{own}, slices.DeleteFunc(slices.Clone(r.core.Heirs()), func(addr string) bool { return addr == own })...)
		if len(r.dialed) > 1 && r.core.Elsewhere() {
			all = append(all, r.dialed...)
		}
		return all
	}
	if to := r.core.MoveTo(); to != "" {
		all = append(all, to)
	}
	all = append(all, r.dialed...)
	return append(slices.DeleteFunc(all, func(addr string) bool { return addr == r.at }), r.at)
}

// afterRefusals is how long a client waits that was refused n times in a row, by an agent that drains or has no schema yet.
func afterRefusals(n int) time.Duration {
	if n == 0 {
		return 0
	}
	wait := dialPauses.After(n)
	return wait/2 + rand.N(wait)
}

// connected moves the session to another connection, if it still needs one.
func (r *Repository) connected(ctx context.Context, conn transport.Conn, addr string) {
	if ctx.Err() != nil || !r.core.Away() && !r.core.Doubtful() {
		r.work.Go(func() { _ = conn.Close(0, "") })
		return
	}
	r.dialing()
	r.dialing = nil
	if old, ok := r.line.(*connection); ok {
		r.work.Go(old.abandon)
	}
	now := r.loop.Now()
	r.core.Lost(errSilent, now)
	r.at = addr
	r.connect(conn)
	r.core.Connected(conn.Datagrams(), now)
	line := r.lines
	r.core.Timers.After(welcomeTime<<min(r.core.Refusals(), 3), func() {
		if line == r.lines && !r.core.Ready() {
			r.lines++ // a welcome that comes now is for a session that has ended
			r.core.Lost(errSilent, r.loop.Now())
		}
	})
}

// dialAny makes the first connection: to the only address, or to any of several, beginning with a random one.
func dialAny(ctx context.Context, dial dialFunc, all []string) (conn transport.Conn, at string, err error) {
	if len(all) == 1 {
		conn, err = dial(ctx, all[0])
		return conn, all[0], err
	}
	limited, cancel := context.WithTimeout(ctx, dialTime)
	defer cancel()
	list := slices.Clone(all)
	rand.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	var addresses atomic.Pointer[[]string]
	addresses.Store(&list)
	if conn, at = dialAgain(limited, dial, &addresses, dialEvery); conn == nil {
		return nil, "", cmp.Or(ctx.Err(), errors.New("no address answers"))
	}
	return conn, at, nil
}

// attempt is a dial that has neither ended nor been given up.
type attempt struct {
	transport.Attempt
	addr   string
	began  time.Time
	cancel context.CancelFunc
}

// holds reports whether the attempt waits for a busy server at addr, to which another one would only add work.
func (a *attempt) holds(addr string) bool {
	return a.addr == addr && a.Accepted() && time.Since(a.began) < dialBusy
}

// expendable returns the index of the attempt that makes room for a new one; open is in order of age. The oldest attempt to each address
// is kept if possible, so that a slow handshake can complete.
func expendable(open []*attempt) int {
	for i, a := range open {
		if slices.ContainsFunc(open[:i], func(older *attempt) bool { return older.addr == a.addr }) {
			return i
		}
	}
	return 0
}

// dialAgain dials the addresses in turn until a connection is made, or ctx ends: then it is nil. second is about when the second attempt begins.
func dialAgain(
	ctx context.Context, dial dialFunc, addresses *atomic.Pointer[[]string], second time.Duration,
) (transport.Conn, string) {
	type result struct {
		*attempt
		conn transport.Conn
	}
	all, cancel := context.WithCancel(ctx)
	made := make(chan result)
	turns, attempts := 0, 0
	var open []*attempt
	begin := func() {
		to := *addresses.Load()
		addr := to[turns%len(to)]
		turns++
		if slices.ContainsFunc(open, func(a *attempt) bool { return a.holds(addr) }) {
			return
		}

		if len(open) == dialMost {
			i := expendable(open)
			open[i].cancel()
			open = slices.Delete(open, i, i+1)
		}

		ctx, cancel := context.WithTimeout(all, dialTime)
		a := &attempt{addr: addr, began: time.Now(), cancel: cancel}
		a.Probe = slices.ContainsFunc(open, func(older *attempt) bool { return older.addr == addr })
		open = append(open, a)
		attempts++
		go func() {
			defer cancel()
			conn, _ := dial(a.Context(ctx), a.addr) // nil if it fails; the next attempt follows anyway
			made <- result{a, conn}
		}()
	}
	defer func() {
		cancel()
		for ; attempts > 0; attempts-- {
			if late := <-made; late.conn != nil {
				_ = late.conn.Close(0, "")
			}
		}
	}()
	began, wait := time.Now(), second
	for {
		begin()
		next := time.NewTimer(wait/2 + rand.N(wait))
		for waits := true; waits; {
			select {
			case first := <-made:
				if attempts--; first.conn != nil {
					next.Stop()
					return first.conn, first.addr
				}
				open = slices.DeleteFunc(open, func(a *attempt) bool { return a == first.attempt })
			case <-next.C:
				waits = false
			case <-ctx.Done():
				next.Stop()
				return nil, ""
			}
		}
		if wait = max(wait, dialEvery); time.Since(began) > dialHard {
			wait = dialPauses.Next(wait)
		}
	}
}

// login is the game's Login as a handler. An error of the network, while it fetches a token for example, counts as a lost link, so that
// it is tried again.
func (r *Repository) login(f func(context.Context, *Repository) error) func(context.Context) error {
	if f == nil {
		return nil
	}
	return func(ctx context.Context) error {
		err := f(ctx, r)
		if errors.As(err, new(*net.OpError)) || errors.As(err, new(*url.Error)) {
			return fmt.Errorf("%w: %w", &Error{Code: CodeLinkLost}, err)
		}
		return err
	}
}
