package main

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/test/browser"
)

// rudeText must neither become markup nor reverse its row. JSON and the console spell it alike.
const rudeText = `<img src=x> \u202eevil`

// desk is the console of the game with the post office. The flag -artifacts keeps its screenshots.
type desk struct {
	*browser.Page
	t    *testing.T
	game *server
}

func openDesk(t *testing.T) desk {
	b, data := browser.Start(t), t.TempDir()
	program, err := gameProgram(t.TempDir())
	require.NoError(t, err)

	env := []string{"POST=1", "TOWN=1", "LOGINS=all"}
	game := &server{data: data, process: start(t, env, program, runArgs(data, nil)[1:]...)}
	return desk{openConsole(t, b, game.ready().process), t, game}
}

func (d desk) logInAs(role string) {
	const operator = `{"name": "a-%s", "role": %[1]q, "password": "correct horse"}`
	d.game.asOperator(http.MethodPost, "/operators", fmt.Sprintf(operator, role))
	d.Eval(`document.querySelector('[aria-label="Log out"]').click()`, nil)
	d.Fill("[name=name]", "a-"+role)
	d.Fill("[name=password]", "correct horse")
	d.Press("Enter")
	d.Shows("nav footer", "a-"+role)
}

func (d desk) visit(view string) { d.Eval(fmt.Sprintf(`location.hash = '#/%s'`, view), nil) }

func (d desk) lacks(text string) { d.Until(fmt.Sprintf(`!document.body.innerHTML.includes(%q)`, text)) }

func (d desk) forbids(label string) {
	d.Until(fmt.Sprintf(`[...document.querySelectorAll('button:disabled')].some(b => b.textContent === %q)`, label))
}

func (d desk) screenshot(name string) {
	require.NoError(d.t, os.WriteFile(filepath.Join(d.t.ArtifactDir(), name+".png"), d.Screenshot(), 0o600))
}

