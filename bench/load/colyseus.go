//go:build linux

package load

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/otpd/otpd/bench/world"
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
	group, path := p.i/world.GroupSize, "/matchmake/create/"+string(r.Workload)
	if id, ok := r.rooms.Load(group); ok {
		path = fmt.Sprint("/matchmake/joinById/", id)
	}
	s, err := r.reserve(ctx, path)
	if err != nil {
		return err
	}
	r.rooms.Store(group, s.RoomID)
	return r.dial(fmt.Sprintf("/%s/%s?sessionId=%s", s.ProcessID, s.RoomID, s.SessionID), func(c *webSocket) {
		p.send = func(s world.State) {
			r.scratch = appendState(append(r.scratch[:0], colyseusData, 1), s)
			c.write(r.scratch)
		}
		c.take = func(b []byte, at time.Duration) {
			switch {
			case b[0] == colyseusJoin:
				c.write([]byte{colyseusJoin})
			case b[0] == colyseusState:
				r.entered(p)
			case b[0] != colyseusPatch, r.begin != 0 && !r.patch(p, b[1:], at) && at >= r.from:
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

// patch reads a patch. Once all players are in, that has nothing but fields of entities, of four bytes each. Otherwise it returns false.
func (r *run) patch(p *player, b []byte, at time.Duration) bool {
	const ackField = 2
	for len(b) > 0 {
		if len(b) < 2 || b[0] != colyseusNext {
			return false
		}
		skip := 2
		if b[1] >= 0xcc {
			skip += 1 << (b[1] - 0xcc)
		}
		ack := uint32(0)
		for b = b[min(skip, len(b)):]; len(b) > 0 && b[0] != colyseusNext; b = b[5:] {
			if len(b) < 5 || b[0]&0x3f > ackField {
				return false
			}
			if b[0]&0x3f == ackField {
				ack = binary.LittleEndian.Uint32(b[1:])
			}
		}
		r.saw(p, ack, at)
	}
	return true
}
