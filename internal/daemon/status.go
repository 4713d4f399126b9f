package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/sys/version"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/wire"
)

// Status is /status on the admin port: the daemons of the cluster, or the only one.
type Status struct {
	Daemons []DaemonStatus `json:"daemons"`
	Vacant  []do.Partition `json:"vacant"`           // partitions that no daemon hosts at the moment
	Shards  []ShardStatus  `json:"shards,omitempty"` // of a cluster

	// Processes are the AI processes that have joined by the bus. One in the daemon's own process, as in otpd demo, is not among them.
	Processes []Process `json:"processes"`
	// AIRoles are the roles that have a process, including games in a daemon's own process.
	AIRoles  []AIRole       `json:"ai_roles"`
	Pools    []Pool         `json:"pools,omitempty"`
	Database DatabaseStatus `json:"database"`
	// Stalling are the daemons and AI processes that stutter, or whose game is stuck.
	Stalling []Stalling `json:"stalling,omitempty"`
}

// DaemonStatus is what a daemon says of itself, or what the others know of it if it says nothing.
type DaemonStatus struct {
	ID      do.ID    `json:"id"`   // of this start
	Name    string   `json:"name"` // node_name, or that of its machine
	Bus     string   `json:"bus"`
	Agents  []Agent  `json:"agents"`
	State   State    `json:"state"`
	Reason  string   `json:"reason,omitempty"` // of any state but ready
	Roles   []string `json:"roles"`            // that it has now
	Hosts   []Hosts  `json:"hosts"`
	CPU     float64  `json:"cpu"` // the part of its processors that it uses, from 0 to 1
	Release string   `json:"release"`
	Dev     bool     `json:"dev,omitempty"` // it runs in dev mode

	Level  wire.Level  `json:"level,omitempty"` // of the world, which it writes
	Speaks wire.Levels `json:"speaks,omitzero"`

	// NotRenewed says until when the certificate of its domain is valid, and the last problem, if that should have been renewed by now.
	NotRenewed string `json:"not_renewed,omitempty"`

	Shards   []ShardStatus   `json:"shards,omitempty"`   // that it owns
	Standbys []int           `json:"standbys,omitempty"` // the shards of which it is the complete standby
	Database *DatabaseStatus `json:"database,omitempty"` // of the daemon with that role
	// NoDatabase says why this daemon of a cluster does not reach the database. It is empty if it does.
	NoDatabase string `json:"no_database,omitempty"`
	// SlowDatabase is the round trip to the database, in seconds, if that has been 25 ms or more for several seconds.
	SlowDatabase float64 `json:"slow_database,omitempty"`

	Pools        []string      `json:"pools,omitempty"` // of the game in its process
	FailedStarts []FailedStart `json:"failed_starts,omitempty"`
	Backup       *BackupStatus `json:"backup,omitempty"`
}

// Agent is where players connect.
type Agent struct {
	daemon string // its name, for the log

	ID       do.ID  `json:"id"`
	Address  string `json:"address"` // host:port where players reach it
	Sessions int    `json:"sessions"`
	// Unreachable says that its players have had to go to other daemons, and that none has reached it since.
	Unreachable bool `json:"unreachable,omitempty"`
}

// Hosts is a state server.
type Hosts struct {
	Partitions []do.Partition `json:"partitions"`
	Objects    uint64         `json:"objects"`   // in memory
	Unwritten  uint64         `json:"unwritten"` // objects with changes that the database does not have yet
}

// The roles that only one daemon of a cluster has.
const (
	RoleLeader   = "leader" // it says who hosts what
	RoleDatabase = "database"
)

// State says in a word how a daemon is.
type State string

// The states of a daemon.
const (
	StateReady    State = "ready"
	StateUnready  State = "not ready"
	StateDraining State = "draining"
	StateStarting State = "starting"
	StateSilent   State = "silent" // it does not answer
	StateDead     State = "dead"   // the others have taken over what it had
)

// statusTime is how long a daemon may take to answer before it counts as silent.
const statusTime = time.Second

// Status describes the daemons.
func (d *Daemon) Status(ctx context.Context) Status {
	s := d.privateStatus(ctx)
	s.hideGameErrors()
	return s
}

