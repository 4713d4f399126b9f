package main

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/linktest"
	"github.com/otpd/otpd/internal/test/browser"
	"github.com/otpd/otpd/internal/test/reports"
)

// runReports starts the manual's queue of reports, and files some.
func runReports(t *testing.T, at *server, texts ...string) (game *ai.Repository, end func()) {
	registry := do.NewRegistry()
	require.NoError(t, reports.Register(registry))
	game = joined(t, at.join, "reports", registry, patience)
	end, _ = drive(t, game.Run)

	for _, text := range texts {
		fileReport(t, game, text)
	}
	return game, end
}

func fileReport(t *testing.T, game *ai.Repository, text string) {
	require.NoError(t, game.DoWait(t.Context(), func(context.Context) error {
		return reports.File(game, do.WellKnown(1), do.WellKnown(2), text)
	}))
}

func TestModeratorsCloseReports(t *testing.T) {
	t.Parallel()
	b := browser.Start(t)
	s := serve(t, t.TempDir(), "--admin="+linktest.FreeAddr(t))
	const hostile = `<img src=x onerror=a()>`
	game, stopGame := runReports(t, s, "He called me an oaf", hostile)

	page := openConsole(t, b, s.process)
	page.Emulate(1366, 657, nil)
	logIn := func(name, role string) {
		s.asOperator(http.MethodPost, "/operators",
			fmt.Sprintf(`{"name": %q, "role": %q, "password": "correct horse"}`, name, role))
		page.Eval(`document.querySelector('[aria-label="Log out"]').click()`, nil)
		page.Fill("[name=name]", name)
		page.Fill("[name=password]", "correct horse")
		page.Press("Enter")
		page.Shows("nav footer", name+role)
	}
	hasRows := func(p *browser.Page, n int) {
		p.Until(fmt.Sprintf(`document.querySelectorAll('main [role=rowgroup] > *').length === %d`, n))
	}
	beginClosing := func(p *browser.Page, text, finding string) {
		p.Until(fmt.Sprintf(`([...document.querySelectorAll('main [role=row]')]
			.find(row => row.textContent.includes(%q)).querySelector('button').click(), true)`, text))
		p.Shows("dialog [data-field=Text]", text)
		p.Until(`document.querySelector('dialog select').value === ''`)
		p.Eval(fmt.Sprintf(`(e => { e.value = %q; e.dispatchEvent(new Event('input')) })
			(document.querySelector('dialog select'))`, finding), nil)
	}

	t.Log("the queue is live, shows players' text as text, and leaves out who has reported")
	logIn("mona", "moderator")
	page.Click("nav", "Actions")
	page.Shows("main [role=row]", hostile)
	fileReport(t, game, "She sells gold")
	hasRows(page, 3)
	page.Until(`document.images.length === 1 && !document.querySelector('main').textContent.includes('Reporter')`)

	t.Log("the game's refusal is shown, and the form stays")
	beginClosing(page, "oaf", "upheld")
	page.Click("dialog", "Close")
	page.Shows("dialog [role=alert]", "say in the note what the player has done")
	page.Until(`!document.querySelector('dialog [aria-label="Close.Operator"]')`)

	t.Log("another tab is faster. The first is told, and a double click does not overrule that")
	other := b.Open("http://" + s.admin + "/console/#/actions")
	beginClosing(other, "oaf", "dismissed")
	other.Click("dialog", "Close")
	other.Shows(".toast", "Close is done")
	hasRows(other, 2)

	page.DevTools("Page.bringToFront", nil)
	page.Fill("dialog [aria-label='Close.Note']", "insults")
	page.Press("Enter")
	page.Shows("dialog [role=alert]", "has changed since you saw it")
	page.Shows("dialog [data-field=Outcome]", "dismissed by mona")
	page.Shows("dialog [data-field=State]", "changed")
	var submitted bool
	page.Eval(`(form => {
		let submitted = false
		form.addEventListener('submit', () => submitted = true)
		form.querySelector('.primary').dispatchEvent(new MouseEvent('click', {detail: 2, cancelable: true}))
		return submitted
	})(document.querySelector('dialog form'))`, &submitted)
	require.False(t, submitted)
	page.Click("dialog", "Cancel")
	hasRows(page, 2)

	t.Log("on a phone, the buttons are in view")
	page.Emulate(390, 700, nil)
	page.Until(`(r => r.left > 0 && r.right <= innerWidth)
		(document.querySelector('main [role=rowgroup] button').getBoundingClientRect())`)
	page.Emulate(1366, 657, nil)

	t.Log("an action waits while the game is down, also through a crash of the daemon")
	stopGame()
	beginClosing(page, "gold", "dismissed")
	page.Click("dialog", "Close")
	page.Shows(".toast", "waits for the game")
	s.kill()
	page.Shows("main", "The daemon has not answered since")
	s = serve(t, s.data, "--admin="+s.admin)
	runReports(t, s)
	hasRows(page, 1)

	t.Log("the commands take the same code for what was seen")
	object := func(args ...string) *process {
		return start(t, nil, otpd(t), slices.Concat([]string{"object"}, args, []string{"--data=" + s.data})...)
	}
	listed := object("find", "Report", "--where=State=open", "--values").succeeds().out.String()
	row := regexp.MustCompile(`(\S+) +Report +(\w+) +"open"`).FindStringSubmatch(listed)
	require.NotNil(t, row, listed)
	s.asOperator(http.MethodPatch, "/objects/"+row[1], `{"fields": {"Outcome": "asked back"}}`)
	refused := object("call", row[1], "Close", `{"Finding": "dismissed"}`, "--seen="+row[2])
	refused.failsWith("has changed since you saw it")
	require.Contains(t, refused.out.String(), "asked back")

	t.Log("the inspector has the button, too, but not for a viewer")
	page.Eval(`document.querySelector('main [role=rowgroup] > *').click()`, nil)
	page.Shows("aside [aria-label=Actions]", "Close")
	logIn("vera", "viewer")
	page.Shows("aside [data-field=Text]", "private")
	page.Shows("main", "The game has opened no objects to your role")
	page.Until(`!document.querySelector('aside [aria-label=Actions]')`)
}
