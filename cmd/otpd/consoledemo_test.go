package main

import (
	"flag"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/test/browser"
)

var consolePicture = flag.String("console.picture", "", "write a picture of the console to this file")

// The link that the demo prints opens the console, and each view has something to show.
func TestConsoleOfTheDemo(t *testing.T) {
	t.Parallel()
	size := []string{"--bots=90", "--hz=4"}
	if *consolePicture == "" {
		tier.Long(t)
		size = []string{"--bots=8", "--hz=2"}
	}
	page := openConsole(t, browser.Start(t), newStreet(t, size...).process)
	page.Shows(".legend", "Tavern4")
	page.Shows("main header", "updates/s")
	for _, view := range []struct{ key, within, text string }{
		{"o", "[role=row]", "Silly Street"},
		{"t", "[role=row]", "Pos {X: "},
		{"h", "[role=row]", "move"},
		{"u", "[aria-label=gold] .uplot", "Jump"},
		{"s", "[role=row]", "playing"},
		{"a", "[role=row]", "online"},
		{"d", ".card", "SQLiteok"},
		{"i", ".card", "4 Tavern"},
		{"c", "[aria-label=Fields]", "Avatar.Pos"},
		{"e", "[aria-label=Avatar]", "ownsend"},
		{"l", ".empty", "No entries"},
	} {
		page.Press("g", view.key)
		page.Shows("main "+view.within, view.text)
	}

	t.Log("following a cause pauses the messages, and shows only its own")
	page.Press("g", "t")
	page.Click("main [role=row]", "follow")
	page.Until(`(rows => rows.length > 0 && rows.every(a => a.href === location.href))([...document.querySelectorAll('[role=row] > :last-child a')])`)
	page.Shows("main header", "Resume")

	if *consolePicture != "" {
		// Through the eyes of a bot near the middle of the street, at a bot beyond its sight. They log in and out, so this takes a few tries.
		for tries, good := 0, false; !good; tries++ {
			require.Less(t, tries, 30, "the bots move on before the page has caught up: is the machine busy?")
			page.Eval(`(async () => {
				const {objects} = await (await import('./api.js')).mapObjects('#1000', {})
				const near = (x, y) => objects.filter(o => o.owner && o.x).sort((a, b) => Math.hypot(a.x - x, a.y - y) - Math.hypot(b.x - x, b.y - y))[0]
				const me = near(-25, 20).name
				location.hash = '#/map?eyes=' + me + '&object=' + near(55, -45).id
				await new Promise(done => setTimeout(done, 2000))
				const aside = document.querySelector('aside').textContent
				const there = (await (await import('./api.js')).mapObjects('#1000', {})).objects.some(o => o.name === me)
				return there && aside.includes('InSilly Street') && aside.includes('too far') && ['[aria-label="Who sees this"] a', '.changes button'].every(s => document.querySelector(s)) &&
					/updates.*sees/.test(document.querySelector('main header').textContent)
			})()`, &good)
		}
		require.NoError(t, os.WriteFile(*consolePicture, page.Screenshot(), 0o644))
	}
}
