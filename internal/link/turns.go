package link

import (
	"net"
	"net/http"
)

// turns is a client's connection while both ends speak in turn. What the client writes leaves when it reads again, so that the end of the
// handshake and the request behind it are one packet, for which the server wakes up once.
type turns struct {
	net.Conn
	said []byte
	over bool // from when both speak at any time
}

// dialTurns connects to where a request goes.
func dialTurns(r *http.Request) (*turns, error) {
	conn, err := dialTCP(r.Context(), r.URL)
	return &turns{Conn: conn}, err
}

// Write implements net.Conn.
func (t *turns) Write(p []byte) (int, error) {
	if t.over {
		return t.Conn.Write(p)
	}
	t.said = append(t.said, p...)
	return len(p), nil
}

// Read implements net.Conn.
func (t *turns) Read(p []byte) (int, error) {
	if len(t.said) > 0 {
		said := t.said
		t.said = nil
		if _, err := t.Conn.Write(said); err != nil {
			return 0, err
		}
	}
	return t.Conn.Read(p)
}
