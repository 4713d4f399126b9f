package daemon

import (
	"errors"
	"net/http"

	"github.com/otpd/otpd/internal/web/routes"
	"github.com/otpd/otpd/internal/web/static"
)

// readyPath is where a host that forwards only the players' port checks the daemon's health.
const readyPath = "/readyz"

// answerHealthCheck is the transport.WebConfig.Health of an agent. Anybody can ask, so the answer names no reason.
func (d *Daemon) answerHealthCheck(w http.ResponseWriter, r *http.Request, admitted bool) bool {
	if r.URL.Path != readyPath || !static.Reads(r) || d.gameHasReadyPath(r, admitted) {
		return false
	}

	w.Header().Set("Cache-Control", "no-store")
	if !d.up.Load() || !countsAsReady(d.Ready(), r) {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	return true
}

// gameHasReadyPath reports whether a route or a file of the game takes the place of the health check. A wildcard
// takes only the requests that can reach it.
func (d *Daemon) gameHasReadyPath(r *http.Request, admitted bool) bool {
	if files, listed := d.game.Page.(pageFiles); listed && files.Has(readyPath) {
		return true
	}

	pattern := d.gateway.Table().Match(r)
	return pattern != "" && (admitted || routes.PathOf(pattern) == readyPath)
}

// countsAsReady reports whether a health check passes, given the result of Ready.
func countsAsReady(why error, r *http.Request) bool {
	return why == nil || (errors.Is(why, errOverloaded) && r.URL.Query().Get("exclude") == "overloaded")
}
