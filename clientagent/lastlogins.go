package clientagent

import (
	"time"

	"github.com/otpd/otpd/do"
)

// lastLogins has the time at which each account has last logged in.
type lastLogins map[do.ID]time.Time

// loginsKept limits the memory of an agent whose logins nobody takes.
const loginsKept = 1 << 16

func (s *State) noteLogin(account do.ID) {
	if account.IsZero() || len(s.logins) >= loginsKept {
		return
	}
	if s.logins == nil {
		s.logins = lastLogins{}
	}
	s.logins[account] = time.Unix(0, s.now)
}

// TakeLogins returns the accounts that sessions have got since the last call, up to 65,536, each with the latest time.
// A session that resumes or comes from another agent does not count.
func (s *State) TakeLogins() map[do.ID]time.Time {
	taken := s.logins
	s.logins = nil
	return taken
}
