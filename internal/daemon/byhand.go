package daemon

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/placement"
)

// Moved says what a move by hand has done.
type Moved struct {
	From string `json:"from"` // the daemon that had the partition; empty: it was there already
	To   string `json:"to"`

	Shard      int            `json:"shard"`      // of the partition
	Partitions []do.Partition `json:"partitions"` // all of the shard, which move together
}

// MovePartition moves the shard of a partition to the daemon with a name or bus address. Errors are sentences for people.
func (d *Daemon) MovePartition(ctx context.Context, p do.Partition, to string) (Moved, error) {
	c := d.cluster
	if c == nil {
		return Moved{}, errors.New("a single daemon hosts all partitions: moving one requires cluster: true")
	}
	if !slices.Contains(c.partitions, p) {
		return Moved{}, fmt.Errorf("there is no partition %d: they are 0 to %d", p, slices.Max(c.partitions))
	}
	s := c.patientStatus(ctx)
	target, err := s.find(to)
	if err != nil {
		return Moved{}, err
	}
	m := Moved{To: target.title(), Shard: p.Shard(d.cfg.Shards)}
	m.Partitions = c.placer.shards[m.Shard]
	from := slices.IndexFunc(s.Daemons, func(d DaemonStatus) bool {
		return slices.ContainsFunc(d.Hosts, func(h Hosts) bool { return slices.Contains(h.Partitions, p) })
	})
	if from < 0 {
		return m, fmt.Errorf("no daemon hosts partition %d right now: try again in a few seconds", p)
	}
	if s.Daemons[from].ID == target.ID {
		return m, nil
	}
	m.From = s.Daemons[from].title()
	if target.State != StateReady && target.State != StateUnready {
		return m, fmt.Errorf("%s is %s: %s", m.To, target.State, target.Reason)
	}
	leads := slices.IndexFunc(s.Daemons, func(d DaemonStatus) bool { return slices.Contains(d.Roles, RoleLeader) })
	if leads < 0 {
		return m, placement.ErrNoLeader
	}
	ctx, cancel := context.WithTimeout(ctx, hostTime)
	defer cancel()
	var done result
	if err = d.node.Ask(ctx, s.Daemons[leads].ID, order{Move: &placement.Move{Shard: m.Shard, To: target.ID}}, &done); done.Error != "" {
		err = errors.New(done.Error)
	}
	return m, err
}

// patientStatus asks again, a few times, while a daemon is silent. The status has neither the address nor the roles of one that is only busy.
func (c *cluster) patientStatus(ctx context.Context) Status {
	const tries = 5
	for try := 1; ; try++ {
		s := c.status(ctx)
		if try == tries || !slices.ContainsFunc(s.Daemons, func(d DaemonStatus) bool { return d.State == StateSilent }) {
			return s
		}
	}
}

// title names a daemon for people.
func (s *DaemonStatus) title() string { return strings.TrimSpace(s.Name + " " + s.Bus) }

// find returns the daemon with a name or a bus address. A dead one counts only if no other one has it.
func (s *Status) find(name string) (*DaemonStatus, error) {
	var found, dead []*DaemonStatus
	for i := range s.Daemons {
		d := &s.Daemons[i]
		switch {
		case d.Name != name && d.Bus != name:
		case d.State == StateDead:
			dead = append(dead, d)
		default:
			found = append(found, d)
		}
	}
	if len(found) == 0 && len(dead) > 0 {
		return dead[0], nil
	}
	switch len(found) {
	case 0:
		return nil, fmt.Errorf("there is no daemon %s: otpd status shows their names and addresses", name)
	case 1:
		return found[0], nil
	}
	return nil, fmt.Errorf("%d daemons have the name %s: use the address that otpd status shows under BUS", len(found), name)
}

// serveMove is /partitions on the admin port: PUT with partition=N and to=DAEMON moves one.
func (d *Daemon) serveMove(w http.ResponseWriter, r *http.Request) {
	if !d.mayCommand(w, r) {
		return
	}
	q := r.URL.Query()
	p, err := strconv.ParseUint(q.Get("partition"), 10, 16)
	if err != nil {
		http.Error(w, fmt.Sprintf("partition=%s is not a partition number", q.Get("partition")), http.StatusBadRequest)
		return
	}
	moved, err := d.MovePartition(r.Context(), do.Partition(p), q.Get("to"))
	if err != nil {
		http.Error(w, err.Error(), http.StatusConflict)
		return
	}
	WriteJSON(w, moved)
}
