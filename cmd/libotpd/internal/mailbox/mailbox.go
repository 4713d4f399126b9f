// Package mailbox is the library's side of a handle of libotpd. It needs no cgo, so the code behind it is tested with
// Go alone.
package mailbox

// Box has the two queues and the state of one handle. One goroutine may call Take while others call the rest.
type Box interface {
	// Take waits for the game's next message, which the caller then owns. ok is false when the game has released the
	// handle and all its messages were taken, or when the function that serves the handle has returned.
	Take() (message []byte, ok bool)
	// Put queues a copy of a message for the game, and waits while the queue is full. An empty queue takes a message
	// of any length. Once the handle is released, Put discards the message.
	Put(message []byte)
	// Released is closed by otpd_close. Messages may still wait for Take.
	Released() <-chan struct{}
	// Describe sets what otpd_info returns. The first Info with a Carrier makes the state OTPD_OPEN.
	Describe(Info)
}

// Info is the result of otpd_info.
type Info struct {
	Carrier string `json:"carrier,omitempty"` // of the connection, or of the last one
	Reason  int    `json:"reason,omitempty"`  // with which the server has ended the session
	Error   string `json:"error,omitempty"`   // why the handle is closed; empty after a goodbye
}

// Options are the argument of otpd_open.
type Options struct {
	Address string `json:"address"`
	Pin     string `json:"pin"`     // the SHA-256 of the server's certificate, in hex
	Carrier string `json:"carrier"` // "quic", "websocket", or empty for either

	// Link makes the handle one connection that carries frames, for a client that speaks the protocol itself.
	// Otherwise it is a whole client, which has the options below.
	Link bool `json:"link"`

	Version string `json:"version"` // of the game
	Schema  string `json:"schema"`  // the text of the .dc file for which the game was written; may be empty
	Login   bool   `json:"login"`   // the game logs in at the start of each session
}