func TestConsoleListsBans(t *testing.T) {
	t.Parallel()
	d := openDesk(t)
	ask := d.game.asOperator
	d.Press("g", "n")
	d.Shows("main", "No ban is in force.")

	reasons := []string{"selling gold", "a speed hack in the arena, after two warnings", rudeText}
	for i := range 103 {
		name, term := fmt.Sprint("player", i), []string{"7d", "forever", "12h", "30d"}[i%4]
		ask(http.MethodPost, "/accounts", `{"name": "`+name+`", "password": "correct horse"}`)
		ask(http.MethodPut, "/accounts/"+name+"/ban", `{"reason": "`+reasons[i%3]+`", "for": "`+term+`"}`)
	}
	ask(http.MethodPut, "/accounts/player1/mute", `{"reason": "insults", "for": "1h"}`)
	ask(http.MethodPost, "/accounts/player0/logins", `{"issuer": "steam", "subject": "76561197960265701"}`)
	ask(http.MethodDelete, "/accounts/player0", "")

	d.logInAs("viewer")
	d.Shows("main header", "100 bans so far")
	d.Shows("main [role=row]", rudeText)
	d.forbids("Lift the ban")

	t.Log("a lifted ban goes, also from an earlier page")
	d.logInAs("moderator")
	d.Click("main header", "Load more")
	d.Shows("main header", "103 bans")
	d.Shows("main header", "Not live since")
	d.screenshot("bans")
	d.Click("main [role=row]", "Lift the ban")
	d.Click("dialog", "Lift the ban")
	d.Click("main header", "Load more")
	d.Shows("main header", "102 bans")

	t.Log("the ban of a deleted account is last")
	d.Eval(`document.querySelector('.table').scrollTop = 1e6`, nil)
	d.Click("main [role=row]", "Free its logins")
	d.screenshot("bans-deleted")
	d.Click("dialog", "Free the logins")
	d.Click("main header", "Load more")
	d.Shows("main header", "101 bans")

	t.Log("the list is live, and a ban is not lifted from a row that showed another one")
	d.Click("main header", "Refresh")
	d.Shows("main header", "100 bans so far")
	awaitLive(d.Page)
	var name string
	d.Eval(`document.querySelector('.table').scrollTop = 0`, nil)
	d.Until(`document.querySelector('[aria-rowindex="2"]')`)
	d.Eval(`document.querySelector('[aria-rowindex="2"] > *').textContent.trim()`, &name)
	const first = "main [aria-rowindex='2']"
	ask(http.MethodPut, "/accounts/"+name+"/ban", `{"reason": "a first time", "for": "7d"}`)
	d.Shows(first, "a first time")
	whileBlind(d.Page, func() {
		ask(http.MethodPut, "/accounts/"+name+"/ban", `{"reason": "a second time", "for": "forever"}`)
		d.Click(first, "Lift the ban")
		d.Click("dialog", "Lift the ban")
		d.Shows("dialog [role=alert]", "it now lasts forever")
	})
	d.Shows("dialog dl", "BanforeverReasona second time")
	d.forbids("Lift the ban")
	dialogFits(d.Page)
	d.screenshot("bans-stale")
	d.Click("dialog", "Cancel")

	t.Log("a ban is changed from its row, beside the inspector of a small screen")
	d.Emulate(1024, 700, nil)
	d.visit("bans?account=" + name)
	d.Shows("aside", "Change the ban")
	inReach(d.Page, first+" button")
	d.screenshot("bans-narrow")
	d.Click(first, "Change")
	d.Fill("dialog [name=text]", "   ")
	d.Press("Enter")
	d.Shows("dialog [role=alert]", "needs a reason")
	ask(http.MethodPut, "/accounts/"+name+"/ban", `{"reason": "a third time", "for": "forever"}`)
	d.Fill("dialog [name=text]", "for good")
	d.Click("dialog", "I have read it")
	d.Click("dialog", "Change the ban")
	d.Shows("aside .note", "Banned forever: for good")
	d.Emulate(360, 640, nil)
	d.visit("bans")
	inReach(d.Page, first+" button")
	d.screenshot("bans-phone")
	d.Emulate(1366, 657, nil)

	d.visit("bans?show=mutes")
	d.Shows("main [role=row]", "insults")
	d.Eval(`document.querySelector('[role=gridcell]').click()`, nil)
	d.Shows("aside", "player1")
	whileBlind(d.Page, func() {
		ask(http.MethodPut, "/accounts/player1/mute", `{"reason": "threats", "for": "30d"}`)
		d.Click("main [role=row]", "Lift the mute")
		d.Click("dialog", "Lift the mute")
		d.Shows("dialog [role=alert]", "threats")
	})
	d.Click("dialog", "I have read it")
	d.Click("dialog", "Lift the mute")
	d.Shows("main", "No mute is in force.")

	t.Log("a login is not unlinked if the other one has gone meanwhile")
	d.logInAs("support")
	for _, subject := range []string{"76561197960265702", "76561197960265703"} {
		ask(http.MethodPost, "/accounts/player1/logins", `{"issuer": "steam", "subject": "`+subject+`"}`)
	}
	d.Shows("aside [aria-label=Logins]", "76561197960265703")
	whileBlind(d.Page, func() {
		ask(http.MethodDelete, "/accounts/player1/logins?issuer=steam&subject=76561197960265703", "")
		d.Click("aside [aria-label=Logins]", "Unlink")
		d.Click("dialog", "Unlink")
		d.Shows("dialog [role=alert]", "the logins of player1 changed")
	})
}

