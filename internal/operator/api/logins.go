package api

import "time"

// ExternalLogin is a player's identity in another system. Without Linked, it is the body of
// POST /api/v1/accounts/{account}/logins. DELETE takes issuer and subject as parameters. Both answer with the Account.
type ExternalLogin struct {
	Issuer  string    `json:"issuer"`
	Subject string    `json:"subject"`
	Linked  time.Time `json:"linked,omitzero"`
}

// NewResetCode is the body of POST /api/v1/accounts/{account}/reset.
type NewResetCode struct {
	For string `json:"for,omitempty"` // such as 30m or 2d, up to 7d; empty: the game's default
}

// ResetCode answers that request. The code cannot be read again.
type ResetCode struct {
	Name    string    `json:"name"` // of the account, which the player enters with the code
	Code    string    `json:"code"`
	Expires time.Time `json:"expires"`
}
