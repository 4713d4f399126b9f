package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/otpd/otpd/wire"
)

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
