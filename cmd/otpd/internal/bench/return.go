package bench

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"os/exec"
	"time"

	"github.com/otpd/otpd/internal/link"
)

const returnMethod = "Established sessions, each with an object of its own, lose all their connections at once and come back on new ones. The time of " +
	"one is from the moment at which all want to come back until it has its session. Memory is the growth of the server's resident memory from before the " +
	"first session, after a collection. Beside them ten clients in a zone, a process of their own, set a field 20 times a second: once while nothing else " +
	"happens, and once while all come back. A cycle is a client that connects, logs in, loses its connection, comes back and leaves; the server's growth is from a tenth of the cycles to " +
	"the last."

type returnCmd struct {
	Sessions []int         `default:"1000" help:"Sessions that lose their connection. Several numbers make several rows."`
	AtOnce   int           `default:"100" help:"Handshakes and calls under way."`
	For      time.Duration `default:"5s" help:"Time in which the others are measured, from when all begin to come back."`
	Cycles   int           `help:"Measure what is left of so many clients that come, come back and go, too."`
	Carrier  []string      `default:"quic" enum:"quic,websocket" help:"What carries their connections: quic, websocket."`
	Apart    bool          `help:"Have neither the server nor the others wait for a core that those who come back use, as if these had machines of their own. Needs Linux and root."`
	Bare     bool          `help:"Beside each row as many connections to a server of nothing but quic-go: the floor."`
	Profile  string        `type:"path" placeholder:"FILE" help:"Take a CPU profile of the server while the sessions come back."`
	placeFlags
	runFlags
}

// othersWarmup is how long the others play before they are measured.
const othersWarmup = time.Second

// others measures ten clients in a zone. They are a process of their own, if the server is: thousands of handshakes here shall not be
// what delays them.
func (c *returnCmd) others(ctx context.Context, server Info) (s sample, err error) {
	cfg := loadConfig{Clients: 10, Zones: 1, Hz: 20, For: c.For, Warmup: othersWarmup}
	if !c.Split {
		return cfg.run(ctx, server)
	}
	self, err := os.Executable()
	if err != nil {
		return s, fmt.Errorf("bench: %w", err)
	}
	args := []string{
		"bench", "clients", "--server=" + server.Control, fmt.Sprint("--clients=", cfg.Clients), fmt.Sprint("--hz=", cfg.Hz),
		fmt.Sprint("--for=", cfg.For), fmt.Sprint("--warmup=", cfg.Warmup), "--runs=1", "--json",
	}
	var r Report
	line := append([]string{self}, args...)
	if c.Apart { // an ordinary process may have to wait for the next tick of the system, also behind one that steps back
		line = append([]string{"chrt", "--rr", "1"}, line...)
	}
	out, err := exec.CommandContext(ctx, line[0], line[1:]...).Output()
	if err == nil {
		err = json.Unmarshal(out, &r)
	}
	if err != nil || len(r.Rows) != 1 {
		return s, fmt.Errorf("bench: the others: %w", err)
	}
	s.values = map[string]float64{}
	for name, v := range r.Rows[0].Values {
		s.values[name] = v.Median
	}
	return s, nil
}

// launcher is that of placeFlags, with what is asked for here.
func (c *returnCmd) launcher() *launcher {
	l := c.placeFlags.launcher()
	l.apart = c.Apart
	return l
}

func (c *returnCmd) run(ctx context.Context, _ *slog.Logger) error {
	return c.measure(ctx, "return", returnMethod, c.launcher(), c.jobs)
}

func (c *returnCmd) jobs(*launcher) (jobs []job, err error) {
	if err := errors.Join(checkTimes(c.For, 0), checkCount(c.AtOnce, "at once", 10_000)); err != nil {
		return nil, err
	}
	for _, n := range c.Sessions {
		if err := checkCount(n, "sessions", 10_000); err != nil {
			return nil, err
		}
		for _, carrier := range c.Carrier {
			web := carrier == "websocket"
			jobs = append(jobs, job{
				name:     fmt.Sprintf("%d sessions come back by %s", n, carrier),
				settings: map[string]float64{"sessions": float64(n), "websocket": flag(web)}, server: &ServerConfig{Agents: 2},
				run: func(ctx context.Context, i Info) (sample, error) { return c.outage(ctx, i, n, web) },
			})
		}
		if c.Bare {
			jobs = append(jobs, job{
				name: fmt.Sprintf("%d connections, bare quic-go", n), settings: map[string]float64{"sessions": float64(n)}, server: &ServerConfig{Bare: true},
				run: func(ctx context.Context, i Info) (sample, error) { return c.floor(ctx, i, n) },
			})
		}
	}
	if c.Cycles != 0 {
		if err := checkCount(c.Cycles, "cycles", 1_000_000); err != nil {
			return nil, err
		}
		jobs = append(jobs, job{name: fmt.Sprintf("%d cycles", c.Cycles), server: &ServerConfig{}, run: c.cycles})
	}
	return jobs, nil
}

