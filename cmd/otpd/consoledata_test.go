package main

import (
	"context"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/browser"
)

func TestConsoleExportsDeletesAndRestoresAPlayer(t *testing.T) {
	t.Parallel()
	b := browser.Start(t)
	s := serve(t, t.TempDir())
	game := runCastle(t, s)
	anna := playSquire(t, s, "anna")
	squire := anna.me.ID().String()
	var account do.ID
	anna.does(func(context.Context) error {
		account = anna.repo.Session().Account
		return nil
	})

	page := openConsole(t, b, s.process)
	page.Eval(`location.hash = '#/accounts?account=anna'`, nil)
	page.DevTools("Page.setDownloadBehavior", map[string]any{"behavior": "deny"})
	page.Eval(`(make => { URL.createObjectURL = blob => make(window.saved = blob) })(URL.createObjectURL)`, nil)
	page.Click("aside", "Export")
	page.Click("dialog", "Download")
	page.Shows("body", "Exported anna.")

	page.Click("aside", "Delete the account")
	page.Shows("dialog", "Squire1")
	dialogFits(page)
	require.NoError(t, game.DoWait(t.Context(), func(ctx context.Context) error {
		second := do.New[Squire]()
		second.Account = account
		_, err := game.CreateStored(ctx, second, ai.Place{})
		return err
	}))
	page.Click("dialog", "Delete for good")
	page.Shows("dialog [role=alert]", "changed after you looked")
	page.Shows("dialog", "Squire2")
	page.Click("dialog", "Delete for good")
	page.Shows("body", "Deleted anna and 2 objects.")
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

	t.Log("a restore does not overwrite what its preview has not shown")
	s.asOperator(http.MethodPatch, "/objects/"+squire, `{"fields": {"Gold": 20}}`)
	page.Click("aside", "Restore")
	page.Until(`(box => (box.click(), true))(document.querySelector('dialog [name=force]'))`)
	choose(`text`)
	page.Shows("dialog table", "Gold: 20 → 10")
	dialogFits(page)
	s.asOperator(http.MethodPatch, "/objects/"+squire, `{"fields": {"Gold": 5000}}`)
	page.Click("dialog", "Restore")
	page.Shows("dialog [role=alert]", "changed after you looked")
	page.Shows("dialog table", "Gold: 5000 → 10")
}
