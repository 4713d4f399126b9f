//go:build linux

package load

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"
)

// What the messages of Colyseus start with.
const (
	colyseusJoin  = 10
	colyseusData  = 13
	colyseusState = 14
	colyseusPatch = 15
	colyseusNext  = 255 // in a patch: the number of another entity follows
)

type seat struct{ RoomID, ProcessID, SessionID string }

// joinColyseus reserves a seat by HTTP, and opens its WebSocket.
func (r *run) joinColyseus(ctx context.Context, p *player) error {
	group, path := p.i/r.Group, "/matchmake/create/"+string(r.Workload)
	if id, ok := r.rooms.Load(group); ok {
		path = fmt.Sprint("/matchmake/joinById/", id)
	}
	s, err := r.reserve(ctx, path)
	if err != nil {
		return err
	}
	r.rooms.Store(group, s.RoomID)
	return r.dial(fmt.Sprintf("/%s/%s?sessionId=%s", s.ProcessID, s.RoomID, s.SessionID), func(c *webSocket) {
		p.send = func(n int) {
			r.scratch = r.state(p, n).Append(append(r.scratch[:0], colyseusData, 1))
			c.write(r.scratch)
		}
		c.take = func(b []byte, at time.Duration) {
			switch {
			case b[0] == colyseusJoin:
				c.write([]byte{colyseusJoin})
			case b[0] == colyseusState:
				r.entered(p)
			case b[0] == colyseusPatch:
				r.ticks++
				r.patch(p, b[1:], at)
			case r.begin != 0:
				r.fail("unexpected message %x", b)
			}
		}
	})
}

func (r *run) reserve(ctx context.Context, path string) (s seat, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+r.address()+path, strings.NewReader("{}"))
	if err != nil {
		return s, err
	}
	request.Header.Set("Content-Type", "application/json")
	answer, err := (&http.Transport{TLSClientConfig: r.TLS, DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return s, err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return s, fmt.Errorf("%s: %s", path, answer.Status)
	}
	return s, json.NewDecoder(answer.Body).Decode(&s)
}

// patch finds the entities in a patch that have a new x and y, and perhaps a new ack. Each of these fields has its index and four bytes.
// Whatever else is between them, such as an entity that enters a view, is skipped.
func (r *run) patch(p *player, b []byte, at time.Duration) {
	next := []byte{colyseusNext}
	for _, b, _ = bytes.Cut(b, next); len(b) > 0 && r.begin != 0; _, b, _ = bytes.Cut(b, next) {
		skip := 1
		if b[0] == 0xcc || b[0] == 0xcd { // a number of one or two further bytes
			skip += 1 + int(b[0]-0xcc)
		}
		if b = b[min(skip, len(b)):]; len(b) < 10 || b[0]&0x7f != 0 || b[5]&0x7f != 1 {
			continue
		}
		ack := uint32(0)
		if b = b[10:]; len(b) >= 5 && b[0]&0x7f == 2 {
			ack, b = binary.LittleEndian.Uint32(b[1:]), b[5:]
		}
		r.saw(p, ack, at)
	}
}
