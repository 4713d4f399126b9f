package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/test/browser"
	"github.com/otpd/otpd/tables"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

const shippedWares = "ID,Name,Price,Cost\ncap,Cap,5,2\n"

// runWares joins a daemon with the table wares, and lets guests in.
func runWares(t testing.TB, at *server) (*tables.Table[string, Ware], *ai.Repository) {
	wares, r := tables.Of[string, Ware]("wares", []byte(shippedWares)), do.NewRegistry()
	require.NoError(t, errors.Join(auth.Register(r), accounts.Register(r), wares.Register(r)))

	game := joined(t, at.join, "wares", r, patience)
	_, err := accounts.Serve(game, accounts.Config{Guests: true})
	require.NoError(t, err)
	drive(t, game.Run)
	return wares, game
}

// manyWares returns a file with further rows, which compress as badly as text can.
func manyWares(rows int) string {
	file := []byte(shippedWares)
	for i := range rows - 1 {
		file = fmt.Appendf(file, "ware-%d,%s,%d,0\n", i, rand.Text()+rand.Text()+rand.Text(), 1+i%997)
	}
	return string(file)
}

// visitWares connects as a new page would, opens the table as wares, and counts the pages that it downloads.
func visitWares(page *browser.Page, at *server) {
	page.Eval(fmt.Sprintf(`(async () => {
		globalThis.world?.close()
		downloaded = changes = 0
		opened = []
		async function login(world) {
			await world.Auth.Guest({ Secret: '' })
			const { Page } = world.WareTable
			if (!opened.length) world.WareTable.Page = name => (downloaded++, Page.call(world.WareTable, name))
			opened.push(await present.openTable(world, 'WareTable'))
		}
		world = await present.connect(%q, null, { carrier: 'websocket', login })
		wares = await present.openTable(world, 'WareTable')
		wares.subscribe(() => changes++)
	})()`, "http://"+at.addr), nil)
}

func TestBrowserKeepsALargeTable(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	page := schemaPage(t)
	s := serve(t, t.TempDir(), "--db="+testpg.URL(t))
	runWares(t, s)
	push := func(file string) { s.asOperator(http.MethodPost, "/tables/wares/versions", file) }

	visitWares(page, s)
	page.Until(`JSON.stringify(wares.rows) === '[{"ID":"cap","Name":"Cap","Price":5}]'`)

	t.Log("a page follows a push, and then downloads only what has changed")
	file := manyWares(50_000)
	push(file)
	page.Until(`wares.rows.length === 50000 && changes === 1 && downloaded > 10 && wares.get('ware-7').Price === 8`)
	page.Eval(`downloaded = 0`, nil)
	file = strings.Replace(file, "cap,Cap,5,2", "cap,Cap,6,2", 1)
	push(file)
	page.Until(`wares.get('cap').Price === 6 && downloaded === 1`)

	t.Log("the next visit downloads nothing, although a column for the server has changed")
	push(strings.Replace(file, "cap,Cap,6,2", "cap,Cap,6,3", 1))
	visitWares(page, s)
	page.Until(`wares.rows.length === 50000 && wares.get('cap').Price === 6 && downloaded === 0`)

	t.Log("after a new login it is the same table, with what was pushed in between")
	page.Eval(`world.life.ended(new present.ServerError('', 0, 128))`, nil)
	push(shippedWares)
	page.Until(`opened.length === 2 && opened[1] === wares && wares.rows.length === 1`)
}

func TestDesignerChangesAPriceForFriday(t *testing.T) {
	t.Parallel()
	b := browser.Start(t)
	s := serve(t, t.TempDir())
	wares, game := runWares(t, s)
	s.asOperator(http.MethodPost, "/operators", `{"name": "dana", "role": "designer", "password": "correct horse"}`)

	page := openConsole(t, b, s.process)
	page.Emulate(1366, 657, nil)
	page.DevTools("Emulation.setTimezoneOverride", map[string]any{"timezoneId": "Europe/Berlin"})
	page.Eval(`before = true, location.reload()`, nil) // the page makes its formats of times once
	page.Until(`!globalThis.before && document.querySelector('nav')`)
	page.Eval(`document.querySelector('[aria-label="Log out"]').click()`, nil)
	page.Fill("[name=name]", "dana")
	page.Fill("[name=password]", "correct horse")
	page.Press("Enter")
	page.Shows("main", "shipped with the game")
	page.Until(`[...document.querySelectorAll('nav a')].map(a => a.textContent).join() === 'Tables'`)

	choose := func(file string) {
		page.Until(fmt.Sprintf(`(input => {
			const chosen = new DataTransfer()
			chosen.items.add(new File([%q], 'sale.csv'))
			input.files = chosen.files
			return input.dispatchEvent(new Event('change'))
		})(document.querySelector('dialog [type=file]'))`, file))
	}
	set := func(label, value, event string) {
		page.Until(fmt.Sprintf(`(e => (e.value = %q, e.dispatchEvent(new Event(%q))))
			(document.querySelector('dialog [aria-label=%q]'))`, value, event, label))
	}

	t.Log("bad cells are named, and the buttons stay in view")
	page.Click("main", "Push a file")
	choose("ID;Name;Price\n" + strings.Repeat("cap;Cap;1,500\n", 60))
	page.Shows("dialog tr", `2C (Price)"1,500" is ambiguous`)
	page.Until(`(b => b.disabled && b.getBoundingClientRect().bottom < innerHeight)(
		document.querySelector('dialog .primary'))`)

	t.Log("a colleague is faster, so the first click is refused")
	choose("ID;Name;Price;Cost\ncap;<img src=x>;4,00;2\n")
	set("Start", "later", "change")
	set("Start time", "2035-01-05T18:00", "input")
	page.Shows("dialog", "Price 5 → 4")
	page.Shows("dialog", "Name Cap → <img src=x>")
	require.NoError(t, game.DoWait(t.Context(), func(ctx context.Context) error {
		return wares.Push(ctx, game, []byte("ID,Name,Price,Cost\ncap,Cap,7,2\n"), time.Time{})
	}))
	page.Click("dialog", "Push")
	page.Shows("dialog [role=alert]", "changed since the preview")
	page.Shows("dialog", "Price 7 → 4")
	page.Click("dialog", "Push")
	page.Shows("main tr", "2waitingFri")
	page.Shows("main tr", "18:00")

	page.Emulate(375, 667, nil)
	page.Until(`[...document.querySelectorAll('main td button')].every(b => b.getBoundingClientRect().right <= 375)`)

	t.Log("a download is the file, and the version can be taken back")
	page.Eval(`URL.createObjectURL = blob => (blob.text().then(text => (saved = text)), '#/tables')
		HTMLAnchorElement.prototype.click = () => {}`, nil)
	page.Click("main", "Download")
	page.Until(`saved.endsWith('cap,<img src=x>,4,2\n')`)
	page.Click("main", "Take back")
	page.Shows("dialog", "Version 1 takes the place of version 2, from Fri")
	page.Click("dialog", "Take back")
	page.Shows("main tr", "2taken back")
}
