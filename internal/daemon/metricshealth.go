package daemon

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"
)

// health has the metrics of what otpd status shows. Each daemon reports its own view, and asks nobody.
type health struct{ d *Daemon }

// Describe leaves the metrics unchecked, because labels come and go with roles.
func (health) Describe(chan<- *prometheus.Desc) {}

func (h health) Collect(ch chan<- prometheus.Metric) {
	d, one := h.d, map[bool]int{true: 1}
	gauge := func(name, help string, v int, labels prometheus.Labels) {
		ch <- prometheus.MustNewConstMetric(describe(name, help, labels), prometheus.GaugeValue, float64(v))
	}
	alive, vacant, leads, lost := 1, 0, true, uint64(0)
	unprotected, failovers := 0, uint64(0)
	if c := d.cluster; c != nil {
		for _, s := range c.ownShards() {
			unprotected += one[s.Standby.IsZero()]
		}
		failovers = c.failovers.Load()
		daemons, _ := d.node.Daemons()
		alive, vacant, leads, lost = len(daemons), len(c.vacant(daemons)), d.node.Leads() > 0, c.lost.Load()
	}
	gauge("info", "Always 1; the labels have the daemon's name and release.", 1, prometheus.Labels{"name": d.cfg.name(), "release": release()})
	gauge("ready", "1 while /readyz says that clients can play here.", one[d.Ready() == nil], nil)
	gauge("daemons", "Living daemons that this one knows of, including itself.", alive, nil)
	gauge("leader", "1 while this daemon leads its cluster. A single daemon always does.", one[leads], nil)
	gauge("partitions_vacant", "Partitions that no daemon hosts.", vacant, nil)
	ch <- prometheus.MustNewConstMetric(
		describe("partitions_lost_total", "Partitions that this daemon took over without the objects that were in their memory.", nil), prometheus.CounterValue, float64(lost))
	gauge("shards_unprotected", "Shards that this daemon of a cluster owns, and that have no complete standby.", unprotected, nil)
	ch <- prometheus.MustNewConstMetric(
		describe("failovers_total", "Shards that a standby in this daemon took over from a dead owner, with their objects.", nil), prometheus.CounterValue, float64(failovers))
	gauge("certificate_renewal_overdue", "1 while the certificate of the setting domain should have been renewed, and is not.", one[d.renewalOverdue() != ""], nil)
	gauge("certificate_expiry_timestamp_seconds", "Unix time at which the certificate for clients expires.", int(d.cert.Load().until.Unix()), nil)

	h.collectStalls(ch)

	processes, roles := d.processes()
	gauge("processes", "AI processes and tools that have joined by the bus.", len(processes), nil)
	for _, r := range roles {
		role := prometheus.Labels{"role": strings.ToValidUTF8(r.Role, "?")}
		gauge("role_active", "1 while a process has this AI role. The series ends with the role's last process.", one[r.Active != nil], role)
		gauge("role_standbys", "Processes that wait for this AI role.", len(r.Waiting), role)
	}
}
