package bench

import (
	"net"

	"github.com/otpd/otpd/internal/leanlink"
	"github.com/otpd/otpd/internal/link"
)

// leanPerSocket is how many lean clients share a UDP socket and its receive buffer.
const leanPerSocket = 256

// openLean opens sockets for lean clients.
func openLean(server Info, clients int) (*leanlink.Net, error) {
	addr, err := net.ResolveUDPAddr("udp", server.Addrs[0])
	if err != nil {
		return nil, err
	}
	return leanlink.New(1+clients/leanPerSocket, addr)
}

// connect makes the connection of a bot.
func (l *load) connect(addr string, cfg link.DialConfig, b *bot) (link.Conn, error) {
	if l.cfg.WebSocket {
		return link.DialTLS(l.ctx, addr, cfg)
	}
	if l.lean == nil {
		return l.dialer.Dial(l.ctx, addr, cfg)
	}
	to, err := net.ResolveUDPAddr("udp", addr)
	if err != nil {
		return nil, err
	}
	c, err := l.lean.Dial(l.ctx, to, cfg.TLS, b.take, l.ended)
	if err != nil {
		return nil, err
	}
	return c, nil
}

// take gets what comes over the bot's connection. An error ends the run.
func (b *bot) take(p []byte, datagram bool) {
	now := b.load.now()
	b.bytes.Add(uint64(len(p)))
	if datagram {
		if _, err := b.frames(p, now, &b.grams); err != nil {
			b.load.ended(err)
		}
		return
	}
	if len(b.rest) > 0 {
		b.rest = append(b.rest, p...)
		p = b.rest
	}
	used, err := b.frames(p, now, &b.stream)
	if err != nil && !isShort(err) {
		b.load.ended(err)
		return
	}
	b.rest = append(b.rest[:0], p[used:]...)
}
