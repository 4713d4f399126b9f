package bench

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/sys/sleep"
	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

const idleMethod = "Established sessions, each with an object of its own and an open interest in a zone where nobody else is. Memory is the growth of the " +
	"server's resident memory from before the first session, after a collection that gives back what is free; CPU is what the server uses for all of them " +
	"while they say nothing, but for QUIC's keep-alives."

type idleCmd struct {
	Sessions []int         `default:"1000" help:"Sessions. Several numbers make several rows."`
	For      time.Duration `default:"5s" help:"Time in which CPU is measured, after half of it has passed."`
	placeFlags
	runFlags
}

func (c *idleCmd) jobs(*launcher) (jobs []job, err error) {
	if err := cmp.Or(checkTimes(c.For, 0), checkCount("sessions", 10_000, c.Sessions...)); err != nil {
		return nil, err
	}
	for _, n := range c.Sessions {
		jobs = append(jobs, job{
			name: fmt.Sprintf("%d idle sessions", n), settings: map[string]float64{"sessions": float64(n)}, server: &ServerConfig{},
			run: func(ctx context.Context, i Info) (sample, error) { return idle(ctx, i, n, c.For) },
		})
	}
	return jobs, nil
}

func idle(ctx context.Context, server Info, sessions int, d time.Duration) (s sample, err error) {
	l := newLoad(ctx, loadConfig{Clients: sessions, Zones: sessions})
	defer func() { err = errors.Join(err, l.close()) }()
	var before, end Usage
	if err := get(ctx, server.Control, "/usage?collect", &before); err != nil {
		return s, err
	}
	begin := time.Now()
	if err := l.enterAll(server); err != nil {
		return s, err
	}
	entered := time.Since(begin)
	if err := l.wait(l.now() + d/2); err != nil { // what coming in left behind settles
		return s, err
	}
	after, err := settled(l.ctx, server, sessions)
	if err != nil {
		return s, err
	}
	if err := errors.Join(l.wait(l.now()+d), get(ctx, server.Control, "/usage", &end)); err != nil {
		return s, err
	}
	if end.Joined != sessions {
		return s, fmt.Errorf("bench: of %d sessions %d are left", sessions, end.Joined)
	}
	n := float64(sessions)
	s.values = map[string]float64{
		"sessions": n, "enter_s": entered.Seconds(), "heap_bytes_per_session": (float64(after.Heap) - float64(before.Heap)) / n,
		"goroutines_per_session": float64(after.Gos-before.Gos) / n,
	}
	if server.PID == os.Getpid() {
		s.notes = []string{noteTogether}
		return s, nil
	}
	if after.RSS > 0 {
		s.values["bytes_per_session"], s.values["server_rss_mb"] = (float64(after.RSS)-float64(before.RSS))/n, float64(after.RSS)/1e6
	}
	s.values["cpu_us_per_session_s"] = (end.CPU() - after.CPU()) * 1e6 / n / (float64(end.Unix-after.Unix) / 1e9)
	return s, nil
}

const loginMethod = "All clients want to come in at the same moment, or at a rate; the time of one is from the moment at which it was meant to begin " +
	"until its session is established, handshake and refusals with a time to wait included. Sessions stay until all are in. By gate: QUIC and TLS " +
	"handshake, schema, one call to an AI that makes the session's object. By password: the same, to the accounts UberDOG (argon2id as it ships); the " +
	"accounts were made before. By token: the accounts' tokens, which cost no hash."

type loginCmd struct {
	Clients int      `default:"200" help:"Clients that want in."`
	Rate    int      `help:"So many want to begin each second; 0: all at once."`
	AtOnce  int      `default:"100" help:"Handshakes and calls under way."`
	Way     []string `default:"gate,password,token" enum:"gate,password,token" help:"How they come in: without an account, by password, by token."`
	placeFlags
	runFlags
}

func (c *loginCmd) jobs(*launcher) (jobs []job, err error) {
	if c.Clients < 1 || c.Clients > 10_000 || c.Rate < 0 || c.AtOnce < 1 {
		return nil, fmt.Errorf("%d logins at %d a second, %d at once: want 1 to 10000 logins, 1 or more at once, and no rate below 0: %w", c.Clients, c.Rate, c.AtOnce, ErrConfig)
	}
	pace := "at once"
	if c.Rate > 0 {
		pace = fmt.Sprintf("%d a second", c.Rate)
	}
	for _, way := range c.Way {
		jobs = append(jobs, job{
			name: fmt.Sprintf("%d logins by %s, %s", c.Clients, way, pace), settings: map[string]float64{"clients": float64(c.Clients), "rate": float64(c.Rate)},
			server: &ServerConfig{}, run: func(ctx context.Context, i Info) (sample, error) { return c.storm(ctx, i, way) },
		})
	}
	return jobs, nil
}

// storm is a number of clients that log in.
type storm struct {
	dialer  transport.Dialer
	server  Info
	atOnce  int
	clients []plain
	tokens  []string
	retries atomic.Int64
}

