// Package accounts has the routes that find, change, export, delete and restore the accounts of players. Things on a
// map are restored by the same steps as an account's belongings, so that route is here, too.
package accounts

import (
	"sync"

	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/admin/moderation"
)

// Service is this package's part of the admin API of one daemon.
type Service struct {
	*admin.Server
	moderation *moderation.Service

	erasures       sync.Map // *erasure by the id of its account, while it runs
	failedErasures sync.Map // error by the id of the account, until the next attempt
}

// New returns a Service that asks m who is muted, and tells it who belongs to the staff.
func New(server *admin.Server, m *moderation.Service) *Service {
	return &Service{Server: server, moderation: m}
}

// Subjects returns the routes of this package.
func (s *Service) Subjects() []admin.Subject {
	return []admin.Subject{s.accountSubject(), s.loginSubject(), s.restoreSubject()}
}
