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

	// Accepted says, while a link connects, that the server's machine has accepted a TCP connection.
	Accepted bool `json:"accepted,omitempty"`
}

// Mode serves one handle until its connection ends, and returns the final Info.
type Mode func(Box, Options) Info
