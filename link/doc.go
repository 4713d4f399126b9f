// Package link is the network layer of otpd, for servers of your own. It knows no objects and no sessions, and needs no daemon.
//
// [Listen] binds any number of addresses. [Listener.Serve] calls one function for each connection, on a goroutine of its own, with a [Conn],
// which is a net.Conn. An echo server:
//
//	l, err := link.Listen(link.Config{Addrs: []string{"tcp://127.0.0.1:7000"}})
//	...
//	err = l.Serve(ctx, func(ctx context.Context, c *link.Conn) { io.Copy(c, c) })
//
// The address chooses the carriers:
//
//	tcp://host:port   TCP
//	tls://host:port   TLS over TCP
//	host:port         QUIC and WebTransport in UDP, and WebSocket at the same port number in TCP
//
// Each is one stream of bytes in both directions, so bufio, io and encoding work on it. WebSocket messages, text or binary, are pieces of
// the stream, and the server sends binary ones. QUIC and WebTransport use the first bidirectional stream that the client opens, and also
// have datagrams. A server learns of such a stream from its first byte, so clients other than [Dial] have to speak first there.
//
// otpd's client agent runs on the same listeners. https://github.com/otpd/otpd/blob/main/docs/games/link.md is the
// guide, and examples/echo and examples/linechat are whole servers.
package link
