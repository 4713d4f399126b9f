package api

import (
	"encoding/json"
	"time"
)

// In these routes, {account} is the name or the id of an account. The status is 404 if there is no such account, 501 if the game has no
// accounts or is built with an otpd that lacks the call, and 503 if no AI process serves Auth. Reading needs no AI.

// AccountList answers GET /api/v1/accounts.
//
//	search  the beginning of a name
//	after   Next of the page before
//	limit   default 100, at most 1000
type AccountList struct {
	Accounts []Account `json:"accounts"` // by name
	Next     string    `json:"next"`     // empty on the last page
}

// Account answers GET /api/v1/accounts/{account}, and the routes that change one. It has no secrets.
type Account struct {
	ID       string    `json:"id"`
	Name     string    `json:"name"`
	Created  time.Time `json:"created"`
	Roles    []string  `json:"roles"`    // without banned
	Password bool      `json:"password"` // it has one
	Devices  []Device  `json:"devices"`  // that have a valid token; none for viewers
	Ban      *Ban      `json:"ban,omitempty"`
	Sessions int       `json:"sessions"` // how many it has now
}

// Device is the public part of a login token.
type Device struct {
	Name    string    `json:"name"`
	Expires time.Time `json:"expires"`
}

// Ban keeps an account from logging in.
type Ban struct {
	Reason string     `json:"reason"`
	Until  *time.Time `json:"until,omitempty"` // nil: it does not end
}

// NewBan is the body of PUT /api/v1/accounts/{account}/ban, which also ends the account's sessions. DELETE lifts the ban.
type NewBan struct {
	Reason string `json:"reason"` // the player is told; 1 to 200 bytes
	For    string `json:"for"`    // such as 30m, 12h or 7d; or forever
}

// NewAccount is the body of POST /api/v1/accounts.
type NewAccount struct {
	Name     string   `json:"name"`
	Password string   `json:"password"`
	Roles    []string `json:"roles,omitempty"`
}

// RoleChange is the body of PATCH /api/v1/accounts/{account}/roles.
type RoleChange struct {
	Add    []string `json:"add,omitempty"`
	Remove []string `json:"remove,omitempty"`
}

// NewPassword is the body of PUT /api/v1/accounts/{account}/password, which also revokes the account's tokens and ends its sessions.
type NewPassword struct {
	Password string `json:"password"`
}

// AccountExport answers GET /api/v1/accounts/{account}/export: all that deleting the account would remove, without secrets.
type AccountExport struct {
	Exported time.Time        `json:"exported"`
	Account  Account          `json:"account"`
	Objects  []ExportedObject `json:"objects"`
}

// ExportedObject is an object that belongs to an account.
type ExportedObject struct {
	ID     string                     `json:"id"`
	Class  string                     `json:"class"`
	Fields map[string]json.RawMessage `json:"fields"`
}

// AccountDeletion answers DELETE /api/v1/accounts/{account}. With ?dry_run=true nothing is deleted. After an error the request can be
// repeated: the account is banned first, and deleted last.
type AccountDeletion struct {
	Account Account `json:"account"`
	Objects []Seen  `json:"objects"`
	Deleted bool    `json:"deleted"`
}

// AccountObjects answers GET /api/v1/accounts/{account}/objects: the account's belongings, also while its player is offline.
type AccountObjects struct {
	Objects []Seen `json:"objects"`
}
