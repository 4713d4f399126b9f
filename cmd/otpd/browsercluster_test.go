package main

import (
	"encoding/json"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/test/browser"
)

// walkJS walks to the middle of the street, and tells how many players are there.
const walkJS = `(here.x = here.y = 5, world.set(me, { Pos: { X: 5, Y: 5, At: Math.round(world.now() * 1000) } }), world.all('Avatar').length)`

// Two pages of a cluster's demo come by different daemons, and their players meet. When one of the daemons is killed, its player comes back
// by way of the other one.
func TestBrowsersMeetFromDifferentDaemons(t *testing.T) {
	t.Parallel()
	s := newStreet(t, "--cluster=2", "--bots=0", "--db="+testpg.URL(t))
	pages := []*browser.Page{browser.Start(t).Open(s.url)}
	meet := func() {
		t.Helper()
		require.Eventually(t, func() bool {
			met := 0
			for _, page := range pages {
				seen := 0
				_ = page.Try(walkJS, &seen) // an error means that there is no player yet
				if seen == len(pages) {
					met++
				}
			}
			return met == len(pages)
		}, patience, 50*time.Millisecond, "they meet")
	}
	sessions := func() (all []int) {
		var seen daemon.Status
		require.NoError(t, json.Unmarshal([]byte(s.get("http://"+s.admin+"/status")), &seen))
		for _, d := range seen.Daemons {
			for _, a := range d.Agents {
				all = append(all, a.Sessions)
			}
		}
		return all
	}
	// Until the first player is counted, the second one may be sent to the same daemon.
	s.until(func() bool { now := sessions(); return len(now) == 2 && now[0]+now[1] == 1 }, "the first one plays")
	pages = append(pages, browser.Start(t).Open(s.url))
	meet()
	s.until(func() bool { return slices.Equal(sessions(), []int{1, 1}) }, "one plays at each daemon")
	s.end("b", syscall.SIGKILL)
	s.until(func() bool { return slices.Equal(sessions(), []int{2}) }, "both play at daemon a")
	meet()
}
