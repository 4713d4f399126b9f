// Package moderation has the routes for mutes, maintenance and the list of bans, and keeps a daemon's agents up to date
// on who may talk and play. A ban itself is a change of an account, and so is in package accounts.
package moderation

import "github.com/otpd/otpd/internal/admin"

// Service is this package's part of the admin API of one daemon.
type Service struct {
	*admin.Server
	enforced enforced
}

// New returns a Service that begins with the restrictions in the server's Config.
func New(server *admin.Server) *Service {
	s := &Service{Server: server}
	s.enforced.turn = make(chan struct{}, 1)
	s.enforced.Store(&s.Restrictions)
	return s
}

// Subjects returns the routes of this package.
func (s *Service) Subjects() []admin.Subject { return []admin.Subject{s.restrictionSubject()} }