// daemonsStatus is the part of the status that the daemons tell of themselves.
func (d *Daemon) daemonsStatus(ctx context.Context) Status {
	if d.cluster != nil {
		return d.cluster.status(ctx)
	}

	s := Status{Daemons: []DaemonStatus{d.own()}}
	s.sumUpDatabase(d.cfg.engine())
	return s
}

// privateStatus is Status with the errors of the game.
func (d *Daemon) privateStatus(ctx context.Context) Status {
	s := d.daemonsStatus(ctx)
	s.Processes, s.AIRoles = d.processes(d.director.Stats().Peers)
	s.dropFailedStandbys()
	s.Pools = d.pools(ctx, &s)
	s.Stalling = slices.DeleteFunc(d.stalling(), func(s Stalling) bool { return s.Pauses == 0 && s.Blocked == 0 })
	return s
}

// own describes this daemon.
func (d *Daemon) own() DaemonStatus {
	s := DaemonStatus{Name: d.cfg.name(), State: StateStarting, Reason: "it is not accepting players yet", Release: release(), Dev: d.cfg.Dev}
	s.Speaks = wire.Spoken()
	if !d.up.Load() {
		return s
	}
	s.Level = d.level()
	s.State, s.Reason, s.Bus, s.Agents, s.CPU = StateReady, "", d.BusAddr(), d.ownAgents(), d.load.Load()
	s.NotRenewed = d.renewalOverdue()
	s.Backup = d.backupStatus()
	s.Pools, s.FailedStarts = d.game.pools(), d.failedStarts()
	if d.node != nil {
		s.ID = d.node.ID()
	}
	for _, role := range []struct {
		name string
		has  bool
	}{
		{roleAgent, len(d.agents) > 0},
		{roleState, d.cfg.has(roleState)},
		{RoleDatabase, d.hosting.databaseServer() != nil},
		{RoleLeader, d.cluster != nil && d.node.Leads() > 0},
	} {
		if role.has {
			s.Roles = append(s.Roles, role.name)
		}
	}
	if err := d.Ready(); err != nil {
		s.State, s.Reason = StateUnready, err.Error()
	}
	if d.draining.Load() != nil {
		s.State = StateDraining
	}
	for _, one := range d.hosting.stateServers() {
		c := one.Counters()
		s.Hosts = append(s.Hosts, Hosts{Partitions: one.partitions, Objects: c.Objects, Unwritten: c.Dirty})
	}
	if s.Database = d.ownDatabase(); d.cluster != nil {
		s.Shards = d.cluster.ownShards()
		if err := d.cluster.pinger.trouble(); err != nil {
			s.NoDatabase = err.Error()
		} else {
			s.SlowDatabase = time.Duration(d.cluster.pinger.latency.slow.Load()).Seconds()
		}
	}
	slices.SortFunc(s.Hosts, func(a, b Hosts) int { return cmp.Compare(a.Partitions[0], b.Partitions[0]) })
	return s
}

// release names the release of otpd in this program, and the program's build.
func release() string {
	info, _ := debug.ReadBuildInfo() // nil if there is none
	return version.Describe(info)
}

// status asks all daemons how they are.
func (c *cluster) status(ctx context.Context) Status {
	ctx, cancel := context.WithTimeout(ctx, statusTime)
	defer cancel()
	daemons, _ := c.d.node.Daemons()
	s := Status{Daemons: make([]DaemonStatus, len(daemons)), Vacant: c.vacant(daemons)}
	var asked sync.WaitGroup
	for i, d := range daemons {
		asked.Go(func() { s.Daemons[i] = c.statusOf(ctx, d) })
	}
	began := time.Now()
	seen, err := c.daemons.Seen(ctx)
	asked.Wait()
	if err != nil && c.pinger.silence() > time.Since(began) { // it has only just gone. A database that is slow still answers pings
		s.Daemons[0].missesDatabase(err)
	}
	s.remember(seen)
	s.sumUpShards(c.d.cfg.Shards)
	s.sumUpDatabase(c.d.cfg.engine())
	slices.SortFunc(s.Daemons, func(a, b DaemonStatus) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Bus, b.Bus), a.ID.Compare(b.ID))
	})
	return s
}

