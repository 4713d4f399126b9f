package routes

import (
	"context"
	"log/slog"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/wire"
)

// askEvery is how often a Gateway asks for the routes, and looks for requests whose process has ended.
const askEvery = time.Second

// Gateway passes the requests that a daemon gets to the processes that serve them. It is safe for concurrent use.
type Gateway struct {
	// Set by NewGateway, then read-only.
	seat   *seat
	log    *slog.Logger
	ctx    context.Context // ends with Run
	cancel context.CancelFunc

	requests underWay     // by pattern
	buffered atomic.Int64 // bytes: see meteredBody

	mu sync.Mutex
	// Guarded by mu, which also makes its holder the reader of the inbox.
	batch     []wire.Message
	processes []process // the newest first
	table     *Table    // of all processes. It is replaced, and never changed
	context   uint32    // of the last request
	waiting   map[uint32]waiter
}

// process is a Server that has announced its routes. It may have ended since.
type process struct {
	*wire.Routes
	channel do.Channel
}

// waiter is a request without an answer.
type waiter struct {
	server do.Channel
	answer chan *wire.HTTPResponse // with room for one
}

// NewGateway joins the bus. The caller has to call Run.
func NewGateway(d *messagedirector.Director, log *slog.Logger) *Gateway {
	seat := takeSeat(d, "http-gateway", wire.GatewaysChannel())
	g := &Gateway{seat: seat, log: log, table: new(Table), waiting: map[uint32]waiter{}}
	g.ctx, g.cancel = context.WithCancel(context.Background())
	return g
}

// Run receives announcements and answers until ctx ends.
func (g *Gateway) Run(ctx context.Context) error {
	defer g.seat.Leave()
	defer g.cancel()

	ticker := time.NewTicker(askEvery)
	defer ticker.Stop()

	for {
		if err := g.receive(); err != nil {
			return err
		}

		select {
		case <-g.seat.Inbox().Wake():
		case <-ticker.C:
			g.ask()
			g.failOrphans()
		case <-ctx.Done():
			return nil
		}
	}
}

// Drain refuses new requests, and gives the others a few seconds to finish.
func (g *Gateway) Drain() { <-g.requests.drain().Done() }

// Table returns the routes of all processes, including those whose announcement has only just arrived.
func (g *Gateway) Table() *Table {
	_ = g.receive() // Run returns the error

	g.mu.Lock()
	defer g.mu.Unlock()
	return g.table
}

// GameRuns reports whether a game has started, and its routes are known. Until then any path may be that of a route.
func (g *Gateway) GameRuns() bool {
	if g.seat.reaches(wire.RoutesChannel()) {
		g.mu.Lock()
		defer g.mu.Unlock()
		return slices.ContainsFunc(g.processes, func(p process) bool { return g.seat.reaches(p.channel) })
	}

	ais, here := g.seat.Director().Subscribers(wire.HealthChannel())
	starting, startsHere := g.seat.Director().Subscribers(wire.StartingChannel())
	return (here && !startsHere) || len(ais) > len(starting)
}

func (g *Gateway) ask() {
	if g.seat.reaches(wire.RoutesChannel()) {
		g.seat.send(wire.RoutesChannel(), &wire.AskRoutes{})
	}
}

// receive handles all messages that have arrived.
func (g *Gateway) receive() error {
	g.mu.Lock()
	defer g.mu.Unlock()

	if _, err := g.seat.Inbox().Take(&g.batch); err != nil {
		return err
	}
	defer g.seat.Inbox().Worked()

	for _, m := range g.batch {
		switch b := m.Body.(type) {
		case *wire.ChannelsAdded:
			g.ask()
		case *wire.Routes:
			g.learn(process{b, m.From})
		case *wire.HTTPResponse:
			g.answer(b.Context, b)
		}
	}
	return nil
}

// answer ends the wait of a request, unless it has ended. It is called with mu held.
func (g *Gateway) answer(context uint32, response *wire.HTTPResponse) {
	if w, ok := g.waiting[context]; ok {
		delete(g.waiting, context)
		w.answer <- response
	}
}

// failOrphans answers the requests whose process has ended.
func (g *Gateway) failOrphans() {
	var orphans []uint32
	g.mu.Lock()
	for context, w := range g.waiting {
		if !g.seat.reaches(w.server) {
			orphans = append(orphans, context)
		}
	}
	g.mu.Unlock()

	_ = g.receive() // the last answers of that process may be in the inbox. Run returns the error

	g.mu.Lock()
	defer g.mu.Unlock()
	for _, context := range orphans {
		g.answer(context, refusal(http.StatusServiceUnavailable, orphaned))
	}
}

// learn handles an announcement. It is called with mu held.
func (g *Gateway) learn(announced process) {
	// A process without routes says so only once, perhaps before the end of its predecessor is known here.
	hasNone := len(announced.Patterns) == 0
	before := len(g.processes)
	g.processes = slices.DeleteFunc(g.processes, func(p process) bool {
		return p.Name == announced.Name && p.channel != announced.channel && (hasNone || !g.seat.reaches(p.channel))
	})

	switch i := slices.IndexFunc(g.processes, func(p process) bool { return p.channel == announced.channel }); {
	case i < 0 && !hasNone:
		g.processes = slices.Insert(g.processes, 0, announced)
	case i >= 0 && len(announced.Patterns) > len(g.processes[i].Patterns): // routes are only ever added
		g.processes[i] = announced
	case len(g.processes) == before:
		return
	}
	g.table = g.merge()
}

// merge makes one table of the routes of all processes. It is called with mu held.
func (g *Gateway) merge() *Table {
	table := new(Table)
	routes := map[string]*route{}
	for _, p := range g.processes {
		for _, pattern := range p.Patterns {
			if known := routes[pattern]; known != nil {
				known.servers = append(known.servers, p.channel)
				continue
			}

			routes[pattern] = &route{gateway: g, pattern: pattern, servers: []do.Channel{p.channel}}
			if err := table.Add(pattern, routes[pattern]); err != nil {
				g.log.Warn("an HTTP route is not served because it conflicts with that of another process",
					"route", pattern, "name", p.Name, "err", err)
			}
		}
	}
	return table
}

// exchange sends a request to a Server, and waits for the answer. It also waits if the client has left, so that the
// request counts towards the limits for as long as its handler runs.
func (g *Gateway) exchange(server do.Channel, request *wire.HTTPRequest) *wire.HTTPResponse {
	ctx, cancel := context.WithTimeout(g.ctx, Timeout)
	defer cancel()
	request.Deadline = g.seat.Director().Now().Add(Timeout).UnixNano()

	answer := make(chan *wire.HTTPResponse, 1)
	g.mu.Lock()
	g.context = max(g.context+1, 1)
	request.Context = g.context
	g.waiting[request.Context] = waiter{server, answer}
	g.mu.Unlock()

	stop := context.AfterFunc(ctx, func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.answer(request.Context, refusal(http.StatusServiceUnavailable, late))
	})
	defer stop()

	g.seat.sendPaced(ctx, server, request)
	return <-answer
}