func (c *loginCmd) storm(ctx context.Context, server Info, way string) (sample, error) {
	l := newLoad(ctx, loadConfig{})
	s := &storm{server: server, atOnce: c.AtOnce, clients: make([]plain, c.Clients), tokens: make([]string, c.Clients)}
	defer s.leave()
	method := map[string]string{"password": "Login", "token": "Resume"}[way]
	if method != "" {
		if err := s.prepare(ctx, method == "Resume"); err != nil {
			return sample{}, err
		}
	}
	before, err := l.look(server, "?collect")
	if err != nil {
		return sample{}, err
	}
	h, err := timed(ctx, c.Clients, c.AtOnce, c.Rate, func(ctx context.Context, i int) error {
		args := credentials(i)
		if method == "Resume" {
			args = fields.AppendString(fields.AppendArrayHeader(nil, 1), s.tokens[i])
		}
		return s.enter(ctx, i, method, args)
	})
	if err != nil {
		return sample{}, err
	}
	after, err := l.look(server, "")
	if err != nil {
		return sample{}, err
	}
	out := spent(server, before, after, new(histogram))
	quantiles(h, out.values, "")
	took := (after.at - before.at).Seconds()
	out.values["operations_per_s"], out.values["retries"] = float64(c.Clients)/took, float64(s.retries.Load())
	if cores, ok := out.values["server_cores"]; ok {
		out.values["cpu_ms_per_login"] = cores * took * 1000 / float64(c.Clients)
	}
	return out, nil
}

// prepare makes the accounts, takes a token of each if asked to, and logs out.
func (s *storm) prepare(ctx context.Context, tokens bool) error {
	_, err := timed(ctx, len(s.clients), s.atOnce, 0, func(ctx context.Context, i int) error {
		if err := s.enter(ctx, i, "Register", credentials(i)); err != nil || !tokens {
			return err
		}
		result, err := s.clients[i].call(s.call(2, "Token", fields.AppendString(fields.AppendArrayHeader(nil, 1), "bench")))
		if err != nil {
			return err
		}
		if _, result, err = fields.ReadArrayHeader(result); err != nil {
			return err
		}
		token, _, err := fields.ReadString(result)
		s.tokens[i] = string(token)
		return err
	})
	s.leave()
	s.retries.Store(0)
	return err
}

// credentials are those of the i-th account, as the call's argument.
func credentials(i int) []byte {
	b := fields.AppendArrayHeader(nil, 2)
	b = fields.AppendString(b, fmt.Sprintf("player%d", i))
	return fields.AppendString(b, fmt.Sprintf("correct horse %d", i))
}

// call is the n-th call of a client, to the accounts UberDOG.
func (s *storm) call(n uint32, method string, args []byte) *wire.ClientCall {
	return &wire.ClientCall{Call: n, Ref: wire.UberDOGRef(auth.Number), Field: field("Auth", method), Timeout: 30_000, Args: args}
}

// enter connects a client and logs it in by a method of the accounts UberDOG, or by the gate if that is empty. It tries
// again what was refused with a time to wait.
func (s *storm) enter(ctx context.Context, i int, method string, args []byte) error {
	call := enterCall(1)
	if method != "" {
		call = s.call(1, method, args)
	}
	for {
		var err error
		if s.clients[i].conn == nil {
			s.clients[i].dialer = &s.dialer
			err = s.clients[i].greet(ctx, s.server, i)
		}
		if err == nil {
			if _, err = s.clients[i].call(call); err == nil {
				return nil
			}
		}
		wait, ok := auth.RetryAfter(err)
		if errors.Is(err, transport.ErrRefused) {
			wait, ok = 100*time.Millisecond, true
		}
		if !ok {
			return fmt.Errorf("login %d by %s: %w", i, strings.ToLower(method+" call"), err)
		}
		s.retries.Add(1)
		if !sleep.For(ctx, wait) {
			return context.Cause(ctx)
		}
	}
}

// leave ends all sessions.
func (s *storm) leave() {
	for i := range s.clients {
		s.clients[i].close("")
	}
	clear(s.clients)
}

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

func (c *returnCmd) jobs(*launcher) (jobs []job, err error) {
	if err := cmp.Or(checkTimes(c.For, 0), checkCount("at once", 10_000, c.AtOnce), checkCount("sessions", 10_000, c.Sessions...)); err != nil {
		return nil, err
	}
	for _, n := range c.Sessions {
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
		if err := checkCount("cycles", 1_000_000, c.Cycles); err != nil {
			return nil, err
		}
		jobs = append(jobs, job{name: fmt.Sprintf("%d cycles", c.Cycles), server: &ServerConfig{}, run: c.cycles})
	}
	return jobs, nil
}

// outage measures sessions that lose their connections and come back.
func (c *returnCmd) outage(ctx context.Context, server Info, n int, web bool) (s sample, err error) {
	dialer := new(transport.Dialer)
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
	end := func(text string) {
		for i := range guests {
			guests[i].close(text)
		}
	}
	defer end(transport.Goodbye)
	if err := atOnce(ctx, n, c.AtOnce, func(ctx context.Context, i int) error { return guests[i].enter(ctx, dialer, server, i) }); err != nil {
		return s, err
	}
	end("lost")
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
	end("lost")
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
	dialer := new(transport.Dialer)
	clients := make([]plain, n)
	greet := func(ctx context.Context, i int) error {
		defer clients[i].close("")
		return patiently(ctx, func() error { return clients[i].greet(ctx, server, i) })
	}
	for i := range clients {
		clients[i] = plain{dialer: dialer, tickets: transport.NewTickets()}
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
	v := quantiles(h, map[string]float64{"sessions": float64(n), "all_s": h.Quantile(1).Seconds()}, "")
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
	dialer := new(transport.Dialer)
	cycle := func(ctx context.Context, i int) error {
		var g guest
		if err := g.enter(ctx, dialer, server, i%1000); err != nil {
			return err
		}
		g.close("lost")
		defer g.close(transport.Goodbye)
		return g.comeBack(ctx, server, i)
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
