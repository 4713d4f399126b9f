package admin

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/clientagent"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/messagedirector"
	"github.com/otpd/otpd/stateserver"
)

// Config is what the daemon gives to its Server.
type Config struct {
	Log        *slog.Logger
	Name       string // of this daemon
	Key        string // in the data directory; it has the role developer
	Shards     int
	Partitions uint16 // objects are in 0 to Partitions
	Director   *messagedirector.Director
	Database   *sqldb.Backend
	Agents     []*clientagent.Agent
	// States returns the state servers that this daemon runs at the moment.
	States func() []State
	// Status describes all daemons.
	Status   func(context.Context) any
	Watching Watching
	Access   Access
	// Patience is how long a request waits for what it can do without, such as names or the database; 0: 2 s.
	Patience time.Duration
	// Cluster is nil for a single daemon.
	Cluster Cluster
}

// State is a state server of this daemon. Its Inspect fails with stateserver.ErrStopped once its shard has moved away.
type State struct {
	*stateserver.Server
	Partitions []do.Partition
}

// Server is the admin API of one daemon. Every daemon has one, even without an admin port, because it answers the others.
type Server struct {
	Config
	// Bus reaches States, agents, AIs and the database role, wherever they are. Changes use Request.Bus.
	Bus *Bus

	mux       *http.ServeMux
	questions map[string]question
	parts     parts
	senders   sync.Map     // *Bus by operator
	buses     atomic.Int32 // that have joined; metrics need a name for each
	logins    *logins
	backlog   backlog
	schema    schemaCache
	watching  watching
	names     accountNames
	traffic   traffic

	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	work   sync.WaitGroup
}

// New returns a Server, which the caller closes.
func New(cfg Config) *Server {
	s := &Server{Config: cfg, mux: http.NewServeMux(), questions: map[string]question{}, logins: newLogins()}
	s.Patience = cmp.Or(s.Patience, 2*time.Second)
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.Bus = &Bus{server: s}
	s.register()
	s.startWatching()
	return s
}

// Go runs f in the background. Close ends its context and waits for it.
func (s *Server) Go(f func(ctx context.Context)) { s.work.Go(func() { f(s.ctx) }) }

// Close ends all background work.
func (s *Server) Close() {
	s.cancel()
	s.work.Wait()
}
