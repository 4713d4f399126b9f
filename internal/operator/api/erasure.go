package api

import "time"

// DeletionProgress describes a deletion that goes on. With ?progress=true, DELETE /api/v1/accounts/{account} answers
// with it instead of waiting for the end. Repeat the request with ?after= until the answer has deleted. These later
// answers have no lists.
type DeletionProgress struct {
	Next    string    `json:"next"`            // the value for after
	Objects int       `json:"objects"`         // that still name the account
	Ledger  time.Time `json:"ledger,omitzero"` // of the newest entry that is left. The newest are erased first
}

// KeptText is a field with text, whose entries in the ledger stay unless their object is deleted with the account.
type KeptText struct {
	Class    string       `json:"class"`
	Field    string       `json:"field"`
	Examples []KeptSample `json:"examples"` // from the player's most recent calls
}

// KeptSample is a value that the player has written to an object that is not deleted with the account.
type KeptSample struct {
	Object string `json:"object"`
	Value  string `json:"value"` // the beginning of its JSON
}