func (c *cluster) statusOf(ctx context.Context, d messagedirector.DaemonInfo) DaemonStatus {
	var r result
	err := c.d.node.Ask(ctx, d.ID, order{Status: true}, &r)
	if err == nil && r.Status != nil {
		r.Status.ID = d.ID
		return *r.Status
	}
	s := DaemonStatus{ID: d.ID, Name: d.Name, State: StateSilent, Reason: fmt.Sprintf("it has not answered within %v", statusTime)}
	for _, p := range d.Hosts {
		s.Hosts = append(s.Hosts, Hosts{Partitions: []do.Partition{p}})
	}
	return s
}

// remember adds what the database knows of daemons that say nothing.
func (s *Status) remember(seen []sqldb.Seen) {
	for _, o := range seen {
		i := slices.IndexFunc(s.Daemons, func(d DaemonStatus) bool { return d.ID == o.ID })
		switch {
		case i < 0 && o.Joined:
			s.Daemons = append(s.Daemons, DaemonStatus{
				ID: o.ID, Name: o.Name, State: StateDead, Reason: fmt.Sprintf("it was last heard of %v ago, at %s", o.Silent.Round(time.Second), o.Route),
			})
		case i < 0:
			s.Daemons = append(s.Daemons, DaemonStatus{ID: o.ID, Name: o.Name, State: StateStarting, Reason: "it has not joined the others yet"})
		case s.Daemons[i].State == StateSilent:
			s.Daemons[i].Reason += ": the others reach it at " + o.Route
		}
	}
}

// Process is an AI process, or a tool that joins as one.
type Process struct {
	ID   do.ID  `json:"id"` // of this start
	Name string `json:"name"`

	Level wire.Level `json:"level,omitempty"` // the newest that its otpd speaks

	// These are empty for a process that does not announce its program.
	Build  string `json:"build,omitempty"`  // see ai.Config.Build
	Schema string `json:"schema,omitempty"` // the beginning of its fingerprint
	Newest bool   `json:"newest,omitempty"` // no process with its role, or else its name, has a newer schema
}

// AIRole is a role of AI processes: see ai.Config.Role.
type AIRole struct {
	Role    string    `json:"role"`
	Active  *Process  `json:"active"`  // nil while the role passes from one process to the next
	Waiting []Process `json:"waiting"` // the standbys
}

// processes returns what has joined and is no daemon, and the roles of all AIs. Each AI process has a link to every daemon, and the
// one that has a role subscribes the role's channel, so nobody has to be asked.
func (d *Daemon) processes(peers []messagedirector.PeerStats) ([]Process, []AIRole) {
	joined, byRole := []Process{}, map[string][]Process{}
	refused := func(p messagedirector.PeerStats) bool { return p.Speaks == 0 } // or it has not said hello yet
	peers = slices.DeleteFunc(peers, refused)
	self, describe := d.describer(peers)
	var daemons []messagedirector.DaemonInfo
	if d.node != nil {
		daemons, _ = d.node.Daemons()
	}
	for _, a := range d.ais {
		byRole[a.Role] = []Process{self}
	}
	for _, peer := range peers {
		p := describe(peer)
		for role := range strings.SplitSeq(peer.Role, roleSeparator) {
			byRole[role] = append(byRole[role], p)
		}
		if !slices.ContainsFunc(daemons, func(d messagedirector.DaemonInfo) bool { return d.ID == p.ID }) {
			joined = append(joined, p)
		}
	}
	delete(byRole, "")
	roles := []AIRole{}
	for _, name := range slices.Sorted(maps.Keys(byRole)) {
		role := AIRole{Role: name, Waiting: []Process{}}
		others, here := d.director.Subscribers(aicore.RoleChannel(name))
		for _, p := range slices.SortedFunc(slices.Values(byRole[name]), Process.compare) {
			if role.Active == nil && (p.ID == self.ID && here || slices.Contains(others, p.ID)) {
				role.Active = &p
			} else {
				role.Waiting = append(role.Waiting, p)
			}
		}
		roles = append(roles, role)
	}
	slices.SortFunc(joined, Process.compare)
	return joined, roles
}

