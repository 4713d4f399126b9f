package console

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/test/browser"
)

// chronicle is a world whose history has a newest change, and always a further page.
type chronicle struct {
	newest atomic.Int64
	broken atomic.Bool
	hangs  sync.RWMutex // locked while the daemon is stopped
}

func (c *chronicle) answer(path string) any {
	c.hangs.RLock()
	defer c.hangs.RUnlock()

	switch {
	case path == "/me":
		return api.Operator{Name: "anna", Role: api.RoleViewer}
	case path == "/history" && !c.broken.Load():
		name := fmt.Sprint("change", c.newest.Load())
		return api.History{More: true, Changes: []api.Change{{ID: name, Name: name, Kind: "create", Time: time.Now()}}}
	}
	return nil
}

func TestAListIsLiveOrSaysSinceWhen(t *testing.T) {
	t.Parallel()
	var world chronicle
	page := openPage(t, browser.Start(t), world.answer, "history")
	const notLive = "Not live since"
	isLive := func() {
		page.Shows("main [role=row]", fmt.Sprint("change", world.newest.Add(1)))
		page.Until(`!document.querySelector('.stale, .away')`)
		page.Shows("main header", "1 change")
	}
	isLive()

	for _, way := range [][2]string{{"Load more", "Resume"}, {"Load more", "Refresh"}, {"Pause", "Resume"}} {
		page.Click("main header", way[0])
		page.Shows("main header", notLive)
		page.Click("main header", way[1])
		isLive()
	}

	t.Log("a click on the view's own link loads it again")
	page.Click("main header", "Load more")
	page.Shows("main header", notLive)
	page.Click("nav", "History")
	isLive()

	t.Log("rows that outlast an error are old")
	world.broken.Store(true)
	page.Shows("main header", notLive)
	world.broken.Store(false)
	isLive()

	t.Log("a daemon that hangs is noticed while the requests still wait")
	page.Eval(`AbortSignal.timeout = () => undefined`, nil)
	world.hangs.Lock()
	resume := sync.OnceFunc(world.hangs.Unlock)
	defer resume()
	page.Shows("main", "The daemon has not answered since")
	page.Shows("main header", notLive)
	resume()
	isLive()

	var shown string
	const numbers = `{"a": [-9007199254740993, 0.12345678901234566], "b": "9007199254740993"}`
	page.Eval(fmt.Sprintf(`import('./format.js').then(f => f.show(f.parseExactly(%q)) + f.count(2 ** 53))`, numbers),
		&shown)
	require.Equal(t,
		`{a: [-9007199254740993, 0.12345678901234566], b: "9007199254740993"}≈9,007,199,254,740,992`, shown)
	require.Empty(t, page.Said())
}
