package link

import (
	"crypto/tls"
	"slices"
)

// A browser or an engine shows nothing of a WebSocket message before it is complete, and TLS nothing of a record. A client would take a slow
// link for dead while a large one arrives, and meet the same one on its next connection. So both are small.

const (
	// smallestPiece is how much of the stream a binary message usually holds at most. It needs 700 ms, the least patience of a client, at 3 KB/s.
	smallestPiece = 2 << 10
	// mostPieces is into how many messages output is cut at most, unless they would exceed largestPiece. Some clients copy and scan an
	// incomplete frame again for each message.
	mostPieces   = 128
	largestPiece = 32 << 10
)

// pieceSize returns the size of the messages for n bytes of output.
func pieceSize(n int) int { return min(max(n/mostPieces, smallestPiece), largestPiece) }

// WritePart writes p, which is part of total bytes that are written one after the other.
func WritePart(c Conn, p []byte, total int) (err error) {
	if ws, ok := c.(*webSocketConn); ok {
		_, err = ws.writePieces(p, pieceSize(total))
	} else {
		_, err = c.Write(p)
	}
	return err
}

// appendPieces appends p as binary messages of at most size bytes.
func (c *webSocketConn) appendPieces(b, p []byte, size int) []byte {
	for ; len(p) > size; p = p[size:] {
		b = c.appendFrame(b, wsBinary, p[:size])
	}
	return c.appendFrame(b, wsBinary, p)
}

// writeRecords writes b, with TLS in records of at most size bytes. The caller holds writing.
func (c *webSocketConn) writeRecords(b []byte, size int) error {
	if _, secure := c.conn.(*tls.Conn); !secure || len(b) <= size {
		_, err := c.conn.Write(b)
		return err
	}
	if c.prompt != nil {
		c.prompt.cork()
		defer c.prompt.uncork()
	}
	for record := range slices.Chunk(b, size) {
		if _, err := c.conn.Write(record); err != nil {
			return err
		}
	}
	return nil
}