// describer returns this process, and a function that describes each of its peers.
func (d *Daemon) describer(peers []messagedirector.PeerStats) (Process, func(messagedirector.PeerStats) Process) {
	all := []wire.Program{d.game.release}
	for _, peer := range peers {
		all = append(all, peer.Program)
	}
	describe := func(peer messagedirector.PeerStats) Process {
		p := peer.Program
		return Process{
			ID: peer.Node, Name: peer.Name, Level: peer.Speaks,
			Build: p.Build, Schema: p.Schema, Newest: p.NewestAmong(all),
		}
	}

	self := messagedirector.PeerStats{Name: d.cfg.name(), Program: d.game.release, Speaks: wire.NewestLevel}
	if d.node != nil {
		self.Node = d.node.ID()
	}
	return describe(self), describe
}

func (p Process) compare(o Process) int {
	return cmp.Or(cmp.Compare(p.Name, o.Name), p.ID.Compare(o.ID))
}

// DatabaseStatus says whether changes reach the database.
type DatabaseStatus struct {
	Engine    string        `json:"engine"` // SQLite or PostgreSQL
	State     DatabaseState `json:"state"`
	Reason    string        `json:"reason,omitempty"` // of any state but ok
	Lag       float64       `json:"lag_seconds"`      // age of the oldest unanswered request
	Unwritten uint64        `json:"unwritten"`        // objects with changes that it does not have yet
}

// DatabaseState says in a word how the database is.
type DatabaseState string

// The states of the database.
const (
	DatabaseOK       DatabaseState = "ok"
	DatabaseAway     DatabaseState = "unreachable"
	DatabaseReadOnly DatabaseState = "read-only"
	DatabaseFull     DatabaseState = "disk full"
	DatabaseUnknown  DatabaseState = "unknown" // no daemon that answers has the database role
)

// engine names the kind of the database.
func (c *Config) engine() string {
	if c.DB == "" {
		return "SQLite"
	}
	return "PostgreSQL"
}

// ownDatabase is what the database role of this daemon knows, nil if it has none.
func (d *Daemon) ownDatabase() *DatabaseStatus {
	db := d.hosting.databaseServer()
	if db == nil {
		return nil
	}
	c := db.Counters()
	s := &DatabaseStatus{Engine: d.cfg.engine(), State: DatabaseOK, Lag: time.Duration(c.Lag).Seconds()}
	switch {
	case c.Away:
		s.State, s.Reason = DatabaseAway, c.Reason
	case c.Refusing == wire.CodeDiskFull:
		s.State, s.Reason = DatabaseFull, c.Reason
	case c.Refusing != wire.CodeOK:
		s.State, s.Reason = DatabaseReadOnly, c.Reason
	}
	return s
}

// missesDatabase notes the error of a query just now.
func (d *DaemonStatus) missesDatabase(err error) {
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("it has not answered within %v", statusTime)
	}
	d.NoDatabase = cmp.Or(d.NoDatabase, err.Error())
}

// sumUpDatabase sets Database from what the daemons say. It is unreachable if the daemon with the role does not reach it, which an idle role
// has not noticed yet, or if none does.
func (s *Status) sumUpDatabase(engine string) {
	all, unwritten := DatabaseStatus{State: DatabaseUnknown, Reason: "no daemon reports on the database role"}, uint64(0)
	missed, reached := "", false
	for i := range s.Daemons {
		d := &s.Daemons[i]
		missed, reached = cmp.Or(missed, d.NoDatabase), reached || d.ReachesDatabase()
		if d.Database != nil {
			if all = *d.Database; d.NoDatabase != "" && all.State != DatabaseAway {
				all.State, all.Reason = DatabaseAway, d.NoDatabase
			}
		}
		for _, h := range d.Hosts {
			unwritten += h.Unwritten
		}
	}
	if missed != "" && !reached && all.State != DatabaseAway {
		all.State, all.Reason = DatabaseAway, missed
	}
	all.Engine, all.Unwritten = engine, unwritten
	s.Database = all
}

// ReachesDatabase reports whether a daemon of a cluster runs, and says that it reaches the database.
func (d *DaemonStatus) ReachesDatabase() bool {
	return d.NoDatabase == "" && (d.State == StateReady || d.State == StateUnready || d.State == StateDraining)
}
