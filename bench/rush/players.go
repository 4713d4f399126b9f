package rush

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/link"
	"github.com/otpd/otpd/internal/sys/sleep"
	"github.com/otpd/otpd/uberdog/auth"
)

const (
	// One player in callerEvery makes a call each callEvery once it is in.
	callerEvery = 50
	callEvery   = 250 * time.Millisecond
	// maxDials is how many handshakes are open at once. A handshake costs a client as much as its server, so the
	// generator's one core would otherwise be the first to be overloaded. For that reason only idle clients redial.
	maxDials = 256
	// redialAfter is the pause after a dial that has failed.
	redialAfter = 250 * time.Millisecond
	// waveTime is how long all players may take to come in.
	waveTime = 3 * time.Minute
)

// Wave is what the players have seen while they came in.
type Wave struct {
	Entries  []time.Time     // when each was logged in, and saw its surroundings
	Calls    []time.Duration // the round trips of players who were in
	Failures int             // how often a client gave up, and its player had to start it again
}

// Config describes the players.
type Config struct {
	Count   int
	Port    int // of the server, on loopback
	Carrier client.Carrier
	TLS     *tls.Config

	// Idle players make no calls. They use client.Dial as a game does, so the agent keeps a session for their return.
	Idle bool
}

// Players are guests of a server on loopback.
type Players struct {
	// Set by Start, then read-only.
	count  int
	idle   bool
	addr   string
	config client.Config
	dials  chan struct{} // has an element for each open handshake
	cancel context.CancelFunc
	work   sync.WaitGroup

	mu sync.Mutex
	// Guarded by mu.
	wave    Wave
	entered map[int]bool
	failure error // the last one
}

// Start lets all players dial at once.
func Start(ctx context.Context, cfg Config) (*Players, error) {
	p := &Players{count: cfg.Count, idle: cfg.Idle, addr: fmt.Sprint("127.0.0.1:", cfg.Port), entered: map[int]bool{}}
	p.config = client.Config{Registry: do.NewRegistry(), TLS: cfg.TLS, Carrier: cfg.Carrier}
	p.dials = make(chan struct{}, maxDials)
	p.config.Log = slog.New(slog.DiscardHandler)
	if err := Classes(p.config.Registry); err != nil {
		return nil, err
	}

	ctx, p.cancel = context.WithCancel(ctx)
	for i := range p.count {
		p.work.Go(func() { (&player{all: p, number: i}).play(ctx) })
	}
	return p, nil
}

// Stop ends all sessions.
func (p *Players) Stop() {
	p.cancel()
	p.work.Wait()
}

// Await returns when each player has logged in since the last call.
func (p *Players) Await(ctx context.Context) (Wave, error) {
	ctx, cancel := context.WithTimeout(ctx, waveTime)
	defer cancel()
	for complete := false; !complete && sleep.For(ctx, 10*time.Millisecond); {
		p.locked(func() { complete = len(p.entered) == p.count })
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.entered) < p.count {
		return Wave{}, fmt.Errorf("%d of %d came in: %w", len(p.entered), p.count, errors.Join(ctx.Err(), p.failure))
	}

	wave := p.wave
	p.wave = Wave{}
	clear(p.entered)
	return wave, nil
}

// Lost returns an error if a player has lost its connection or its session since Await has returned.
func (p *Players) Lost() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.wave.Failures > 0 {
		return fmt.Errorf("%d connections or sessions were lost: %w", p.wave.Failures, p.failure)
	}
	return nil
}

func (p *Players) fail(err error) {
	p.locked(func() {
		p.wave.Failures++
		p.failure = err
	})
}

func (p *Players) locked(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f()
}

// player belongs to the loop of its client.
type player struct {
	all    *Players
	number int
	token  string
}

// dial tries until it has a connection, or ctx ends.
func (p *Players) dial(ctx context.Context) (client.Conn, error) {
	p.dials <- struct{}{}
	defer func() { <-p.dials }()

	by := link.DialTLS
	if p.config.Carrier == client.QUIC {
		by = link.Dial
	}

	for {
		conn, err := by(ctx, p.addr, link.DialConfig{TLS: p.config.TLS})
		if err == nil || !sleep.For(ctx, redialAfter) {
			return conn, err
		}
	}
}

// watchedConn reports its end.
type watchedConn struct {
	client.Conn
	ended func()
}

func (c watchedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if err != nil {
		c.ended()
	}
	return n, err
}

// play begins another session whenever one has ended.
func (p *player) play(ctx context.Context) {
	session := p.session
	if p.all.idle {
		session = p.idleSession
	}

	for ctx.Err() == nil {
		if err := session(ctx); err != nil {
			p.all.fail(err)
			sleep.For(ctx, time.Second)
		}
	}
}

// session returns nil if it has lasted as long as its connection.
func (p *player) session(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	conn, err := p.all.dial(ctx)
	if err != nil {
		return err
	}

	config := p.all.config
	config.Login = p.login
	c, err := client.Open(ctx, watchedConn{conn, cancel}, config)
	if err != nil {
		return err
	}
	return c.Run(ctx)
}

// idleSession lasts until ctx ends, or the client gives up.
func (p *player) idleSession(ctx context.Context) error {
	config := p.all.config
	config.Login = p.login
	config.Connected = func(_ context.Context, connected bool) error {
		if !connected {
			p.all.fail(errors.New("a client had to reconnect"))
		}
		return nil
	}

	p.all.dials <- struct{}{}
	c, err := client.Dial(ctx, p.all.addr, config)
	<-p.all.dials
	if err != nil {
		return err
	}
	return c.Run(ctx)
}

func (p *player) login(ctx context.Context, c *client.Repository) error {
	a, err := client.UberDOG[auth.Auth](c, auth.ID())
	if err != nil {
		return err
	}
	guest, err := a.Guest.Call(ctx, auth.Resumption{Secret: p.token})
	if err != nil {
		return err
	}
	p.token = guest.Token.Secret

	me, err := client.AwaitOwn[Visitor](ctx, c)
	if err != nil {
		return err
	}
	view, err := c.Follow(&me.Object, 0)
	if err != nil {
		return err
	}
	if err := view.Wait(ctx); err != nil {
		return err
	}

	p.all.locked(func() {
		if !p.all.entered[p.number] {
			p.all.entered[p.number] = true
			p.all.wave.Entries = append(p.all.wave.Entries, time.Now())
		}
	})
	if !p.all.idle && p.number%callerEvery == 0 {
		c.Every(callEvery, func(ctx context.Context) error { return p.call(ctx, me) }).For(&me.Object)
	}
	return nil
}

// call measures a round trip to the game. A call that fails counts, too, unless its server was killed.
func (p *player) call(ctx context.Context, me *Visitor) error {
	sent := time.Now()
	_, err := me.Echo.Call(ctx, 1)

	p.all.locked(func() {
		if p.all.entered[p.number] {
			p.all.wave.Calls = append(p.all.wave.Calls, time.Since(sent))
		}
	})
	return err
}
