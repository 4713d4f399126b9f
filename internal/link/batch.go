package link

// Batch seals the output of many WebSockets first, and then makes their system calls. TLS and the kernel would
// otherwise push each other out of the processor's caches for every connection.
//
// Sealed records wait in their own connection, in front of whatever is written to it later. So a pong or a close frame
// from another goroutine cannot overtake them.
//
// The zero value is ready for use, by one goroutine at a time.
type Batch struct {
	sealed []*webSocketConn
	bytes  int
}

// A Batch is sent as soon as it has this many connections or bytes, while they are still in the cache.
const (
	batchConns = 64
	batchBytes = 64 << 10
)

// TryWrite is c.TryWrite, but the bytes may wait until Send. A nil Batch writes them at once.
func (b *Batch) TryWrite(c Conn, p []byte) bool {
	ws, ok := c.(*webSocketConn)
	if !ok || b == nil || ws.prompt == nil {
		return c.TryWrite(p)
	}
	if !ws.trySeal(wsBinary, p) {
		return false
	}

	b.sealed = append(b.sealed, ws)
	b.bytes += len(p)
	if len(b.sealed) >= batchConns || b.bytes >= batchBytes {
		b.Send()
	}
	return true
}

// Send gives the sealed records to the system. It does not wait for a peer that does not read.
func (b *Batch) Send() {
	for _, ws := range b.sealed {
		ws.sendSealed()
	}

	clear(b.sealed)
	b.sealed = b.sealed[:0]
	b.bytes = 0
}
