package link

import (
	"sync/atomic"
	"time"
)

// pagePings asks a quiet page for signs of life. A browser runs the timers of a hidden tab as rarely as once a minute, so the page's own
// heartbeats stop. It answers the pings of a WebSocket without running any script.
type pagePings struct {
	c     *webSocketConn
	every time.Duration
	alive func()

	spoke atomic.Bool // the page has sent something since the last check
	asked atomic.Bool // a ping is not answered yet
}

// PingPage makes c, if it is the WebSocket of a web page, send a ping after each interval in which the page was quiet. Read calls alive for
// each answer. Other clients are not pinged: their timers work, so their silence means something. Call it once, on the goroutine that reads.
func PingPage(c Conn, every time.Duration, alive func()) {
	if ws, ok := c.(*webSocketConn); ok && ws.page {
		ws.pings = &pagePings{c: ws, every: every, alive: alive}
		ws.pings.spoke.Store(true)
		time.AfterFunc(every, ws.pings.check)
	}
}

func (p *pagePings) check() {
	if p.c.closed.Load() != nil {
		return
	}
	if !p.spoke.Swap(false) {
		p.asked.Store(true)
		if p.c.frame(wsPing, nil) != nil {
			return
		}
	}
	time.AfterFunc(p.every, p.check)
}

// heard notes that n bytes of the stream have come, followed by a control frame of that kind. Pongs that nobody asked for do not count, because
// they are not subject to the client's rate limits.
func (p *pagePings) heard(n int, kind byte) {
	if n > 0 {
		p.spoke.Store(true)
	}
	if kind == wsPong && p.asked.Swap(false) {
		p.alive()
	}
}
