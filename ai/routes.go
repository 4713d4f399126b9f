package ai

import (
	"fmt"
	"net/http"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/web/routes"
	"github.com/otpd/otpd/wire"
)

// HandleHTTP serves h on the players' port of every daemon, for as long as this process runs. pattern is that of an
// [http.ServeMux], such as "POST /hooks/payment" or "/api/". It is an error if it is malformed, conflicts with another
// one, or names a path of otpd. Requests arrive once the loop runs. HandleHTTP can be called on any goroutine.
//
// h runs on a goroutine of its own, so it uses objects only through [Repository.DoWait].
// Requests and answers are buffered: a body may have 1 MiB, an answer 4 MiB, and the request's context ends after 30 s.
// A request is never repeated, and a panic fails only its request. See
// https://github.com/otpd/otpd/blob/main/docs/games/web.md.
func (r *Repository) HandleHTTP(pattern string, h http.Handler) error {
	if r.closed.Load() {
		return ErrClosed
	}

	if err := r.routes.Handle(pattern, credited(pattern, h)); err != nil {
		return fmt.Errorf("ai: route %q: %w", pattern, err)
	}
	return nil
}

// credited makes the ledger name a route as the cause of what is done with the context of its requests.
func credited(pattern string, h http.Handler) http.Handler {
	if f, isFunc := h.(http.HandlerFunc); h == nil || (isFunc && f == nil) {
		return h // it is refused
	}

	name := fmt.Sprintf("%.100s", pattern)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// In place, because the server removes the temporary files of this request's form.
		*r = *r.WithContext(aicore.CreditedTo(r.Context(), name))
		h.ServeHTTP(w, r)
	})
}

// beginRoutes is called when the loop begins to run. By then the game has registered its routes.
func (r *Repository) beginRoutes() {
	r.begun.Store(true)
	r.serveRoutes()
}

// serveRoutes offers the routes to the cluster that the process has joined.
func (r *Repository) serveRoutes() {
	if !r.begun.Load() || r.member == nil || r.closed.Load() {
		return
	}

	if r.host != nil {
		if world, ok := r.member.(interface{ ServeRoutes(*routes.Server) }); ok {
			world.ServeRoutes(r.routes)
		}
		return
	}

	r.routes.Join(r.director)

	var out wire.Outbox
	if announced := r.routes.Routes(); r.hasRole && len(announced.Patterns) == 0 { // the last release may have had some
		out.SendTo(wire.GatewaysChannel(), r.core.Channel(), announced)
	}
	started := &wire.RemoveChannels{Channels: []do.Channel{wire.StartingChannel()}}
	out.SendTo(do.Control(do.RoleDirector), r.core.Channel(), started)
	r.member.Route(out.Messages)
}

// drainRoutes keeps the loop running for the requests that are under way.
func (r *Repository) drainRoutes() {
	if answering := r.routes.Drain(); answering.Err() == nil && !r.ended() {
		r.loop.Until(answering, r.ended)
	}
}
