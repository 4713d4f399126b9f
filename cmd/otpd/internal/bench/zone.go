package bench

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"strings"
	"time"
)

const zoneMethod = "Each client sets three int16 on its own body at a fixed rate, all phases spread; a delivery is one such update seen by " +
	"one other client. Latency is from the intended time of sending, so that a late sender makes it longer, to the return of the read that " +
	"brought it; every delivery is counted and timed. CPU is getrusage of the server's process, bytes are QUIC packets with 28 bytes of IP " +
	"and UDP headers each, allocations are Go's own count. What lies outside of the measured time counts for nothing. Each run has a fresh server."

// zoneFlags say what clients in zones do.
type zoneFlags struct {
	Clients  []int         `default:"50" help:"Clients. Several numbers, here and below, make a row of each combination."`
	Zones    []int         `default:"1" help:"Zones that they are dealt out over."`
	Hz       []float64     `default:"10" help:"Updates a second of each client."`
	Highest  time.Duration `placeholder:"P99" help:"Look for the highest rate whose p99 stays below this, instead."`
	For      time.Duration `default:"10s" help:"Measured time."`
	Warmup   time.Duration `default:"2s" help:"Time under load before it."`
	Stall    []int         `default:"0" help:"So many of the clients stop to read when the measured time begins."`
	Coalesce bool          `help:"Set a latest field, by datagrams: an agent coalesces its values for a client that is behind."`
	Both     bool          `help:"Each row twice: without and with coalescing."`
	Ack      bool          `default:"true" negatable:"" help:"Ask for an acknowledgement of each update, as game clients do."`
}

type zoneCmd struct {
	zoneFlags
	serverFlags
	placeFlags
	runFlags
	Bare      bool    `help:"Each row against a server of nothing but quic-go, too: the floor."`
	BesideOne float64 `placeholder:"HZ" help:"Beside each row of several zones one of as many deliveries in one zone, by clients of this rate."`
	Profile   string  `type:"path" placeholder:"FILE" help:"Take a CPU profile of the server in the measured time of the last run."`
}

func (c *zoneCmd) run(ctx context.Context, _ *slog.Logger) error {
	if err := placeFor(c.Profile); err != nil {
		return err
	}
	return c.measure(ctx, "zone", zoneMethod, c.launcher(), c.jobs)
}

type clientsCmd struct {
	zoneFlags
	runFlags
	Server string `required:"" placeholder:"HOST:PORT" help:"Control address of a bench server."`
}

func (c *clientsCmd) run(ctx context.Context, _ *slog.Logger) error {
	start := &launcher{running: func(ctx context.Context) (Info, error) { return Ask(ctx, c.Server) }}
	zone := zoneCmd{zoneFlags: c.zoneFlags, serverFlags: serverFlags{Agents: []int{1}}}
	return c.measure(ctx, "clients", zoneMethod, start, zone.jobs)
}

// jobs has a row for every combination of the settings.
func (c *zoneCmd) jobs(start *launcher) (jobs []job, err error) {
	rates := c.Hz
	if c.Highest > 0 {
		rates = []float64{1}
	}
	for _, agents := range c.Agents {
		for _, zones := range c.Zones {
			for _, hz := range rates {
				for _, clients := range c.Clients {
					for _, stall := range c.Stall {
						cfg := loadConfig{Clients: clients, Zones: zones, Hz: hz, For: c.For, Warmup: c.Warmup, NoAck: !c.Ack, Stall: stall, Profile: c.Profile}
						if jobs, err = c.modes(jobs, start, agents, cfg); err == nil && c.BesideOne > 0 && zones > 1 {
							cfg.Clients, cfg.Zones, cfg.Hz, cfg.Stall = oneZone(clients, zones, hz/c.BesideOne), 1, c.BesideOne, 0
							jobs, err = c.modes(jobs, start, agents, cfg)
						}
						if err != nil {
							return nil, err
						}
					}
				}
			}
		}
	}
	return jobs, nil
}

