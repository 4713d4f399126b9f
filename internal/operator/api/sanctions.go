package api

import "time"

// SanctionList answers GET /api/v1/bans and GET /api/v1/mutes. A page may be short or empty although Next is set.
//
//	after   Next of the page before
//	limit   default 100, at most 1000
type SanctionList struct {
	Sanctions []Sanction `json:"sanctions"` // by id; the bans that were kept at a deletion follow the others
	Next      string     `json:"next"`      // empty on the last page
}

// Sanction is a ban or a mute that is in force.
type Sanction struct {
	ID      string     `json:"id"`   // of the account, or of a muted session without one
	Name    string     `json:"name"` // empty if no account has the id
	Reason  string     `json:"reason"`
	Until   *time.Time `json:"until,omitempty"`   // nil: it does not end
	Deleted bool       `json:"deleted,omitempty"` // the ban was kept for the account's logins at its deletion
}

// FreedLogins answers DELETE /api/v1/accounts/{account}/ban/logins. {account} may also be the id of a deleted account,
// or ISSUER/SUBJECT of one former login.
type FreedLogins struct {
	Accounts []string `json:"accounts"` // the ids of those whose bans no longer hold for the logins
}