// outage measures sessions that lose their connections and come back.
func (c *returnCmd) outage(ctx context.Context, server Info, n int, web bool) (s sample, err error) {
	l, err := newLoad(ctx, loadConfig{})
	if err != nil {
		return s, err
	}
	quiet, err := c.others(ctx, server)
	if err != nil {
		return s, err
	}
	before, err := settled(ctx, server, 0)
	if err != nil {
		return s, err
	}
	guests := make([]guest, n)
	for i := range guests {
		guests[i].web = web
	}
	defer func() {
		for i := range guests {
			if guests[i].conn != nil {
				_ = guests[i].leave() // it may have ended
			}
		}
	}()
	if err := atOnce(ctx, n, c.AtOnce, func(ctx context.Context, i int) error { return guests[i].enter(ctx, l, server, i) }); err != nil {
		return s, err
	}
	lose := func() {
		for i := range guests {
			_ = guests[i].conn.Close(0, "lost") // nothing is to be said any more
		}
	}
	lose()
	played := make(chan error, 1)
	go func() {
		var err error
		s, err = c.others(ctx, server)
		played <- err
	}()
	time.Sleep(othersWarmup)
	profiled := profile(ctx, server, c.For, c.Profile)
	v, err := c.come(ctx, server, n, func(ctx context.Context, i int) error { return guests[i].comeBack(ctx, server, i) })
	if err := errors.Join(err, <-played, <-profiled); err != nil {
		return s, err
	}
	there, err := settled(ctx, server, n) // not before: it would decide when the collector runs next
	if err != nil {
		return s, err
	}
	lose()
	away, err := settled(ctx, server, n)
	if err != nil {
		return s, err
	}
	v["quiet_p99_ms"], v["others_p99_ms"] = quiet.values["p99_ms"], s.values["p99_ms"]
	v["server_gcs"] = s.values["server_gcs"]
	if before.RSS > 0 {
		v["bytes_per_session"] = (float64(there.RSS) - float64(before.RSS)) / float64(n)
		v["away_bytes_per_session"] = (float64(away.RSS) - float64(before.RSS)) / float64(n)
	}
	return sample{values: v}, nil
}

// floor measures connections that do nothing but greet, with tickets of those before them.
func (c *returnCmd) floor(ctx context.Context, server Info, n int) (s sample, err error) {
	l, err := newLoad(ctx, loadConfig{})
	if err != nil {
		return s, err
	}
	clients := make([]plain, n)
	greet := func(ctx context.Context, i int) error {
		err := patiently(ctx, func() error { return clients[i].greet(ctx, l, server, i) })
		if err == nil {
			_ = clients[i].conn.Close(0, "") // it is not needed any more
		}
		return err
	}
	for i := range clients {
		clients[i] = plain{dialer: &l.dialer, tickets: link.NewTickets()}
	}
	if err := atOnce(ctx, n, c.AtOnce, greet); err != nil {
		return s, err
	}
	s.values, err = c.come(ctx, server, n, greet)
	return s, err
}

// come does something for 0 to n-1, and measures how long after the beginning each was done, and the CPU time of both ends.
func (c *returnCmd) come(ctx context.Context, server Info, n int, f func(ctx context.Context, i int) error) (map[string]float64, error) {
	var before, after Usage
	if err := get(ctx, server.Control, "/usage", &before); err != nil {
		return nil, err
	}
	ours := ownUsage()
	h, err := timed(ctx, n, c.AtOnce, 0, f)
	if err := errors.Join(err, get(ctx, server.Control, "/usage", &after)); err != nil {
		return nil, err
	}
	v := map[string]float64{"sessions": float64(n), "all_s": h.most.Seconds()}
	h.quantiles(v, "")
	if c.Split {
		v["server_ms_per_return"] = 1000 * (after.CPU() - before.CPU()) / float64(n)
		v["client_ms_per_return"] = 1000 * (ownUsage().CPU() - ours.CPU()) / float64(n)
	}
	return v, nil
}

// settleLook is the time between two looks of settled: closed connections are gone soon after.
const settleLook = 500 * time.Millisecond

// settled is the server's usage once it has so many sessions, and no connection is about to end any more.
func settled(ctx context.Context, server Info, sessions int) (Usage, error) {
	last := Usage{Gos: math.MaxInt}
	for end := time.Now().Add(settleTime); ; {
		var u Usage
		if err := get(ctx, server.Control, "/usage?collect", &u); err != nil || u.Joined == sessions && u.Gos >= last.Gos {
			return u, err
		}
		if time.Now().After(end) {
			return u, fmt.Errorf("bench: the server has %d sessions, not %d", u.Joined, sessions)
		}
		last = u
		time.Sleep(settleLook)
	}
}

// cycles measures what is left of clients that come, come back and go.
func (c *returnCmd) cycles(ctx context.Context, server Info) (s sample, err error) {
	l, err := newLoad(ctx, loadConfig{})
	if err != nil {
		return s, err
	}
	cycle := func(ctx context.Context, i int) error {
		var g guest
		if err := g.enter(ctx, l, server, i%1000); err != nil {
			return err
		}
		_ = g.conn.Close(0, "lost") // nothing is to be said any more
		if err := g.comeBack(ctx, server, i); err != nil {
			return err
		}
		return g.leave()
	}
	first := max(c.Cycles/10, 1)
	if err := atOnce(ctx, first, c.AtOnce, cycle); err != nil {
		return s, err
	}
	before, err := settled(ctx, server, 0)
	if err != nil {
		return s, err
	}
	begin := time.Now()
	if err := atOnce(ctx, c.Cycles-first, c.AtOnce, cycle); err != nil {
		return s, err
	}
	took := time.Since(begin)
	after, err := settled(ctx, server, 0)
	if err != nil {
		return s, err
	}
	s.values = map[string]float64{
		"operations_per_s": float64(c.Cycles-first) / took.Seconds(), "heap_growth_mb": (float64(after.Heap) - float64(before.Heap)) / 1e6,
		"rss_growth_mb": (float64(after.RSS) - float64(before.RSS)) / 1e6, "goroutine_growth": float64(after.Gos - before.Gos),
		"file_growth": float64(after.Files - before.Files),
	}
	return s, nil
}
