package api

import "time"

// PlayerRecord answers GET /accounts/{account}/record?after=&limit=.
type PlayerRecord struct {
	Account   AccountRef    `json:"account"`
	LastLogin time.Time     `json:"last_login,omitzero"`
	Entries   []RecordEntry `json:"entries"`        // the newest first
	Next      string        `json:"next,omitempty"` // the value of after for the next page
}

// RecordEntry is a note, or a change that an operator has made to an account or to one of its objects.
type RecordEntry struct {
	ID       string     `json:"id"`
	Time     time.Time  `json:"time"`
	Operator string     `json:"operator"`
	Action   string     `json:"action"` // "note", or as in the audit log
	Object   *ObjectRef `json:"object,omitempty"`
	Text     string     `json:"text"`    // for people; it has no value that is hidden from the operator who asks
	Outcome  Outcome    `json:"outcome"` // done or unknown
}

// NewNote is the body of POST /accounts/{account}/notes, which is answered with an AccountRef.
type NewNote struct {
	Text string `json:"text"` // 1 to 2000 bytes
}
