package wire

import "errors"

// How the session of a JSON client starts, and how the client returns to it. It always returns with Anew, as a reloaded page does. So it
// counts no frames, and nothing of the translation has to outlive a connection or move to another agent.

// jsonPhase is how far a connection has come.
type jsonPhase uint8

const (
	jsonPlaying   jsonPhase = iota
	jsonGreeting            // the client is to send Hello or Return
	jsonReturning           // it has sent Return, which has not been answered
)

// Hello returns the first frame for a client that does not send one itself. Its session ends with its connection.
func (j *JSON) Hello(version string) []byte {
	return AppendFrame(nil, j.hello(&ClientHello{Version: version}))
}

// AwaitHello lets the client send the first message: Hello, for a session to which it can return, or Return.
func (j *JSON) AwaitHello() { j.phase = jsonGreeting }

// Greeted reports whether heartbeats may be sent: the hello has been made, or the client has returned.
func (j *JSON) Greeted() bool { return j.phase == jsonPlaying }

// hello completes a hello with what concerns only the translation.
func (j *JSON) hello(f *ClientHello) *ClientHello {
	hello := &ClientHello{Version: f.Version, Schema: make([]byte, 32), Meta: "JSON", Reads: f.Reads | ReadsCaughtUp}
	if f.Meta != "" {
		hello.Meta = f.Meta
	}
	if j.Schema != nil {
		sum := j.Schema.Fingerprint()
		hello.Schema = sum[:]
	}
	return hello
}

// expects returns an error if a client may not send that method now.
func (j *JSON) expects(method string) error {
	first := method == "Hello" || method == "Return"
	switch {
	case j.phase == jsonGreeting && !first:
		return errors.New("the first message must be Hello or Return")
	case j.phase == jsonReturning:
		return errors.New("wait for Returned before you send anything else")
	case j.phase == jsonPlaying && first:
		return errors.New(method + " must be the first message of a connection to /json?resume")
	}
	return nil
}

// greet returns the frame for a client's own Hello.
func (j *JSON) greet(f *ClientHello) Frame {
	j.phase = jsonPlaying
	f.Reads = f.Reads&(ReadsDraining|ReadsTo) | ReadsToken | ReadsMoving | ReadsHeirs
	return j.hello(f)
}

// comeBack returns the frame for a client's Return.
func (j *JSON) comeBack(f *ClientReturn) (Frame, error) {
	if f.Session.IsZero() || len(f.Token) != TokenSize {
		return nil, errors.New("it needs the session of Welcome, and the token of Token or Returned")
	}
	j.phase = jsonReturning
	return &ClientReturn{Session: f.Session, Token: f.Token, Anew: true}, nil
}

// returned notes that the session goes on. The agent answers a repeated call from memory, so no number may be used again. Each number was
// that of one frame, so none is above the count of frames.
func (j *JSON) returned(f *ClientReturned) {
	j.phase, j.last = jsonPlaying, uint32(f.Frames)
}
