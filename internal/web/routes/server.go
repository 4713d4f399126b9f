package routes

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/otpd/otpd/internal/rules/errortext"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/wire"
)

// maxRunning is how many handlers of one route run at once in a process. It includes those that have missed their
// deadline, which a Gateway no longer counts.
const maxRunning = 4 * MaxRequests

// Server runs the routes of an AI process. It is safe for concurrent use.
type Server struct {
	// Set by NewServer, then read-only.
	name   string
	log    *slog.Logger
	ctx    context.Context // of all requests
	cancel context.CancelFunc

	running underWay

	mu sync.Mutex
	// Guarded by mu.
	table    Table
	director *messagedirector.Director // nil until Join
	seat     *seat                     // nil until there are a director and a route
}

// NewServer returns a Server without routes. name is the role of its process, or else its name.
func NewServer(name string, log *slog.Logger) *Server {
	s := &Server{name: strings.ToValidUTF8(name, "?"), log: log}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// Handle adds a route.
func (s *Server) Handle(pattern string, h http.Handler) error {
	if !utf8.ValidString(pattern) {
		return errors.New("the pattern is not valid UTF-8")
	}

	s.mu.Lock()
	err := s.table.Add(pattern, h)
	s.mu.Unlock()

	if err == nil {
		s.announce()
	}
	return err
}

// Routes returns what the Server announces.
func (s *Server) Routes() *wire.Routes {
	s.mu.Lock()
	defer s.mu.Unlock()

	return &wire.Routes{Name: s.name, Patterns: slices.Clone(s.table.patterns)}
}

// Join begins to take requests from the bus. It is called again when the process has rejoined its cluster.
func (s *Server) Join(d *messagedirector.Director) {
	s.moveTo(d)
	s.announce()
}

// moveTo gives up the Server's seat. The next one is taken at d, unless that is nil.
func (s *Server) moveTo(d *messagedirector.Director) {
	s.mu.Lock()
	before := s.seat
	s.director, s.seat = d, nil
	s.mu.Unlock()

	if before != nil {
		before.Leave()
	}
}

// announce tells all daemons the routes, if there are any.
func (s *Server) announce() {
	s.mu.Lock()
	if s.seat == nil && s.director != nil && len(s.table.patterns) > 0 && s.ctx.Err() == nil {
		s.seat = takeSeat(s.director, s.name+"-routes", wire.RoutesChannel())
		go s.receive(s.seat)
	}
	seat := s.seat
	s.mu.Unlock()

	if seat != nil {
		seat.send(wire.GatewaysChannel(), s.Routes())
	}
}

// Drain refuses new requests. Its context ends when the others are answered, or have had a few seconds.
func (s *Server) Drain() context.Context { return s.running.drain() }

// Close leaves the bus, and ends the contexts of all requests.
func (s *Server) Close() {
	s.moveTo(nil) // first, so that clients hear that the outcome is unknown, and not a handler's guess
	s.cancel()
}

// receive handles the messages for a seat until that has ended.
func (s *Server) receive(seat *seat) {
	defer seat.Leave()

	var batch []wire.Message
	for {
		if _, err := seat.Inbox().Wait(s.ctx, &batch); err != nil {
			return
		}

		for _, m := range batch {
			switch b := m.Body.(type) {
			case *wire.ChannelsAdded: // the first announcement may have missed a daemon that was not linked yet
				seat.send(wire.GatewaysChannel(), s.Routes())
			case *wire.AskRoutes:
				seat.send(m.From, s.Routes())
			case *wire.HTTPRequest:
				left := time.Unix(0, b.Deadline).Sub(seat.Director().Now())
				go s.serve(b, left, func(ctx context.Context, response *wire.HTTPResponse) {
					response.Context = b.Context
					seat.sendPaced(ctx, m.From, response)
				})
			}
		}
	}
}

// ServeHTTP answers a request without a bus, on the caller's goroutine, for the world of a test.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if request := packRequest(w, r, r.Body); request != nil {
		s.serve(request, Timeout, func(_ context.Context, response *wire.HTTPResponse) {
			writeResponse(w, r, response)
		})
	}
}

// serve runs the handler of a request that has some time left, and passes its answer to reply.
func (s *Server) serve(m *wire.HTTPRequest, left time.Duration, reply func(context.Context, *wire.HTTPResponse)) {
	if left <= 0 {
		return
	}
	ctx, cancel := context.WithTimeout(s.ctx, left)
	defer cancel()

	r, err := unpackRequest(m)
	if err != nil {
		reply(ctx, refusal(http.StatusBadRequest, "the request is malformed"))
		return
	}

	pattern := s.table.Match(r)
	if err := s.running.begin(pattern, maxRunning); err != nil {
		reply(ctx, refusal(http.StatusServiceUnavailable, err.Error()))
		return
	}
	defer s.running.end(pattern)

	// The log gets the pattern and not the URL, which may have a secret.
	response, err := s.run(r.WithContext(ctx))
	if err != nil {
		response = refusal(http.StatusInternalServerError, "the route has failed")
		if !errors.Is(err, http.ErrAbortHandler) {
			s.log.Error("ai: an HTTP route has failed", "route", pattern, "err", err)
		}
	}
	if errors.Is(ctx.Err(), context.DeadlineExceeded) { // a handler that gives up may not have written a status
		s.log.Warn("ai: an HTTP route has answered too late", "route", pattern, "limit", Timeout)
		response = refusal(http.StatusServiceUnavailable, late)
	}
	s.conceal(pattern, response)
	reply(ctx, response)
}

// conceal takes the errors of otpd and of libraries out of an answer that http.Error has written.
func (s *Server) conceal(pattern string, response *wire.HTTPResponse) {
	if response.Status < http.StatusBadRequest {
		return
	}
	header, err := parseHeader(response.Header)
	if err != nil || !strings.HasPrefix(header.Get("Content-Type"), "text/plain") {
		return
	}

	text := string(response.Body)
	if public := errortext.Cut(text); public != text {
		s.log.Info("ai: the caller of an HTTP route was not told the details", "route", pattern, "err", text)
		response.Body = []byte(public + "\n")
	}
}

// run calls the game's handler. Its panic is an error.
func (s *Server) run(r *http.Request) (_ *wire.HTTPResponse, err error) {
	defer func() {
		value := recover()
		if cause, ok := value.(error); ok {
			err = fmt.Errorf("panic: %w\n\n%s", cause, debug.Stack())
		} else if value != nil {
			err = fmt.Errorf("panic: %v\n\n%s", value, debug.Stack())
		}

		if r.MultipartForm != nil {
			_ = r.MultipartForm.RemoveAll() // temporary files, which net/http would remove
		}
	}()

	return record(func(w http.ResponseWriter) { s.table.ServeHTTP(w, r) })
}
