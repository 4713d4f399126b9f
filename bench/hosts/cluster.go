//go:build linux

package main

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/bench/realms"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/internal/rig/relay"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/sys/sleep"
)

const (
	newSettings = "cmd/otpd/internal/scaffold/templates/_common/otpd.yaml"
	patience    = 2 * time.Minute
)

// cluster is everything that one run starts.
type cluster struct {
	options
	size  int // the number of hosts that run the game
	token string
	crowd realms.Players

	dir       string
	database  *testpg.Server
	port      *relay.Relay // leads from databaseNet to PostgreSQL's socket
	all       []*host
	bystander *host // nil without -apart

	connections connections // only with -restarts
}

func newCluster(o options, size int) *cluster {
	c := &cluster{options: o, size: size, token: rand.Text()}

	// A map grows with its players, so that each sees about ten others.
	c.crowd.World = realms.World{Maps: size, Cells: max(4, int(0.8*math.Sqrt(float64(o.players))))}
	if o.faults {
		c.crowd.World.Maps *= 2 // so that a host that returns is given several roles
	}
	return c
}

// start returns when the maps are spread, and each player is on its map.
func (c *cluster) start(ctx context.Context) (err error) {
	if !c.restarts {
		if err := makeSwitches(); err != nil {
			return err
		}
	}
	if c.dir, err = os.MkdirTemp(c.work, "run"); err != nil {
		return err
	}
	if err := c.startDatabase(ctx); err != nil {
		return err
	}

	for _, command := range c.commands() {
		if err := c.addHost(ctx, command); err != nil {
			return err
		}
	}
	if c.apart {
		c.bystander = c.all[len(c.all)-1]
	}

	l, err := c.awaitSpread(ctx)
	if err != nil {
		return err
	}
	return c.addPlayers(ctx, l)
}

func (c *cluster) startDatabase(ctx context.Context) (err error) {
	if c.database, err = testpg.Start(ctx); err != nil {
		return err
	}
	direct, err := url.Parse(c.database.URL())
	if err != nil {
		return err
	}

	address := databaseNet.address(switchNumber)
	if c.restarts {
		address = "127.0.0.1"
		go c.connections.watch(ctx, c.database)
	}
	port, err := relay.Listen(netip.MustParseAddr(address), 0)
	if err != nil {
		return err
	}

	c.port = relay.New(port, relay.Path{To: filepath.Join(direct.Query().Get("host"), ".s.PGSQL.5432")})
	return nil
}

// commands returns what each host runs.
func (c *cluster) commands() [][]string {
	if !c.apart {
		return slices.Repeat([][]string{{"/proc/self/exe"}}, c.size)
	}

	otpd := filepath.Join(c.work, "otpd")
	return slices.Concat(
		slices.Repeat([][]string{{otpd, "run", "--roles", "state,database"}}, 2),
		slices.Repeat([][]string{{"/proc/self/exe", "--roles", "agent"}}, c.size),
		[][]string{{otpd, "run", "--roles", "agent"}})
}

func (c *cluster) addHost(ctx context.Context, command []string) (err error) {
	number := len(c.all) + 1
	h := &host{name: fmt.Sprint("host", number)}
	if c.restarts {
		err = h.joinLoopback(ctx, number)
	} else {
		err = h.joinSwitches(number)
	}
	if err != nil {
		return err
	}
	if h.log, err = os.Create(filepath.Join(c.work, h.name+".log")); err != nil {
		return err
	}

	announced := h.public
	if c.stay && len(c.all) > 0 {
		announced = c.all[0].public
	}
	h.env = []string{fmt.Sprintf("%s=%d %d", worldVariable, c.crowd.World.Maps, c.crowd.World.Cells)}
	h.args = slices.Concat(command, []string{
		"-c", newSettings, "--cluster", "--node-name", h.name, "--data", filepath.Join(c.dir, h.name),
		"--db", "postgres://postgres@" + c.port.Addr() + "/postgres", "--migrate", "auto",
		"--bus", h.bus, "--bus-token", c.token, "--admin", h.admin,
		"--listen", h.public, "--public", announced, "--report-every", c.reportEvery.String(),
	})
	c.all = append(c.all, h)
	if err := h.start(); err != nil {
		return err
	}

	err = h.process.Await(ctx, patience, func() (bool, error) {
		s, err := h.status(ctx)
		return err == nil && len(s.Daemons) == number, nil
	})
	if err != nil {
		return fmt.Errorf("%s has not joined: %w", h.name, err)
	}
	return nil
}

func (c *cluster) addPlayers(ctx context.Context, l layout) error {
	text, err := os.ReadFile(filepath.Join(c.dir, l.maps[0].name, "client.pin"))
	if err != nil {
		return err
	}
	pin, err := hex.DecodeString(strings.TrimSpace(string(text)))
	if err != nil {
		return err
	}
	c.crowd.TLS = client.Pinned([32]byte(pin))

	for round := range c.players {
		for home := range l.maps {
			h := l.maps[(home+round)%len(l.maps)] // the players of each map dial all hosts alike
			if err := c.crowd.Add(ctx, h.public, home); err != nil {
				return err
			}
		}

		err := await(ctx, func() error {
			if missing := (round+1)*len(l.maps) - int(c.crowd.Logins.Load()); missing > 0 {
				return fmt.Errorf("%d players have not logged in", missing)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// stop is called after the context of start has ended.
func (c *cluster) stop() (err error) {
	for _, h := range c.all {
		h.kill()
		err = errors.Join(err, h.log.Close())
	}
	c.crowd.Wait()

	if c.port != nil {
		c.port.Close()
	}
	if c.database != nil {
		err = errors.Join(err, c.database.Stop())
	}
	return errors.Join(err, os.RemoveAll(c.dir))
}

// await repeats check until it succeeds. If that takes too long, it returns the last error.
func await(ctx context.Context, check func() error) error {
	for end := time.Now().Add(patience); ; {
		err := check()
		if err == nil || time.Now().After(end) {
			return err
		}
		if !sleep.For(ctx, 250*time.Millisecond) {
			return errors.Join(ctx.Err(), err)
		}
	}
}
