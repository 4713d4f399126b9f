package api

import (
	"encoding/json"
	"time"

	"github.com/otpd/otpd/do"
)

// MaxMessages is the most messages in a page, and in a MessagesRequest.
const MaxMessages = 100

// Message is a durable message that has not been delivered. An export has neither its state nor its attempts.
type Message struct {
	ID     do.ID           `json:"id"`
	Kind   string          `json:"kind"` // as in Hero.Pay
	Target ObjectRef       `json:"target"`
	Args   json.RawMessage `json:"args,omitempty"`
	Hidden Hidden          `json:"hidden,omitempty"` // why it has no Args
	Sent   time.Time       `json:"sent,omitzero"`    // zero for an alarm
	Due    time.Time       `json:"due"`

	Sender  string `json:"sender,omitempty"`  // the id of the object whose handler has sent it
	Handler string `json:"handler,omitempty"` // as in Hero.Give
	Account string `json:"account,omitempty"` // of the player who has caused that

	State string    `json:"state,omitempty"` // waiting, failed, gone or unknown
	Tries int       `json:"tries,omitempty"` // that have failed
	Next  time.Time `json:"next,omitzero"`   // when it is tried
	Error string    `json:"error,omitempty"` // of the last attempt

	Seen string `json:"seen,omitempty"` // in a list, for those who may retry: see MessagesRequest
}

// Messages answers GET /api/v1/messages, in the order of their ids. All parameters that the URL has must match. Without
// state and target, it has the messages that have failed in some way. A page may be empty and yet have a next one.
//
//	state   waiting, failed, gone or unknown
//	target  the id of an object, which may have been deleted
//	id      of one message
//	kind    as in Hero.Pay
//	after   Next of the previous page
//	limit   default and at most 100
type Messages struct {
	Messages []Message `json:"messages"`
	Next     string    `json:"next,omitempty"`
}

// MessagesRequest is the body of POST /api/v1/messages/retry and POST /api/v1/messages/drop.
type MessagesRequest struct {
	IDs   []do.ID `json:"ids"`
	State string  `json:"state,omitempty"` // leave those alone that are in another state by now

	// Seen, if it is not empty, has the codes from a list. Messages whose state, argument or due time has changed since
	// are left alone. An alarm keeps its id when it is set again.
	Seen []string `json:"seen,omitempty"`
}

// ChangedMessages answers a MessagesRequest.
type ChangedMessages struct {
	Messages []Message        `json:"messages"` // those that were retried or dropped, as they were before
	Skipped  []SkippedMessage `json:"skipped"`
}

// SkippedMessage is a message that was neither retried nor dropped.
type SkippedMessage struct {
	ID  do.ID  `json:"id"`
	Why string `json:"why"`
}

// RestoredMessage is a message to or from a player who is restored. A restore neither creates nor removes it.
type RestoredMessage struct {
	Message Message     `json:"message"`
	Fate    MessageFate `json:"fate"`
}

// MessageFate says what has become of a message since the source of a restore was made.
type MessageFate string

// The fates of messages.
const (
	MessageEnded   MessageFate = "ended"   // only the source has it: it was delivered, cancelled or removed
	MessagePending MessageFate = "pending" // the source and the world have it
	MessageNewer   MessageFate = "newer"   // only the world has it
)
