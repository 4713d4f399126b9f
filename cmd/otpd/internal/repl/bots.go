package repl

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/examples/tavern"
	"github.com/otpd/otpd/internal/daemon/printable"
	"github.com/otpd/otpd/internal/sleep"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

// MaxBots is how many bots one process runs. A machine has about as many ports for connections to one address.
const MaxBots = 25_000

// BotsConfig configures Bots.
type BotsConfig struct {
	Server
	Admin  func(ctx context.Context, path string, into any) error // reads JSON from the admin port, or text into an io.Writer; nil: there is none
	Script string                                                 // path
	Count  int
	Rate   float64   // bots that start each second; 0: 100
	Again  bool      // a bot that has failed starts over after a second, as while a game is being changed
	Out    io.Writer // for each new kind of failure, and the summary
}

// Bots runs a script as many players, until all have finished it or ctx ends. It returns an error if one of them has failed, unless
// Again is set.
func Bots(ctx context.Context, cfg BotsConfig) error {
	if cfg.Count < 1 || cfg.Count > MaxBots {
		return fmt.Errorf("%d bots: want 1 to %d", cfg.Count, MaxBots)
	}
	sc, err := readScript(cfg.Script)
	if _, notNumber := strconv.Atoi(cfg.Script); err != nil && notNumber == nil {
		return fmt.Errorf("%w; for that many bots, use -n %s", err, cfg.Script)
	}
	if err != nil {
		return err
	}
	// With a token, the server keeps for a bot what it keeps for a client that may reconnect.
	b := &bots{dialer: dialer{Server: cfg.Server, reads: wire.ReadsToken}, script: sc, out: cfg.Out, lines: map[int]*timing{}, failures: map[string]bool{}}
	if p, _, err := b.dial(ctx); err == nil { // it has fetched the schema for all
		p.close()
	} else if !cfg.Again {
		return err
	}
	if cfg.Rate <= 0 {
		cfg.Rate = 100
	}
	began, before := time.Now(), cfg.usage(ctx)
	if !cfg.Again {
		fmt.Fprintf(cfg.Out, "Running %s with %d bots. A summary follows when they end, or at Ctrl+C.\n", cfg.Script, cfg.Count)
	}
	var work sync.WaitGroup
	for n := 1; n <= cfg.Count && ctx.Err() == nil; n++ {
		work.Go(func() {
			for b.failed(ctx, b.play(ctx, n)) && cfg.Again && sleep.For(ctx, time.Second) {
			}
		})
		sleep.For(ctx, time.Duration(float64(time.Second)/cfg.Rate))
	}
	work.Wait()
	if cfg.Again {
		return nil
	}
	if b.summary(time.Since(began), cfg.usage(ctx).since(before)); b.total > 0 {
		return fmt.Errorf("%d of %d bots failed", b.total, cfg.Count)
	}
	return nil
}

type bots struct {
	dialer
	script  *script
	out     io.Writer
	limited atomic.Int64     // calls that the game has told to wait
	inputs  tavern.Histogram // from an input to its confirmation

	mu sync.Mutex
	// Guarded by mu.
	lines                  map[int]*timing
	failures               map[string]bool // by text, up to maxKinds
	total                  int             // of failures
	made                   int             // inputs
	sessions, lost, onQUIC int
	played                 time.Duration // by all sessions
}

// maxKinds is how many different failures are printed.
const maxKinds = 20

func (b *bots) play(ctx context.Context, n int) (err error) {
	p, classes, err := b.dial(ctx)
	if err != nil {
		return err
	}
	s := newSession(p, classes, func(string) {})
	defer func(began time.Time) {
		s.close()
		b.ended(s, time.Since(began), err)
	}(time.Now())
	s.number, s.confirmed = n, b.inputs.Add
	return b.script.run(ctx, b.script.steps, func(st *step) error {
		for {
			began := time.Now()
			err := s.do(ctx, st)
			if ctx.Err() != nil {
				return ctx.Err()
			}
			b.count(st, time.Since(began), err)
			// All bots have one address, so the game limits their logins.
			r, refused := errors.AsType[*refusal](err)
			if !refused || st.verb != "call" || st.try || r.Code == wire.CodeNoAI {
				return err
			}
			pause, limited := auth.RetryAfter(r.Code.Err(r.Text))
			if !limited {
				return err
			}
			b.limited.Add(1)
			if err := s.sleep(ctx, pause); err != nil {
				return err
			}
		}
	})
}

// failed notes how a bot has ended, and reports whether that was a failure.
func (b *bots) failed(ctx context.Context, err error) bool {
	if err == nil || errors.Is(err, errQuit) || ctx.Err() != nil {
		return false
	}
	text := printable.Line(err.Error())
	b.mu.Lock()
	defer b.mu.Unlock()
	b.total++
	if !b.failures[text] && len(b.failures) < maxKinds {
		b.failures[text] = true
		fmt.Fprintln(b.out, "a bot failed:", text)
	}
	return true
}
