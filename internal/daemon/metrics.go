package daemon

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/otpd/otpd/clientagent"
	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

// Stats are the counters of the roles.
type Stats struct {
	Partitions int // of the cluster, without partition 0
	Hosted     int // partitions in this process
	Director   messagedirector.Stats
	Database   database.Counters
	States     []stateserver.Counters
	Agents     []clientagent.Stats
}

// Stats returns recent copies of the roles' counters.
func (d *Daemon) Stats() Stats {
	s := Stats{Partitions: int(d.cfg.Partitions), Director: d.director.Stats()}
	if db := d.hosting.databaseServer(); db != nil {
		s.Database = db.Counters()
	}
	for _, one := range d.hosting.stateServers() {
		s.Hosted += len(one.partitions)
		s.States = append(s.States, one.Counters())
	}
	for _, one := range d.agents {
		s.Agents = append(s.Agents, one.Stats())
	}
	return s
}

// metrics reads the counters when somebody scrapes; no role knows of it.
type metrics struct{ d *Daemon }

func describe(name, help string, labels prometheus.Labels) *prometheus.Desc {
	return prometheus.NewDesc("otpd_"+name, help, nil, labels)
}

func (metrics) Describe(ch chan<- *prometheus.Desc) {
	// Unchecked, because labels come and go with participants.
}

