package main

import (
	"testing"

	"github.com/otpd/otpd/internal/test/browser"
)

func TestConsoleExportsDeletesAndRestoresAPlayer(t *testing.T) {
	t.Parallel()
	b := browser.Start(t)
	s := serve(t, t.TempDir())
	runCastle(t, s)
	anna := playSquire(t, s, "anna")

	page := openConsole(t, b, s.process)
	page.Eval(`location.hash = '#/accounts?account=anna'`, nil)
	page.DevTools("Page.setDownloadBehavior", map[string]any{"behavior": "deny"})
	page.Eval(`(make => { URL.createObjectURL = blob => make(window.saved = blob) })(URL.createObjectURL)`, nil)
	page.Click("aside", "Export")
	page.Click("dialog", "Download")
	page.Shows("body", "Exported anna.")

	page.Click("aside", "Delete the account")
	page.Shows("dialog", "Squire1")
	page.Click("dialog", "Delete for good")
	page.Shows("body", "Deleted anna and 1 object.")
	<-anna.ended

	choose := func(content string) {
		page.Eval(`saved.text().then(text => {
			const input = document.querySelector('dialog [type=file]'), chosen = new DataTransfer()
			chosen.items.add(new File([`+content+`], 'anna.json'))
			input.files = chosen.files
			input.dispatchEvent(new Event('change'))
		})`, nil)
	}
	page.Click("main", "Restore a player")
	page.Shows("dialog", "An export")
	choose(`text.slice(0, 100)`)
	page.Shows("dialog", "That file is not JSON")

	choose(`Uint16Array.from('\ufeff' + text, letter => letter.charCodeAt(0))`) // as PowerShell saves it
	page.Shows("dialog", "The deleted account anna")
	page.Shows("dialog table", `"sword":1`)
	page.Click("dialog", "Restore")
	page.Shows("body", "Restored anna.")
	page.Shows("aside [aria-label='Stored objects']", "Squire")
}
