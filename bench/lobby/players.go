package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"runtime/debug"
	"sync"
	"time"

	"github.com/otpd/otpd/bench/world"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/transport"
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
	// lookEvery is how often the players are counted.
	lookEvery = 10 * time.Millisecond
)

// players are guests of a server on loopback.
type players struct {
	// Read-only once they play.
	count  int
	idle   bool
	addr   string
	config client.Config
	dials  chan struct{} // has an element for each open handshake

	mu sync.Mutex
	// Guarded by mu.
	wave    world.Wave
	entered map[int]bool
	failure error // the last one of this wave
}

// runPlayers lets all players dial at once, and prints a world.Wave whenever all have logged in. It returns only to
// say what went wrong; otherwise the players stay until the process is killed.
func runPlayers(args []string) error {
	p, err := newPlayers(args)
	if err != nil {
		return err
	}

	debug.SetGCPercent(800) // as the other generator
	for i := range p.count {
		go (&player{all: p, number: i}).play(context.Background())
	}

	for {
		wave, err := p.await()
		if err != nil {
			return err
		}
		if err := json.NewEncoder(os.Stdout).Encode(wave); err != nil {
			return err
		}
		if p.idle {
			return p.awaitLoss()
		}
	}
}

func newPlayers(args []string) (*players, error) {
	p := &players{dials: make(chan struct{}, maxDials), entered: map[int]bool{}}

	flags := flag.NewFlagSet("players", flag.ExitOnError)
	flags.IntVar(&p.count, "count", 1, "number of players")
	flags.BoolVar(&p.idle, "idle", false, "make no calls, dial as a game does, and fail if a connection is lost")
	port := flags.Int("port", 0, "port of the server, on loopback")
	cert := flags.String("cert", "", "file with the server's certificate, for localhost")
	quic := flags.Bool("quic", false, "use QUIC instead of WebSocket")
	_ = flags.Parse(args) // which exits after an error

	pem, err := os.ReadFile(*cert)
	if err != nil {
		return nil, err
	}
	trust := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "localhost"}
	trust.RootCAs.AppendCertsFromPEM(pem)

	p.addr = fmt.Sprint("127.0.0.1:", *port)
	p.config = client.Config{
		Registry: do.NewRegistry(), TLS: trust, Carrier: client.WebSocket, Log: slog.New(slog.DiscardHandler),
	}
	if *quic {
		p.config.Carrier = client.QUIC
	}
	return p, sharedClasses(p.config.Registry)
}

// await returns when each player has logged in since the last call.
func (p *players) await() (world.Wave, error) {
	end := time.Now().Add(waveTime)
	for complete := false; !complete && time.Now().Before(end); {
		time.Sleep(lookEvery)
		p.locked(func() { complete = len(p.entered) == p.count })
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.entered) < p.count {
		cause := errors.Join(context.DeadlineExceeded, p.failure)
		return world.Wave{}, fmt.Errorf("%d of %d came in: %w", len(p.entered), p.count, cause)
	}

	wave := p.wave
	p.wave, p.failure = world.Wave{}, nil
	clear(p.entered)
	return wave, nil
}

// awaitLoss returns when a player has lost its connection or its session, which would look cheap.
func (p *players) awaitLoss() (err error) {
	for err == nil {
		time.Sleep(lookEvery)
		p.locked(func() { err = p.failure })
	}
	return fmt.Errorf("a connection or session was lost: %w", err)
}

func (p *players) fail(err error) {
	p.locked(func() {
		p.wave.Failures++
		p.failure = err
	})
}

func (p *players) locked(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f()
}

// player belongs to the loop of its client.
type player struct {
	all    *players
	number int
	token  string
}

// dial tries until it has a connection.
func (p *players) dial(ctx context.Context) client.Conn {
	p.dials <- struct{}{}
	defer func() { <-p.dials }()

	by := transport.DialTLS
	if p.config.Carrier == client.QUIC {
		by = transport.Dial
	}

	for {
		conn, err := by(ctx, p.addr, transport.DialConfig{TLS: p.config.TLS})
		if err == nil {
			return conn
		}
		time.Sleep(redialAfter)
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

	for {
		if err := session(ctx); err != nil {
			p.all.fail(err)
			time.Sleep(time.Second)
		}
	}
}

// session returns nil if it has lasted as long as its connection.
func (p *player) session(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	config := p.all.config
	config.Login = p.login
	c, err := client.Open(ctx, watchedConn{p.all.dial(ctx), cancel}, config)
	if err != nil {
		return err
	}
	return c.Run(ctx)
}

// idleSession lasts until the client gives up.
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
