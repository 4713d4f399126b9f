package bench

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"time"

	"golang.org/x/net/ipv4"
)

const playersMethod = "Players are in zones of a few and see each other; each sets its position at the rate, all phases spread, says something now and then, and changes " +
	"places with somebody in another zone. Those of a bare server stay where they are. The highest number is searched " +
	"by doubling, then by halving the range, until the next step is less than a tenth: p99 has to stay below the bound, and 95 % of the positions have to come. A number " +
	"is too high if it fails twice. Latency is from the intended time of sending to the return of the read that brought it. Positions are latest values: one that was " +
	"replaced by the next counts with its age when that came. The players speak QUIC by a minimal " +
	"client, which acknowledges as quic-go does, so that one core can play them, and WebSocket as Go clients do; what is due within half a millisecond is sent together. Each try has a fresh " +
	"server. CPU is getrusage of the server's process."

type playersCmd struct {
	Group   []int         `default:"10,30,100" help:"Players in a zone. Several numbers make several rows."`
	Carrier []string      `default:"quic,websocket" enum:"quic,websocket" help:"What carries their connections: quic, websocket."`
	Players []int         `placeholder:"N" help:"Measure so many players, instead of searching for the highest number."`
	Hz      float64       `default:"10" help:"Positions a second of each."`
	Say     time.Duration `default:"10s" help:"Each says something to its zone once in this time; 0: never."`
	Move    time.Duration `default:"30s" help:"Each goes to another zone once in this time; 0: never."`
	Below   time.Duration `default:"100ms" help:"What p99 has to stay below."`
	Most    int           `default:"5000" help:"Do not search above so many players."`
	For     time.Duration `default:"5s" help:"Measured time."`
	Warmup  time.Duration `default:"2s" help:"Time under load before it."`
	Pause   time.Duration `help:"Stop the server for so long within the measured time, and tell for how long deliveries take more than 100 ms afterwards."`
	Bare    bool          `default:"true" negatable:"" help:"The same with a server of nothing but quic-go, and the packets that the system sends in a second: the floor."`
	Profile string        `type:"path" placeholder:"FILE" help:"Take a CPU profile of the server in the measured time of the last run."`
	serverFlags
	placeFlags
	runFlags
}

func (c *playersCmd) run(ctx context.Context, _ *slog.Logger) error {
	if err := placeFor(c.Profile); err != nil {
		return err
	}
	return c.measure(ctx, "players", playersMethod, c.launcher(), c.jobs)
}

func (c *playersCmd) jobs(start *launcher) (jobs []job, err error) {
	for _, group := range c.Group {
		if group < 2 {
			return nil, fmt.Errorf("%d players in a zone: want 2 or more: %w", group, ErrConfig)
		}
		for _, n := range append(slices.Clone(c.Players), c.Most) {
			cfg := c.load(n, group, "quic", false)
			if err := cfg.validate(); err != nil {
				return nil, err
			}
		}
		for _, carrier := range c.Carrier {
			jobs = append(jobs, c.group(start, group, carrier, false)...)
		}
		if c.Bare {
			jobs = append(jobs, c.group(start, group, "quic", true)...)
		}
	}
	if c.Bare {
		jobs = append(jobs, job{name: "packets to loopback by sendmmsg", run: func(context.Context, Info) (sample, error) { return sendPackets(time.Second) }})
	}
	return jobs, nil
}

// group has the rows of one size of zones.
func (c *playersCmd) group(start *launcher, group int, carrier string, bare bool) (jobs []job) {
	server := ServerConfig{Agents: c.Agents[0], Shards: c.Shards, FlushMost: c.FlushMost, Bare: bare, Flush: c.Flush}
	add := func(name string, players int, run func(context.Context) (sample, error)) {
		name = fmt.Sprintf("%s, zones of %d, %s", name, group, carrier)
		if bare {
			name += "-go alone"
		}
		jobs = append(jobs, job{name: name, run: func(ctx context.Context, _ Info) (sample, error) { return run(ctx) }, settings: map[string]float64{
			"players": float64(players), "group": float64(group), "hz": c.Hz, "bare": flag(bare), "websocket": flag(carrier == "websocket"), "below_ms": milliseconds(c.Below),
		}})
	}
	measure := func(ctx context.Context, n int) (sample, error) {
		s, err := start.with(ctx, server, func(i Info) (sample, error) { return c.load(n, group, carrier, bare).run(ctx, i) })
		if err == nil {
			s.values["players"] = float64(n)
		}
		return s, err
	}
	for _, n := range c.Players {
		add(fmt.Sprintf("%d players", n), n, func(ctx context.Context) (sample, error) { return measure(ctx, n) })
	}
	if len(c.Players) > 0 {
		return jobs
	}
	most := 0
	add("most players", 0, func(ctx context.Context) (s sample, err error) {
		players := search{first: max(500/group, 1) * group, top: c.Most / group * group, step: group, of: "players", below: c.Below, missing: 0.05}
		most, s, err = players.highest(ctx, func(n int) (sample, error) { return measure(ctx, n) })
		return s, err
	})
	add("half of them", 0, func(ctx context.Context) (sample, error) { return measure(ctx, max(most/2/group, 1)*group) })
	return jobs
}

// load is what n players do in zones of a size.
func (c *playersCmd) load(n, group int, carrier string, bare bool) loadConfig {
	does := life{say: c.Say, swap: c.Move}
	if bare {
		does.swap = 0 // the server knows no moves
	}
	return loadConfig{Clients: n, Zones: max(n/group, 1), Hz: c.Hz, For: c.For, Warmup: c.Warmup, Lean: true, Latest: !bare, WebSocket: carrier == "websocket", life: &does, Pause: c.Pause, Profile: c.Profile}
}

// sendPackets measures how many packets of 200 bytes this core can give to as many sockets as a system call takes.
func sendPackets(d time.Duration) (s sample, err error) {
	const atOnce, size = 64, 200
	from, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return s, err
	}
	defer from.Close()
	messages := make([]ipv4.Message, atOnce)
	for i := range messages {
		to, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
		if err != nil {
			return s, err
		}
		defer to.Close()
		messages[i] = ipv4.Message{Buffers: [][]byte{make([]byte, size)}, Addr: to.LocalAddr()}
	}
	batch := ipv4.NewPacketConn(from)
	cost, err := repeat(d, func() (int, error) { return batch.WriteBatch(messages, 0) })
	return sample{values: cost.values("packets_per_s")}, err
}
