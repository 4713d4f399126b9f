package otpdtest

import (
	"net/http"
	"slices"

	"github.com/otpd/otpd/internal/web/routes"
)

// ServeHTTP answers a request by the routes of the world's AIs, with the same limits on sizes as a daemon. The world
// goes on while the route waits for a handler. If the route's AI has ended, or none runs, the status is 503.
//
//	answer := httptest.NewRecorder()
//	world.ServeHTTP(answer, httptest.NewRequest("GET", "/leaderboard", nil))
func (w *World) ServeHTTP(answer http.ResponseWriter, request *http.Request) {
	w.t.Helper()
	w.routeTable().ServeHTTP(answer, request)
}

// routeTable returns the routes of all AIs.
func (w *World) routeTable() http.Handler {
	defer w.take()()
	w.settle()

	noGame := http.HandlerFunc(func(answer http.ResponseWriter, _ *http.Request) {
		routes.Unavailable(answer, routes.NoGame)
	})
	table := new(routes.Table)
	add := func(m *member, h http.Handler) {
		for _, pattern := range m.routes.Routes().Patterns {
			_ = table.Add(pattern, h) // as at a daemon, the newest of two processes has the route
		}
	}

	running := map[string]bool{}
	for _, m := range slices.Backward(w.routed) {
		if !m.over {
			running[m.routes.Routes().Name] = true
			add(m, m.routes)
		}
	}
	if len(running) == 0 {
		return noGame
	}

	for _, m := range w.routed {
		if !running[m.routes.Routes().Name] {
			add(m, noGame)
		}
	}
	return table
}

// ServeRoutes is called by an AI that has begun to run.
func (m *member) ServeRoutes(server *routes.Server) {
	m.routes = server
	m.host.w.routed = append(m.host.w.routed, m)
}
