package main

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/url"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/internal/rig/linktest"
	"github.com/otpd/otpd/internal/rig/testpg"
)

// The daemons of a rig, by what they are at its start.
const (
	alpha = iota // leads, owns the shard, has the database role, and the game is connected to it
	beta         // has the standby
	gamma        // has only players
)

var rigNames = [...]string{"alpha", "beta", "gamma"}

// rig is a cluster of three daemons and a game with a standby. Each link leads through a relay on loopback.
type rig struct {
	t       *testing.T
	db      string
	daemons [3]*rigDaemon
	pit     *pit
	gameLog output
}

// rigDaemon is a daemon with the relays of its links.
type rigDaemon struct {
	*server
	args     []string
	stopped  bool   // by SIGSTOP
	route    string // where it listens for other daemons
	udp      *linktest.Relay
	tcp      *linktest.Relay   // from players, like udp
	game     *linktest.Relay   // from the game
	database *linktest.Relay   // to PostgreSQL
	older    []*linktest.Relay // to the daemons that started before it
}

func newRig(t *testing.T) *rig {
	s := &rig{t: t, db: testpg.URL(t)}
	for i := range s.daemons {
		s.add(i)
		if i == beta {
			protected(s.daemons[alpha].server, s.daemons[beta].server)
		}
	}
	s.startGame()
	return s
}

func (s *rig) relay(to string) *linktest.Relay {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(s.t, err)
	return linktest.NewTCPRelay(s.t, l, to)
}

// add starts a daemon.
func (s *rig) add(i int) {
	d := new(rigDaemon)
	s.daemons[i] = d

	// NATS tells the other daemons to dial a new one at its port, and at the address from which it connects. That would bypass the
	// relays, so the daemon listens on another address of loopback, and its port on 127.0.0.1 leads nowhere.
	nowhere := s.relay("")
	nowhere.Cut(true)
	at, err := net.ResolveTCPAddr("tcp", nowhere.Addr())
	require.NoError(s.t, err)
	host := fmt.Sprintf("127.%d.%d.%d", 1+rand.N(254), rand.N(256), 1+rand.N(254))
	d.route = fmt.Sprint(host, ":", at.Port)

	// A daemon dials the others when it starts, at the addresses in their rows.
	conn, err := pgx.Connect(s.t.Context(), s.db)
	require.NoError(s.t, err)
	defer conn.Close(s.t.Context())
	for j, older := range s.daemons[:i] {
		d.older = append(d.older, s.relay(older.route))
		_, err := conn.Exec(s.t.Context(), "UPDATE otpd_daemon SET route = $1 WHERE name = $2", d.older[j].Addr(), rigNames[j])
		require.NoError(s.t, err)
	}

	db, err := url.Parse(s.db)
	require.NoError(s.t, err)
	d.database = s.relay(filepath.Join(db.Query().Get("host"), ".s.PGSQL.5432"))
	db.User, db.Host, db.RawQuery = url.User("postgres"), d.database.Addr(), "sslmode=disable"
	d.udp, d.tcp = linktest.NewRelays(s.t, nowhere.Addr())
	bus := fmt.Sprint(host, ":", at.Port-1)
	d.game = s.relay(bus)
	d.args = clustered(db.String(), "--shards=1", "--node-name="+rigNames[i], "--bus="+bus, "--public="+d.udp.Addr())
	s.start(d, s.t.TempDir())
}

func (s *rig) start(d *rigDaemon, data string) {
	d.server = serve(s.t, data, d.args...)
	d.udp.Lead(d.addr)
	d.tcp.Lead(d.addr)
}

// startGame starts the process that has the game's role, and one that waits for it.
func (s *rig) startGame() {
	var urls []string
	for i, d := range s.daemons {
		// A process would add each daemon's own address, and so get around the relays, unless its URL has "@" and that address somewhere.
		urls = append(urls, strings.Replace(d.join, d.bus(), d.game.Addr(), 1)+"#@"+d.bus())
		d.game.Cut(i != alpha)
	}
	log := slog.New(slog.NewTextHandler(&s.gameLog, nil))
	s.t.Cleanup(func() {
		if s.t.Failed() {
			s.t.Logf("the game:\n%s", &s.gameLog)
		}
	})
	s.pit = newPit(s.t, ai.Config{URL: strings.Join(urls, ","), Name: "pit-1", Role: "pit", Log: log.With("process", 1)}, 0)
	for _, d := range s.daemons {
		d.game.Cut(false)
	}
	join := joinPit(s.t, ai.Config{URL: s.daemons[gamma].join, Name: "pit-2", Role: "pit", Log: log.With("process", 2)})
	drive(s.t, func(ctx context.Context) error {
		p, err := join(ctx)
		if err != nil {
			return err
		}
		return p.r.Run(ctx)
	})
	s.daemons[alpha].until(func() bool { return strings.Contains(s.gameLog.String(), "another process has the role") }, "the game has a standby")
}

// A rigLink is some links that fail together. Their first end counts as the client of the fault.
type rigLink func(*rig, linktest.Fault)

func playersTo(daemons ...int) rigLink {
	return func(s *rig, f linktest.Fault) {
		for _, i := range daemons {
			s.daemons[i].udp.Set(f)
			s.daemons[i].tcp.Set(f)
		}
	}
}

func gameTo(daemons ...int) rigLink {
	return func(s *rig, f linktest.Fault) {
		for _, i := range daemons {
			s.daemons[i].game.Set(f)
		}
	}
}

func daemonTo(from int, daemons ...int) rigLink {
	return func(s *rig, f linktest.Fault) {
		for _, to := range daemons {
			if to < from {
				s.daemons[from].older[to].Set(f)
			} else {
				s.daemons[to].older[from].Set(reversed(f))
			}
		}
	}
}

func databaseOf(daemon int) rigLink {
	return func(s *rig, f linktest.Fault) {
		f.Delay = min(f.Delay, 20*time.Millisecond) // too little to move the role: see TestFaultsOfDistance
		s.daemons[daemon].database.Set(f)
	}
}

// everythingOf is the network of a daemon's machine.
func everythingOf(daemon int, others ...int) rigLink {
	return func(s *rig, f linktest.Fault) {
		daemonTo(daemon, others...)(s, f)
		databaseOf(daemon)(s, f)
		playersTo(daemon)(s, reversed(f))
		gameTo(daemon)(s, reversed(f))
	}
}

// processOf is a daemon itself: closed kills it, and silent suspends it.
func processOf(daemon int) rigLink {
	return func(s *rig, f linktest.Fault) {
		switch d := s.daemons[daemon]; {
		case f.Closed:
			d.kill()
		case f.ToServer:
			d.signal(syscall.SIGSTOP)
			d.stopped = true
		case d.stopped:
			d.signal(syscall.SIGCONT)
			d.stopped = false
			require.Equal(s.t, 1, d.wait(), "it learns that it was replaced")
		}
	}
}

// servers returns some daemons.
func (s *rig) servers(daemons ...int) (all []*server) {
	for _, i := range daemons {
		all = append(all, s.daemons[i].server)
	}
	return all
}

// logs returns what all daemons have logged.
func (s *rig) logs() (text string) {
	for _, d := range s.daemons {
		text += d.errs.String()
	}
	return text
}

// reversed returns a fault with its directions swapped.
func reversed(f linktest.Fault) linktest.Fault {
	f.ToServer, f.ToClient = f.ToClient, f.ToServer
	return f
}
