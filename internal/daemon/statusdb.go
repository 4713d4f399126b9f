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

// sumUpDatabase sets Database from what the daemons say. asked is the error of a query just now: an idle database role has not
// noticed an outage yet.
func (s *Status) sumUpDatabase(engine string, asked error) {
	all, unwritten := DatabaseStatus{State: DatabaseUnknown, Reason: "no daemon reports on the database role"}, uint64(0)
	for i := range s.Daemons {
		all = *cmp.Or(s.Daemons[i].Database, &all)
		for _, h := range s.Daemons[i].Hosts {
			unwritten += h.Unwritten
		}
	}
	if errors.Is(asked, context.DeadlineExceeded) {
		asked = fmt.Errorf("it has not answered within %v", statusTime)
	}
	if asked != nil && all.State != DatabaseAway {
		all.State, all.Reason = DatabaseAway, asked.Error()
	}
	all.Engine, all.Unwritten = engine, unwritten
	s.Database = all
}
