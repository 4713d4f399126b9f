package daemon

import (
	"context"
	"errors"

	"github.com/otpd/otpd/do"
	adminapi "github.com/otpd/otpd/internal/admin"
)

// startAPI starts the admin API. A daemon without an admin port has it, too, and answers the others of its cluster.
func (d *Daemon) startAPI() {
	cfg := adminapi.Config{
		Log: d.log, Name: d.cfg.name(), Key: d.adminKey, Shards: d.cfg.Shards, Partitions: d.cfg.Partitions,
		Director: d.director, Database: d.backend, Agents: d.agents,
		Status:   func(ctx context.Context) any { return d.Status(ctx) },
		Watching: d.watching(),
		Access:   d.access(),
		States: func() (all []adminapi.State) {
			for _, s := range d.hosting.stateServers() {
				all = append(all, adminapi.State{Server: s.Server, Partitions: s.partitions})
			}
			return all
		},
	}
	if d.cluster != nil {
		cfg.Cluster = others{d}
	}
	server := adminapi.New(cfg)
	d.api.Store(server)
	s, ctx := d.begin()
	d.serve(s, ctx, "admin", func(ctx context.Context) error {
		<-ctx.Done()
		server.Close()
		return nil
	})
}

// others carries the questions of the admin API between daemons.
type others struct{ d *Daemon }

func (o others) Daemons() []adminapi.Daemon {
	all, _ := o.d.node.Daemons()
	return all
}

func (o others) Ask(ctx context.Context, daemon do.ID, request []byte) ([]byte, error) {
	var r result
	if err := o.d.node.Ask(ctx, daemon, order{Admin: request}, &r); err != nil {
		return nil, err
	}
	if r.Admin == nil {
		return nil, errors.New("it is starting, or of an older release")
	}
	return r.Admin, nil
}

// answerAPI answers a question of another daemon's admin API, with nil while this one starts.
func (d *Daemon) answerAPI(request []byte) []byte {
	if server := d.api.Load(); server != nil {
		return server.Answer(request)
	}
	return nil
}
