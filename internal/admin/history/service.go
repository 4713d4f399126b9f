// Package history has the routes that show what happens in a world, and what has happened: the map, what a player
// sees, traces, sums, recent changes and the ledger. Package watch gathers what they show from the States.
package history

import "github.com/otpd/otpd/internal/admin"

// Service is this package's part of the admin API of one daemon.
type Service struct {
	*admin.Server
	watching watching
	tallies  pausedTallies
}

// New returns a Service, which needs Start before it serves a request.
func New(server *admin.Server) *Service { return &Service{Server: server} }

// Subjects returns the routes of this package.
func (s *Service) Subjects() []admin.Subject {
	return []admin.Subject{s.sightSubject(), s.watchSubject(), s.historySubject(), s.ledgerSubject()}
}
