package transport

import (
	"bytes"
	"io"
)

// Unread puts back all that was read from a connection so far. It returns the stream from its first byte, which is to
// be read in place of c. Instead, c may be added to a Poller, as if nobody had used it.
func Unread(c Conn, read []byte) io.Reader {
	if ws, ok := c.(*webSocketConn); ok {
		ws.unread = read
		return ws
	}
	return io.MultiReader(bytes.NewReader(read), c)
}
