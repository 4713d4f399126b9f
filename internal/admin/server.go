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
	"github.com/otpd/otpd/internal/admin/console"
	"github.com/otpd/otpd/internal/admin/watch"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/messagedirector"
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
	// Restrictions are those with which the agents have started.
	Restrictions sqldb.Restrictions
	// States returns the state servers that this daemon runs at the moment.
	States func() []State
	// Status describes all daemons.
	Status   func(context.Context) any
	Watching Watching
	Access   Access
	Drainer  Drainer
	// Patience is how long a request waits for what it can do without, such as names or the database; 0: 2 s.
	Patience time.Duration
	// Cluster is nil for a single daemon.
	Cluster Cluster
}

// Watching has the settings of history and sums. The zero value has neither.
type Watching struct {
	History      time.Duration // how long changes are kept
	HistoryBytes int
	Sums         []watch.Sum
	SumsEvery    time.Duration
	// CountsSums reports whether this daemon is the one that counts them.
	CountsSums func() bool
	// Ledger returns how long its entries and the jumps of sums are kept, or 0 if it cannot tell. It may be nil.
	Ledger func(context.Context) time.Duration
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
	questions map[string]Answerer
	parts     parts
	senders   sync.Map     // *Bus by operator
	buses     atomic.Int32 // that have joined; metrics need a name for each
	logins    *logins
	backlog   backlog
	schema    schemaCache
	names     accountNames
	traffic   traffic

	replEntries sync.Map // replEntry by ticket

	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	work   sync.WaitGroup
}

// New returns a Server with the routes of this package. The caller closes it.
func New(cfg Config) *Server {
	s := &Server{Config: cfg, mux: http.NewServeMux(), questions: map[string]Answerer{}, logins: newLogins()}
	s.Patience = cmp.Or(s.Patience, 2*time.Second)
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.Bus = &Bus{server: s}
	s.routeConsole()
	s.Add(s.Subjects()...)
	return s
}

// Go runs f in the background. Close ends its context and waits for it.
func (s *Server) Go(f func(ctx context.Context)) { s.work.Go(func() { f(s.ctx) }) }

// Lifetime returns the context that Close ends, for work that goes on when an operator hangs up.
func (s *Server) Lifetime() context.Context { return s.ctx }

// Close ends all background work.
func (s *Server) Close() {
	s.cancel()
	s.work.Wait()
}

// StateServers returns the servers of States.
func (s *Server) StateServers() (all []*stateserver.Server) {
	for _, state := range s.States() {
		all = append(all, state.Server)
	}
	return all
}

// Route is a line in the table of routes.
type Route struct {
	Method  string
	Path    string   // below api.Prefix, a pattern of http.ServeMux
	Role    api.Role // the least that may use it
	Summary string   // a sentence for the reference
	// Handle returns the answer, which is sent as JSON; nil is status 204. See Errorf for the status of an error.
	Handle func(*Request) (any, error)
	// MaxBody is the most bytes of a request; 0: 8 MiB.
	MaxBody int64
}

// Subject is a group of routes, and the questions that these ask of other daemons.
type Subject struct {
	Title     string // a heading in the reference
	Routes    []Route
	Questions []Answerer
}

// Subjects returns the routes of this package. Package subjects has the whole table.
func (s *Server) Subjects() []Subject {
	return []Subject{
		s.daemonSubject(),
		s.drainSubject(),
		s.operatorSubject(),
		s.replSubject(),
		s.objectSubject(),
		s.zoneSubject(),
		s.messageSubject(),
		s.playerSubject(),
		s.recordSubject(),
	}
}

// Add serves the routes and questions of some subjects. It must be called before the first request or question.
func (s *Server) Add(subjects ...Subject) {
	for _, subject := range subjects {
		for _, route := range subject.Routes {
			s.mux.HandleFunc(route.Method+" "+api.Prefix+route.Path, func(w http.ResponseWriter, r *http.Request) { s.serve(route, w, r) })
		}
		for _, q := range subject.Questions {
			if s.questions[q.name()] != nil {
				panic("admin: two questions have the name " + q.name())
			}
			s.questions[q.name()] = q
		}
	}
}

// routeConsole serves the console, and an error for any path without a route.
func (s *Server) routeConsole() {
	s.mux.Handle(console.Path, console.Handler())
	s.mux.HandleFunc("GET /{$}", toConsole)
	s.mux.HandleFunc("GET /console", toConsole)
	s.mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		writeError(w, Errorf(http.StatusNotFound, "this daemon has no route %s %s", r.Method, r.URL.Path))
	})
}

// toConsole redirects by a relative address, which keeps a prefix that a proxy has removed. http.Redirect would make it absolute.
func toConsole(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Location", "."+console.Path)
	w.WriteHeader(http.StatusFound)
}

func (s *Server) daemonSubject() Subject {
	return Subject{Title: "Daemons", Routes: []Route{
		{
			Method: "GET", Path: "/status", Role: api.RoleViewer, Handle: s.status,
			Summary: "The daemons and AI processes, as `otpd status --json` prints them.",
		},
	}}
}

func (s *Server) status(r *Request) (any, error) { return s.Status(r.Context()), nil }

// schemaCache has the schema of a daemon without agents, so that it is parsed once.
type schemaCache struct {
	mu sync.Mutex
	// Guarded by mu.
	version uint64
	schema  *do.Schema
}

// Schema returns the cluster's schema.
func (s *Server) Schema(ctx context.Context) (*do.Schema, error) {
	for _, a := range s.Agents {
		if schema := a.Schema(); schema != nil {
			return schema, nil
		}
	}
	record, err := s.Database.Schema(ctx)
	if err != nil {
		return nil, err
	}
	if record.Version == 0 {
		return nil, Errorf(http.StatusServiceUnavailable, "the world has no classes yet: start the game")
	}
	c := &s.schema
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.version != record.Version {
		schema, err := do.ParseSchema(record.Text)
		if err != nil {
			return nil, err
		}
		c.schema, c.version = schema, record.Version
	}
	return c.schema, nil
}
