package main

import (
	"context"
	"testing"

	"github.com/otpd/otpd/internal/test/browser"
)

func TestConsoleLeadsFromAJumpToThePlayer(t *testing.T) {
	t.Parallel()
	b := browser.Start(t)
	s := serve(t, t.TempDir(), "--sums=apples=Squire.Bag[apple] alarm 2", "--sums-every=50ms")
	runCastle(t, s)
	playSquire(t, s, "anna")
	bert := playSquire(t, s, "bert")
	page := openConsole(t, b, s.process)
	page.Eval(`location.hash = '#/sums'`, nil)
	page.Shows("[aria-label=apples] .figure", "6")

	bert.does(func(ctx context.Context) error {
		_, err := bert.me.Sell.Call(ctx, "apple")
		return err
	})
	page.Shows("[aria-label=apples] td.number", "-3")
	page.Shows("[aria-label=apples] td", "Squire.Sell, for bert")

	page.Click("[aria-label=apples] td:nth-child(4)", "bert")
	page.Shows("aside [aria-label='Stored objects'] li", "bert Squire")
	page.Click("aside", "Changes by this player")
	page.Shows("main [role=row]", "Gold 10 → 17")
}
