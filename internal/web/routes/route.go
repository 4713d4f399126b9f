package routes

import (
	"io"
	"net/http"
	"slices"
	"sync/atomic"

	"github.com/otpd/otpd/do"
)

// The limits of one daemon.
const (
	// MaxRequests is how many requests to one route are served at once. So a crowd at a public route leaves room for
	// a webhook. A request counts only once its body has arrived.
	MaxRequests = 256
	// maxBuffered is the memory for the bodies of all requests, beyond the first freeBody bytes of each.
	maxBuffered = 64 << 20
	freeBody    = 32 << 10
)

// Why a request that may have had an effect gets no answer from its route.
const (
	late     = "the game has not answered in time, so the outcome is unknown"
	orphaned = "the game has stopped without an answer, so the outcome is unknown"
)

// route is the handler of one pattern in a daemon.
type route struct {
	gateway *Gateway
	pattern string
	servers []do.Channel // that have announced it, the newest first
}

// ServeHTTP implements http.Handler.
func (rt *route) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	g := rt.gateway
	body := &meteredBody{body: r.Body, total: &g.buffered}
	defer body.release()

	request := packRequest(w, r, body)
	if request == nil {
		return
	}

	i := slices.IndexFunc(rt.servers, g.seat.reaches)
	if i < 0 {
		Unavailable(w, NoGame)
		return
	}

	if err := g.requests.begin(rt.pattern, MaxRequests); err != nil {
		Unavailable(w, err.Error())
		return
	}
	defer g.requests.end(rt.pattern)

	writeResponse(w, r, g.exchange(rt.servers[i], request))
}

// meteredBody counts a body towards maxBuffered as it arrives, so a client that only promises one takes no room.
type meteredBody struct {
	body          io.Reader
	total         *atomic.Int64
	read, charged int64
}

// Read implements io.Reader.
func (b *meteredBody) Read(p []byte) (int, error) {
	n, err := b.body.Read(p)
	b.read += int64(n)

	if more := b.read - freeBody - b.charged; more > 0 {
		b.charged += more
		if total := b.total.Add(more); total > maxBuffered {
			return n, errBusy
		}
	}
	return n, err
}

func (b *meteredBody) release() { b.total.Add(-b.charged) }
