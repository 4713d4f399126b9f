package daemon

import (
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/messagedirector/stalls"
)

// Stalling says how a daemon or an AI process holds up players although it is alive.
type Stalling struct {
	ID      do.ID   `json:"id"`
	Name    string  `json:"name"`
	Pauses  int     `json:"pauses,omitempty"`  // of the whole process in the last 30 s; 0 unless it stutters
	Paused  float64 `json:"paused,omitempty"`  // seconds that they took
	Blocked float64 `json:"blocked,omitempty"` // seconds for which the loop of its game has been stuck; 0 during the first 3
}

// stalling describes this daemon and all that it is connected with, whether they stall or not.
func (d *Daemon) stalling() (all []Stalling) {
	for _, v := range d.director.Vitals() {
		all = append(all, Stalling{v.Node, v.Name, v.Pauses.Count, v.Pauses.Total.Seconds(), v.Blocked.Seconds()})
	}
	if len(all) > 0 {
		all[0].Name = d.cfg.name()
	}
	return all
}

func (h health) collectStalls(ch chan<- prometheus.Metric) {
	delays := map[do.ID]float64{}
	if c := h.d.cluster; c != nil {
		for _, s := range c.ownShards() {
			delays[s.Standby] = max(delays[s.Standby], s.StandbyDelay)
		}
	}
	for _, s := range h.d.stalling() {
		gauge := func(name, help string, v float64) {
			node := prometheus.Labels{"node": s.ID.String(), "name": strings.ToValidUTF8(s.Name, "?")}
			ch <- prometheus.MustNewConstMetric(describe(name, help, node), prometheus.GaugeValue, v)
		}
		gauge("node_paused_seconds", "For how much of the last 30 s a daemon or AI process that stutters did not run; 0 for a healthy one.", s.Paused)
		gauge("node_blocked_seconds", "For how long the loop of the game in a daemon or AI process has been stuck; 0 during the first 3 s.", s.Blocked)
		gauge("standby_delay_seconds", "For how much of the last 30 s a shard of this daemon has waited for a slow standby; 0 for a healthy one.", delays[s.ID])
	}
}

// lateAck is how long a standby may take to acknowledge a record before its shard counts as waiting.
const lateAck = 200 * time.Millisecond

// delay is what an owner has seen of the waits for one standby.
type delay struct {
	standby    do.ID
	at, silent time.Duration // of the last sample
	late       time.Duration // since the last acknowledgement
	waits      stalls.Window
	sum        stalls.Sum
}

// sample takes the age of the oldest record that is not acknowledged. A wait counts when it ends, since the standby may be dead. A long
// time between two samples does not count: it was the owner that stood still.
func (d *delay) sample(now, silent time.Duration) {
	if silent < d.silent && d.late > 0 {
		d.waits.Add(now, d.late)
		d.late = 0
	}
	if passed := now - d.at; silent >= lateAck && passed < lateAck {
		d.late += passed
	}
	d.at, d.silent, d.sum = now, silent, d.waits.Stutter(now)
}

// describe measures the standbys of the shards here, and returns the status of these shards.
func (p *placer) describe(now time.Duration) (all []ShardStatus) {
	d := p.c.d
	for _, s := range p.core.Protections() {
		m := &p.delays[s.Shard]
		if m.standby != s.Standby {
			*m = delay{standby: s.Standby}
		}
		if server, was := d.hosting.hostOf(p.shards[s.Shard][0]), m.sum; server != nil && !s.Standby.IsZero() {
			var silent time.Duration
			for _, r := range server.Standbys() {
				silent = max(silent, r.Silent)
			}
			switch m.sample(now, silent); {
			case was.Count == 0 && m.sum.Count > 0:
				d.log.Warn("a slow standby holds up its shard: check its machine and its network, or stop it",
					"shard", s.Shard, "node", s.Standby, "name", p.c.names.of(s.Standby), "waited", m.sum.String())
			case was.Count > 0 && m.sum.Count == 0:
				d.log.Info("a slow standby keeps up again", "shard", s.Shard, "node", s.Standby, "name", p.c.names.of(s.Standby))
			}
		}
		all = append(all, ShardStatus{Shard: s.Shard, Owner: d.node.ID(), Standby: s.Standby, Unprotected: p.c.names.in(s.Why), StandbyDelay: m.sum.Total.Seconds()})
	}
	return all
}