// oneZone is how many clients in one zone cause about as many deliveries as those in several, which send times as often.
func oneZone(clients, zones int, times float64) int {
	deliveries := 0.0
	for i := range zones {
		n := float64(zoneSize(clients, zones, i))
		deliveries += n * (n - 1) * times
	}
	return int(math.Round((1 + math.Sqrt(1+4*deliveries)) / 2)) // n * (n - 1) = deliveries
}

// modes adds the rows of one combination: without and with coalescing, and against a bare server.
func (c *zoneCmd) modes(jobs []job, start *launcher, agents int, cfg loadConfig) ([]job, error) {
	type mode struct{ coalesce, bare bool }
	modes := []mode{{coalesce: c.Coalesce}}
	if c.Both {
		modes = []mode{{}, {coalesce: true}}
	}
	if c.Bare {
		modes = append(modes, mode{bare: true})
	}
	for _, m := range modes {
		cfg.Coalesce = m.coalesce
		if err := cfg.validate(); err != nil {
			return nil, err
		}
		if m.bare && cfg.Stall > 0 {
			return nil, fmt.Errorf("a bare server ejects nobody: %w", ErrConfig)
		}
		jobs = append(jobs, c.job(start, cfg, ServerConfig{Agents: agents, Shards: c.Shards, Bare: m.bare, Flush: c.Flush}))
	}
	return jobs, nil
}

func (c *zoneCmd) job(start *launcher, cfg loadConfig, server ServerConfig) job {
	j := job{name: zoneName(cfg, server, c.Highest), server: &server, run: cfg.run, settings: map[string]float64{
		"clients": float64(cfg.Clients), "zones": float64(cfg.Zones), "agents": float64(server.Agents),
		"seconds": cfg.For.Seconds(), "warmup_seconds": cfg.Warmup.Seconds(), "coalesce": flag(cfg.Coalesce), "acknowledged": flag(!cfg.NoAck || cfg.Coalesce),
		"bare": flag(server.Bare), "stall": float64(cfg.Stall),
	}}
	if server.Bare {
		j.settings["flush_ms"] = milliseconds(server.Flush)
	}
	if c.Highest == 0 {
		j.settings["hz"] = cfg.Hz
		return j
	}
	j.settings["below_ms"] = milliseconds(c.Highest)
	j.server = nil // each try has its own
	j.run = func(ctx context.Context, _ Info) (sample, error) {
		rate := search{first: 20, top: maxHz, step: 1, of: "Hz", below: c.Highest}
		if cfg.Coalesce {
			rate.missing = 1
		}
		hz, s, err := rate.highest(ctx, func(hz int) (sample, error) {
			cfg.Hz = float64(hz)
			return start.with(ctx, server, func(i Info) (sample, error) { return cfg.run(ctx, i) })
		})
		if err == nil {
			s.values["hz"] = float64(hz)
		}
		return s, err
	}
	return j
}

func flag(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

func zoneName(cfg loadConfig, server ServerConfig, below time.Duration) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%d clients", cfg.Clients)
	if cfg.Zones > 1 {
		fmt.Fprintf(&b, " in %d zones", cfg.Zones)
	}
	if server.Agents > 1 {
		fmt.Fprintf(&b, " at %d agents", server.Agents)
	}
	if below > 0 {
		fmt.Fprintf(&b, ", p99 below %v", below)
	} else {
		fmt.Fprintf(&b, " at %g Hz", cfg.Hz)
	}
	if cfg.Stall > 0 {
		fmt.Fprintf(&b, ", %d stop reading", cfg.Stall)
	}
	switch {
	case server.Bare && server.Flush > 0:
		fmt.Fprintf(&b, ", bare quic-go, flush %v", server.Flush)
	case server.Bare:
		b.WriteString(", bare quic-go, at once")
	case cfg.Coalesce:
		b.WriteString(", coalescing")
	case cfg.NoAck:
		b.WriteString(", not acknowledged")
	}
	return b.String()
}
