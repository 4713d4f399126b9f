// Package transport carries the client link: the connection between one client and one agent, over any carrier.
//
// A [Conn] is one stream of bytes in each direction, which has frames of package wire, and datagrams if the carrier has them,
// which may be lost or reordered. It knows no sessions. Of frames it knows only where they end ([Reader]).
//
// The carriers of a [Listener] share a port number:
//
//   - QUIC ([Dial]; ALPN "otp/1") opens one bidirectional stream per session, from the client; connections of one [Dialer]
//     share UDP sockets.
//   - WebTransport (ALPN "h3") is the same for browsers: a session of one stream.
//   - WebSocket ([DialWebSocket]), in TCP, is for browsers and networks without UDP. It has no datagrams. Its binary messages are
//     pieces of the stream; a close code is 4000 and the reason. At [JSONPath] clients send and get text with JSON instead.
//
// A Listener has one or more [Endpoint]s. Those with tcp:// or tls:// carry a bare stream, which for an agent has JSON lines.
//
// The public package link gives the same listeners and connections to other servers, by [Stream].
//
// A busy agent has the packets of QUIC and WebTransport processed together, by a [Beat].
//
// [DialAny] takes QUIC, or WebSocket where UDP does not get through.
//
// WebSockets also pass through proxies: a reverse proxy in front of the agent ([WebConfig], [ParseURL]), and the one that HTTPS_PROXY names
// at the client.
//
// [WebConfig] says which pages may come. Memory ([Pipe], [NewMemory]) is for tests and simulations: the same semantics without a
// network, with a hook that loses datagrams.
//
// Rules for users of a Conn:
//
//   - One goroutine reads, or a [Poller] for many. One writes. Close may be called by anybody, and ends both.
//   - Write takes whole frames and blocks while the peer does not read: the caller bounds what it holds meanwhile.
//   - TryWrite may be called by another goroutine than Write; two that write at once come one behind the other.
//   - What Read and ReceiveDatagram return belongs to the caller and is never touched again by the link.
//   - Close with a reason tells the peer that number, also when its stream is stuck; the peer's reads then fail
//     with a [ClosedError] that carries it.
package transport
