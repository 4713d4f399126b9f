package transport

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// One read of a TLS connection returns at most one record.
func TestOutputArrivesInSmallRecords(t *testing.T) {
	for name, c := range map[string]struct {
		write       func(Conn, []byte) bool
		size, piece int
	}{
		"Write":    {func(c Conn, p []byte) bool { _, err := c.Write(p); return err == nil }, 40_000, smallestPiece},
		"TryWrite": {func(c Conn, p []byte) bool { return c.TryWrite(p) || WritePart(c, p, len(p)) == nil }, 8000, smallestPiece},
		"of 1 MiB": {func(c Conn, p []byte) bool { return WritePart(c, p, 1<<20) == nil }, 32 << 10, 8 << 10},
	} {
		t.Run(name, func(t *testing.T) {
			client, server := webSocketPair(t, false)
			largest, buf := 0, make([]byte, 1<<16)
			for range 10 { // TLS begins with small records by itself
				require.True(t, c.write(server, make([]byte, c.size)))
				for left := c.size; left > 0; {
					n, err := client.Read(buf)
					require.NoError(t, err)
					left, largest = left-n, max(largest, n)
				}
			}
			require.InDelta(t, c.piece, largest, wsHeaderMax)
		})
	}
}