func (m metrics) Collect(ch chan<- prometheus.Metric) {
	stats := m.d.Stats()
	count := func(name, help string, v uint64, labels prometheus.Labels) {
		ch <- prometheus.MustNewConstMetric(describe(name, help, labels), prometheus.CounterValue, float64(v))
	}
	gauge := func(name, help string, v float64, labels prometheus.Labels) {
		ch <- prometheus.MustNewConstMetric(describe(name, help, labels), prometheus.GaugeValue, v)
	}
	for _, g := range m.d.gameMetrics() {
		labels, kind := prometheus.Labels{}, prometheus.GaugeValue
		for i := 0; i+1 < len(g.Labels); i += 2 {
			labels[g.Labels[i]] = g.Labels[i+1]
		}
		if g.Counter {
			kind = prometheus.CounterValue
		}
		ch <- prometheus.MustNewConstMetric(prometheus.NewDesc(g.Name, g.Help, nil, labels), kind, g.Value)
	}
	m.d.collectClock(ch)
	m.d.collectSums(count, gauge)
	gauge("level", "The level of the world, which this daemon writes.", float64(m.d.level()), nil)
	gauge("level_newest", "The newest level of this daemon's release.", float64(wire.NewestLevel), nil)
	one := map[bool]float64{true: 1}
	count("routed_total", "Messages routed, from this process and from others.", stats.Director.Routed, nil)
	count("routed_copies_total", "Copies of routed messages that were delivered to inboxes, or queued for other processes.", stats.Director.Delivered, nil)
	for name, inbox := range inboxesByName(stats.Director) {
		participant := prometheus.Labels{"participant": name}
		gauge("inbox_messages", "Messages waiting in the inbox of a component.", float64(inbox.Depth), participant)
		gauge("inbox_bytes", "Approximate bytes waiting in the inbox of a component.",
			float64(inbox.Bytes), participant)
		gauge("inbox_age_seconds", "Age of the oldest message in the inbox of a component.",
			inbox.Age.Seconds(), participant)
	}
	gauge("node_queue_limit_bytes", "Queue size at which a process is declared dead (bus_queue).", float64(stats.Director.PeerLimit), nil)
	gauge("node_queues_limit_bytes", "Limit of the queues of all processes together (bus_queues).", float64(stats.Director.PeersLimit), nil)
	count("nodes_too_far_behind_total", "Processes declared dead because their queue was too long.", stats.Director.Expelled, nil)
	count("nodes_dead_total", "Daemons and AI processes that were declared dead instead of leaving in order.", stats.Director.Dead, nil)
	for _, p := range stats.Director.Peers {
		node := prometheus.Labels{"node": p.Node.String(), "name": p.Name}
		gauge("node_queue_messages", "Messages queued for another process.", float64(p.Queue.Depth), node)
		gauge("node_queue_bytes", "Approximate bytes that another process has not received yet.", float64(p.Queue.Bytes), node)
		gauge("node_queue_age_seconds", "Age of the oldest message queued for another process.", p.Queue.Age.Seconds(), node)
		count("node_links_lost_total", "Times that messages to another process were lost and resent; grows on a bad network.", p.Lost, node)
	}
	for i, c := range stats.States {
		state := prometheus.Labels{"state": number(i)}
		gauge("objects", "Objects in memory.", float64(c.Objects), state)
		count("updates_total", "Accepted sets and events.", c.Updates, state)
		count("refused_total", "Refused requests.", c.Refused, state)
		gauge("dirty_objects", "Objects with changed db fields that have not been written yet.", float64(c.Dirty), state)
		count("lost_writes_total", "Accepted values that the database rejected permanently; they exist in memory only.", c.Lost, state)
		gauge("write_lag_seconds", "Age of the oldest unwritten change.", float64(c.WriteLag)/1e9, state)
		gauge("calls_waiting", "Calls waiting for an answer from their AI.", float64(c.Calls), state)
		gauge("zones_awake", "Zones of paged parents that are in memory, or on their way in or out.", float64(c.Zones), state)
		gauge("zones_waking", "Zones that are being read from the database, or wait for their turn.", float64(c.ZonesWaking), state)
		count("zone_wakes_total", "Zones that have woken.", c.Wakes, state)
		wakeTime := describe("zone_wake_seconds_total", "Time from the first request for each of these zones until it opened.", state)
		ch <- prometheus.MustNewConstMetric(wakeTime, prometheus.CounterValue, float64(c.WakeTime)/1e9)
	}
	for i, c := range stats.Agents {
		agent := prometheus.Labels{"agent": number(i)}
		gauge("sessions", "Client sessions.", float64(c.Sessions), agent)
		gauge("agent_workers", "Workers that share the agent's sessions.", float64(len(m.d.agents[i].Workers())), agent)
		count("deliveries_total", "Updates queued for sessions.", c.Deliveries, agent)
		for _, e := range c.Ejects {
			count("ejects_total", "Sessions ended by the agent, by reason.", e.Count, prometheus.Labels{"agent": number(i), "reason": e.Reason.Name()})
		}
		count("calls_total", "Calls from clients.", c.Calls, agent)
		count("calls_unknown_total", "Calls from clients that were answered with an unknown outcome.", c.CallsUnknown, agent)
		count("datagrams_received_total", "Datagrams from clients.", c.DatagramsIn, agent)
		count("datagrams_sent_total", "Datagrams to clients.", c.DatagramsOut, agent)
		count("client_received_bytes_total", "Bytes of frames from clients.", c.BytesIn, agent)
		count("client_sent_bytes_total", "Bytes of frames to clients.", c.BytesOut, agent)
		count("enters_total", "Objects that entered a session's view.", c.Enters, agent)
		count("leaves_total", "Objects that left a session's view.", c.Leaves, agent)
		count("interests_opened_total", "Interest operations started.", c.InterestsOpened, agent)
		count("interests_done_total", "Interest operations answered.", c.InterestsDone, agent)
		count("opening_timeouts_total", "Attempts to open a zone that timed out waiting for a shard.", c.OpeningTimeouts, agent)
		count("gaps_total", "Times that the agent had to ask a state server where an object is.", c.Gaps, agent)
		count("repairs_total", "Zones whose objects were requested again after partitions changed hosts.", c.Repairs, agent)
		count("sessions_away_total", "Sessions that lost their connection and waited for the client to reconnect.", c.Away, agent)
		count("sessions_returned_total", "Sessions resumed by their client.", c.Returns, agent)
		count("sessions_adopted_total", "Sessions taken over from a daemon that has died.", c.Adopted, agent)
		count("sessions_followed_total", "Sessions that have followed their avatars here.", c.Followed, agent)
		gauge("agent_unreachable", "1 if its players have had to go to other daemons, and none has reached it since.", one[c.Unreachable], agent)
		count("beats_total", "Times that a busy worker read all its clients at once.", c.Beats, agent)
		count("small_values_total", "Deliveries of latest values in the small format.", c.SmallValues, agent)
		count("over_budget_total", "Times that a zone's latest values waited for a budget.", c.OverBudget, agent)
		gauge("slow_links", "Sessions whose link is slower than their traffic.", float64(c.SlowLinks), agent)
		count("pauses_total", "Times that a session was paused because its client did not read.", c.Pauses, agent)
		count("missed_events_total", "Events that paused sessions missed.", c.Missed, agent)
		count("frame_panics_total", "Panics recovered while checking a client's frame; anything but 0 is a bug in otpd.", c.Panics, agent)
		ch <- histogram(describe("client_input_seconds", "Time that input from clients waited for the agent.", agent), m.d.agents[i].Latency())
	}
	gauge("partitions", "Partitions that this daemon hosts.", float64(stats.Hosted), nil)
	var given, taken uint64
	if c := m.d.cluster; c != nil {
		given, taken = c.given.Load(), c.taken.Load()
	}
	count("partitions_given_total", "Partitions that moved from this daemon to another one.", given, nil)
	count("partitions_taken_total", "Partitions that moved from another daemon to this one.", taken, nil)
	count("database_operations_total", "Operations sent to the database.", stats.Database.Operations, nil)
	gauge("draining", "1 while the daemon is draining and accepts no new players.", one[m.d.draining.Load() != nil], nil)
	away := stats.Database.Away || m.d.cluster != nil && m.d.cluster.pinger.lost() != nil
	gauge("database_away", "1 while the database is unreachable from this daemon.", one[away], nil)
	for _, reason := range []wire.Code{wire.CodeReadOnly, wire.CodeDiskFull} {
		gauge("database_refuses_writes", "1 while the database can be read but refuses writes.", one[stats.Database.Refusing == reason], prometheus.Labels{"reason": reason.Name()})
	}
	count("database_refused_writes_total", "Writes refused by a read-only database or a full disk; they are retried.", stats.Database.Refusals, nil)
	gauge("database_lag_seconds", "Age of the oldest unanswered database request.", float64(stats.Database.Lag)/1e9, nil)
}