func TestConsoleListsUndeliveredMessages(t *testing.T) {
	t.Parallel()
	d := openDesk(t)
	ask := d.game.asOperator
	d.Press("g", "v")
	d.Shows("main", "No message has failed.")

	ask(http.MethodPost, "/objects/5/calls", `{"field": "Rent", "args": "Burrow `+rudeText+`"}`)
	var burrow string
	const find = `import('./api.js').then(api => api.objects({class: 'Pigeonhole'})).then(all => all.objects[0].id)`
	d.game.until(func() bool { return d.Try(find, &burrow) == nil }, "the pigeonhole")
	ask(http.MethodPatch, "/objects/"+burrow, `{"fields": {"Jammed": true}}`)
	post := func(to, order string) {
		ask(http.MethodPost, "/objects/5/calls", `{"field": "Post", "args": {"To": "`+to+`", `+order+`}}`)
	}
	post(burrow, `"Coins": 7654321`)
	post(burrow, `"Word": "swordfish"`)
	post(burrow, `"Coins": 5, "Hours": 24, "Copies": 101`)
	post("00010000-0000-8000-8000-000000000099", `"Coins": "9007199254740993", "Wired": true`)

	for _, text := range []string{"3 messages", "7654321", "the flap is jammed", "secret", rudeText} {
		d.Shows("main", text)
	}
	d.Shows("main", "9007199254740993")
	d.lacks("swordfish")
	d.screenshot("undelivered")

	t.Log("an object leads to all its messages, in pages")
	d.visit("undelivered?object=" + burrow)
	d.Click("aside", "Undelivered")
	d.Click("main header", "Load more")
	d.Shows("main header", "104 messages")
	d.screenshot("undelivered-object")

	t.Log("a drop does not claim what somebody else has done")
	d.Click("main [aria-rowindex='9']", "Details")
	var id string
	d.Shows("dialog", "waiting")
	d.Eval(`document.querySelector('dialog dd:last-child').textContent`, &id)
	d.Eval(`document.querySelector('dialog code').append('x '.repeat(3000))`, nil)
	dialogFits(d.Page)
	d.screenshot("undelivered-long")
	whileBlind(d.Page, func() {
		ask(http.MethodPost, "/messages/drop", `{"ids": ["`+id+`"]}`)
		d.Click("dialog", "Drop")
		d.Click("dialog", "Drop for good")
		d.Shows("dialog", "Nothing was changed")
	})
	d.Shows("dialog", "The message is gone")
	d.visit("audit?action=drop")
	d.Shows("main [aria-rowindex='2']", "refusednothing was changed: there is no such message")

	t.Log("the audit log is searched by what its rows show")
	for _, query := range []string{"target=" + burrow[len(burrow)-6:], "target=BURR", "action=set&operator=ke"} {
		d.visit("audit?action=nothing")
		d.Shows("main", "No entry matches.")
		d.visit("audit?" + query)
		d.Shows("main [role=row]", "object setBurrow "+rudeText)
	}
	d.screenshot("audit")

	t.Log("a message that has changed is not dropped")
	var why string
	d.Eval(`import('./api.js').then(async api => {
		const [one, other] = (await api.messages({state: 'waiting'})).messages
		return (await api.dropMessages({ids: [one.id], seen: [other.seen]})).skipped[0].why
	})`, &why)
	require.Equal(t, "it has changed since it was listed", why)

	d.visit("undelivered?state=gone")
	d.Shows("main header", "1 message")
	d.Click("main", "Details")
	d.Click("dialog", "Drop")
	d.Click("dialog", "Drop for good")
	d.Shows("main", "No message matches.")

	d.visit("undelivered")
	for _, role := range []string{"viewer", "moderator"} {
		d.logInAs(role)
		d.Click("main", "Details")
		d.Shows("dialog", "private")
		d.lacks("7654321")
		d.lacks("jammed")
		d.forbids("Retry")
		d.Click("dialog", "Close")
	}

	d.logInAs("support")
	d.Click("main", "Details")
	d.Shows("dialog", "7654321")
	d.forbids("Drop")
	d.screenshot("undelivered-details")
	d.Click("dialog", "Retry")
	d.Click("dialog", "Retry now")
	d.Shows("body", "The message is being tried again.")

	t.Log("once the cause is gone, the game delivers the message, and the ledger has the coins")
	d.Shows("main [role=row]", "failedPigeonhole.Pay")
	ask(http.MethodPatch, "/objects/"+burrow, `{"fields": {"Jammed": false}}`)
	d.Eval(`import('./api.js').then(async api => {
		const {messages} = await api.messages({state: 'failed', kind: 'Pigeonhole.Pay'})
		if (messages.length) await api.retryMessages({ids: messages.map(m => m.id)}) // the game may have been faster
	})`, nil)
	d.lacks("7654321")
	d.visit("ledger?of=" + burrow)
	d.Shows("main [role=row]", "+7,654,321")
	d.Shows("main header", "Not live since")
}
