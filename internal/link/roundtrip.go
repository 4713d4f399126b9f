package link

import "time"

// RoundTrip returns the smoothed round-trip time that QUIC or TCP has measured, or 0 if it is unknown. That of TCP is known only on Linux.
// Behind a proxy that ends TCP, it is the time to the proxy. c may be nil.
func RoundTrip(c Conn) time.Duration {
	switch c := c.(type) {
	case *quicConn:
		return c.conn.ConnectionStats().SmoothedRTT
	case *webTransportConn:
		return c.conn.ConnectionStats().SmoothedRTT
	case *jsonConn:
		return tcpRoundTrip(c.webSocketConn)
	case *lineConn:
		return tcpRoundTrip(c.bareConn)
	}
	return tcpRoundTrip(c)
}