// inboxesByName adds up the inboxes of participants with one name, which are the workers of an agent.
func inboxesByName(stats messagedirector.Stats) map[string]messagedirector.InboxStats {
	sums := map[string]messagedirector.InboxStats{}
	for _, p := range stats.Participants {
		sum := sums[p.Name]
		sum.Depth += p.Inbox.Depth
		sum.Bytes += p.Inbox.Bytes
		sum.Age = max(sum.Age, p.Inbox.Age)
		sums[p.Name] = sum
	}
	return sums
}

// histogram converts an agent's latency buckets to cumulative ones.
func histogram(d *prometheus.Desc, latency *clientagent.Histogram) prometheus.Metric {
	buckets, sum := latency.Snapshot()
	cumulative, total := make(map[float64]uint64, len(buckets)), uint64(0)
	for i, b := range buckets {
		total += b.Count
		if i < len(buckets)-1 {
			cumulative[b.Bound.Seconds()] = total
		}
	}
	return prometheus.MustNewConstHistogram(d, total, sum.Seconds(), cumulative)
}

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
	h.collectStarts(ch)
	h.collectBackups(ch)

	processes, roles := d.processes(d.director.Stats().Peers)
	gauge("processes", "AI processes and tools that have joined by the bus.", len(processes), nil)
	for _, r := range roles {
		role := prometheus.Labels{"role": strings.ToValidUTF8(r.Role, "?")}
		gauge("role_active", "1 while a process has this AI role. The series ends with the role's last process.", one[r.Active != nil], role)
		gauge("role_standbys", "Processes that wait for this AI role.", len(r.Waiting), role)
	}
}
