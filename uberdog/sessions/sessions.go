package sessions

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// Number is the well-known id of the Sessions UberDOG.
const Number = 4669

// ID is where the Sessions UberDOG is.
func ID() do.ID { return do.WellKnown(Number) }

// Register registers the Sessions UberDOG.
func Register(r *do.Registry) error { return r.UberDOG(ID(), Sessions{}, false) }

// Sessions is called by the client agents. One process answers Connect, and all that serve Sessions hear the events. They come in this
// order, each from the session's channel.
type Sessions struct {
	do.Object
	// Connect asks whether a client may come in, and for the first data of its session. An error refuses the client: one made by Refuse with
	// that reason, any other one with reason 154. A client that has lost its connection and comes back is not asked again.
	Connect do.Call[Client, map[string]string] `do:"ai"`
	// Login tells the account that the session has now; zero: none any more.
	Login do.Event[do.ID] `do:"ai"`
	// Presence tells that nothing came from the client for 6 s, or that its connection is lost (false), and that it is back (true). The session
	// waits for it, unless the game ends it.
	Presence do.Event[bool] `do:"ai"`
	// End tells that the session is over. It comes for each client that Connect has not refused, also if the client or the agent died.
	End do.Event[Ended] `do:"ai"`
}

// Client is what a client says of itself, and where it comes from.
type Client struct {
	Address string // host:port, as the agent sees it
	Carrier string // quic, webtransport or websocket; tcp or tls for JSON lines
	Version string // of the game
	Meta    string // free text, such as platform and build
}

// Ended says how a session ended.
type Ended struct {
	Account do.ID             // zero: it had none
	Reason  uint16            // see wire.Reason; 0: the client has left, or did not come back
	Text    string            // for people
	Data    map[string]string // what was kept on the session
}

// Refuse returns an error with which OnConnect refuses a client. The client gets the reason and the text. Reasons from 500 to 999
// are the game's own.
func Refuse(reason wire.Reason, text string) error {
	return &wire.Error{Code: wire.CodeReason + wire.Code(reason), Text: text}
}
