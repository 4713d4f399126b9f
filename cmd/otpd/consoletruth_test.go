package main

import (
	"context"
	"fmt"
	"net/http"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/test/browser"
	gameserver "github.com/otpd/otpd/server"
)

// whileBlind runs f while the page gets no answer to its polls, so that only the daemon can refuse what is stale.
func whileBlind(page *browser.Page, f func()) {
	page.Eval(`((send, read) => {
		const {promise, resolve} = Promise.withResolvers(), ofChanges = new WeakSet()
		window.fetch = async (url, options) => {
			const answer = await send(url, options)
			if (options.method !== 'GET') ofChanges.add(answer)
			return answer
		}
		Response.prototype.text = async function () { // this also holds up the polls that are under way
			if (!ofChanges.has(this)) await promise
			return read.call(this)
		}
		window.openEyes = resolve
	})(fetch, Response.prototype.text)`, nil)
	f()
	page.Eval(`openEyes()`, nil)
}

// inReach waits until the buttons of a selector are in the window, and nothing covers them.
func inReach(page *browser.Page, selector string) {
	page.Until(fmt.Sprintf(`(all => all.length > 0 && all.every(button => {
		const {left, right, top, bottom} = button.getBoundingClientRect(), y = (top + bottom) / 2
		const isOnTop = x => button.contains(document.elementFromPoint(x, y))
		return bottom <= innerHeight && isOnTop(left + 3) && isOnTop(right - 3)
	}))([...document.querySelectorAll(%q)])`, selector))
}

// dialogFits checks the open dialog on a laptop and on a phone, held both ways. It leaves the laptop's size.
func dialogFits(page *browser.Page) {
	for _, size := range [][2]int{{360, 640}, {802, 293}, {1366, 657}} {
		page.Emulate(size[0], size[1], nil)
		page.Until(fmt.Sprint("innerWidth === ", size[0]))
		page.Until(`document.querySelector('dialog').getBoundingClientRect().bottom <= innerHeight`)
		inReach(page, "dialog footer button")
	}
}

func awaitLive(page *browser.Page) { page.Until(`!document.querySelector('.stale, .away')`) }

func TestConsoleOutlastsTheDemo(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	data := "--data=" + t.TempDir()
	first := newStreet(t, data, "--bots=8")
	page := openConsole(t, browser.Start(t), first.process)
	page.Emulate(1280, 800, nil)
	page.Shows("main header", "Y ↑")

	t.Log("the demo's token counts only as the daemon's would")
	link := consoleLink.FindStringSubmatch(first.out.String())
	for header, value := range map[string]string{"Authorization": "Bearer 0", "X-Forwarded-For": "192.0.2.1"} {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, link[1]+"/api/v1/me", nil)
		require.NoError(t, err)
		r.Header.Set("Authorization", "Bearer "+link[2])
		r.Header.Set(header, value)
		answer, err := http.DefaultClient.Do(r)
		require.NoError(t, err)
		require.NoError(t, answer.Body.Close())
		require.Contains(t, []int{http.StatusUnauthorized, http.StatusForbidden}, answer.StatusCode, header)
	}

	t.Log("nothing covers the count of the objects that are out of view")
	searchConsole(page, "bot-001", "bot-001session")
	page.Click("aside [aria-label=Owns]", "bot-001")
	page.Click("aside", "Locate")
	inReach(page, ".map button")
	inReach(page, ".map .unseen")
	screenshot := desk{Page: page, t: t}.screenshot
	screenshot("map")
	page.Press("Escape", "g", "c")
	page.Shows("main", "Avatar.Pos")
	screenshot("costs")

	t.Log("the page goes on in the same view")
	page.Press("g", "s")
	page.Shows("main [role=row]", "playing")
	first.signal(syscall.SIGINT)
	<-first.done
	page.Shows("main", "The daemon has not answered since")
	screenshot("away")
	newStreet(t, data, "--bots=3")
	page.Shows("main header", "3 online")
	awaitLive(page)
}

func TestConsoleShowsPoolsAndShards(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	b := browser.Start(t)
	db := testpg.URL(t)
	var all []*server
	for _, name := range []string{"alpha", "beta", "gamma"} {
		all = append(all, serve(t, t.TempDir(), clustered(db, "--node-name="+name)...))
	}

	caves := gameserver.Game{
		Name: "caves", AI: ai.Config{Pool: true}, Classes: func(r *do.Registry) error { return r.Class(Square{}) },
		Restore: func(ctx context.Context, repo *ai.Repository) error {
			return repo.CreateWait(ctx, do.New[Square](), ai.Place{})
		},
	}
	join := func(name string) (stop func()) {
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			_ = caves.Run(ctx, ai.Config{URL: all[1].join, Name: name}) // the console tells whether it ran
		}()
		stop = func() { cancel(); <-ended }
		t.Cleanup(stop)
		return stop
	}

	page := openConsole(t, b, all[0].process)
	page.Press("g", "i")
	const pool = "main [aria-label='Pool caves']"
	stopEast := join("east")
	page.Shows(pool+" tr", "east11")
	join("west")
	page.Shows(pool+" tr", "west")
	stopEast()
	page.Until(fmt.Sprintf(`!document.querySelector(%q).textContent.includes('east')`, pool))

	t.Log("the shards of a daemon that dies get another owner")
	const owners = "[aria-label=Shards] td:nth-child(2)"
	page.Press("g", "d")
	page.Shows(owners, "gamma")
	page.Until(`!document.querySelector('[aria-label=Shards]').textContent.includes('unprotected')`)
	all[2].kill()
	page.Shows("[aria-label=Daemons] tr", "gammadead")
	page.Until(`[...document.querySelectorAll('` + owners + `')].every(e => /^(alpha|beta)$/.test(e.textContent))`)
}
