package main

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/rig/linktest"
	"github.com/otpd/otpd/internal/test/browser"
	"github.com/otpd/otpd/uberdog/auth"
)

// An operator's evening. The console, the game and the player each use another daemon.
func TestConsoleOnAClusterOfThree(t *testing.T) {
	t.Parallel()
	b := browser.Start(t)
	_, all := daemons(t, 3)
	runCastle(t, all[1])
	anna, bert := playSquire(t, all[1], "anna"), playSquire(t, all[2], "bert")
	page := openConsole(t, b, all[0].process)
	page.Click("nav", "Daemons3")
	page.Shows("main", "3ready, of 3")
	page.Shows("main [aria-label=Shards]", "protected")

	t.Log("she finds Bert")
	page.Click("nav", "Map")
	searchConsole(page, "ber", "bertsession")
	page.Shows("aside header", "bertplaying")
	page.Until(`document.querySelector('canvas').ariaLabel === 'Map with 3 objects, 1 marked'`)

	t.Log("she looks through his eyes: he sees both squires, and not the door")
	page.Click("aside", "Look through their eyes")
	page.Shows("main header", "Through the eyes of bert")
	page.Until(`document.querySelector('canvas').ariaLabel === 'Map with 3 objects, of which the player sees 2'`)

	t.Log("she is told why")
	searchConsole(page, "cellar", "Cellar door")
	page.Shows("aside [aria-label='Does bert see this?'] [data-cause=no_interest]", "zone 2")
	page.Shows("aside [aria-label='Who sees this']", "Nobody")
	searchConsole(page, anna.me.ID().String(), "annaSquire")
	page.Shows("aside [aria-label='Who sees this']", "bert")

	t.Log("he sells his sword by mistake, and the slider shows that he had it")
	searchConsole(page, bert.me.ID().String(), "bertSquire")
	page.Shows("aside [data-field=Bag]", "{apple: 3, sword: 1}")
	page.Eval(`new Promise(done => setTimeout(done, 2500)).then(() => window.sold = Date.now())`, nil) // the slider has steps of a second
	bert.does(func(ctx context.Context) error {
		_, err := bert.me.Sell.Call(ctx, "sword")
		return err
	})
	page.Shows("aside [data-field=Bag]", "{apple: 3}")
	page.Eval(`document.querySelector('[type=range]').focus()`, nil)
	for before := false; !before; {
		page.Press("ArrowLeft")
		page.Eval(`new Promise(requestAnimationFrame).then(() => new URLSearchParams(location.hash).get('at')).then(at => Date.parse(at) <= sold)`, &before)
	}
	page.Shows("aside [aria-label^='Fields at']", "{apple: 3, sword: 1}")

	t.Log("she gives it back, and is shown that he keeps what he was paid")
	page.Click("aside", "History")
	page.Fill("main [aria-label=Field]", "Bag")
	page.Until(`document.querySelectorAll('main [role=rowgroup] > *').length === 1`)
	page.Click("main [role=row]", "Put back")
	page.Shows("dialog", "Squire.Sell")
	page.Shows("dialog [aria-label^='The same handler']", "Gold 10 → 17")
	dialogFits(page)
	page.Click("dialog", "Put back")
	page.Shows(".toast", "Bag of bert is back")
	bert.has(all[2], "the sword is back", func(s *Squire) bool { return s.Bag["sword"] == 1 && s.Gold == 17 })

	t.Log("she bans him")
	searchConsole(page, "bert", "bertsession")
	page.Click("aside", "Ban")
	page.Fill("dialog [name=text]", "sold it on purpose")
	page.Shows("dialog dl", "none in force")
	page.Press("Enter")
	page.Shows(".toast", "Banned bert")
	page.Shows("aside", "sold it on purpose")
	<-bert.ended
	again, err := client.Dial(t.Context(), all[0].addr, client.Config{Registry: castleClasses(t), TLS: all[0].tls().TLS})
	require.NoError(t, err)
	drive(t, again.Run)
	require.ErrorContains(t, again.DoWait(t.Context(), func(ctx context.Context) error {
		door, err := client.UberDOG[auth.Auth](again, auth.ID())
		if err == nil {
			_, err = door.SignIn.Call(ctx, auth.Login{Name: "bert", Password: "correct horse"})
		}
		return err
	}), "sold it on purpose")

	t.Log("he sees nothing now, and is among the ended sessions")
	page.Eval(`location.hash = '#/map?eyes=bert'`, nil)
	page.Until(`document.querySelector('canvas').ariaLabel.endsWith('of which the player sees 0')`)
	page.Eval(`location.hash = '#/sessions?show=ended&q=nobody'`, nil)
	page.Shows("main", "ended sessions matches")
	page.Fill("main [type=search]", "ber")
	page.Shows("main [role=row]", "bert")

	t.Log("both changes are in the audit log")
	page.Click("nav", "Audit log")
	page.Shows("main [role=row]", "account ban")
	page.Shows("main [role=row]", "sword")
}

func TestConsoleWithBadInput(t *testing.T) {
	t.Parallel()
	b := browser.Start(t)
	s := serve(t, t.TempDir(), "--admin="+linktest.FreeAddr(t))
	game := runCastle(t, s)
	anna := playSquire(t, s, "anna")
	id := anna.me.ID()
	page := openConsole(t, b, s.process)
	change := func(f func(*SquireAI)) {
		require.NoError(t, game.DoWait(t.Context(), func(context.Context) error {
			squire := ai.Find[SquireAI](game, id)
			f(squire)
			return squire.Save()
		}))
	}
	set := func(field, text string) {
		page.Fill("aside form [aria-label='"+field+"']", text)
		page.Press("Enter")
	}

	t.Log("values that break a constraint are refused at their field, by the page or by the daemon")
	searchConsole(page, id.String(), "annaSquire")
	page.Click("[data-field=Gold]", "Edit")
	set("Gold", "-1")
	page.Shows("[data-field=Gold] .error", "The minimum is 0.")
	page.Click("[data-field=Motto]", "Edit")
	set("Motto", "#1")
	page.Shows("[data-field=Motto] .error", "pattern")
	page.Click("[data-field=Bag]", "Edit")
	set("Bag.apple", "many")
	page.Until(`document.activeElement.matches('[aria-label="Bag.apple"][aria-invalid=true]')`)
	set("Bag.apple", "4")
	anna.has(s, "four apples", func(s *Squire) bool { return s.Bag["apple"] == 4 && s.Bag["sword"] == 1 })

	t.Log("of two operators at one field, the second is shown the first one's value")
	page.Click("[data-field=Gold]", "Edit")
	page.Fill("aside form [aria-label=Gold]", "9007199254740993")
	s.asOperator(http.MethodPatch, "/objects/"+id.String(), `{"fields": {"Gold": 55}}`)
	page.Press("Enter")
	page.Shows("[data-field=Gold] .error", "was changed to 55")
	anna.has(s, "the first value", func(s *Squire) bool { return s.Gold == 55 })
	page.Press("Enter")
	anna.has(s, "the second value, to the last digit", func(s *Squire) bool { return s.Gold == 9007199254740993 })

	t.Log("a call shows its error or its result")
	page.Click("aside", "Sell")
	set("Sell", "shield")
	page.Shows("aside .error", "no shield in the bag")
	set("Sell", "apple")
	page.Shows("aside", `Result: "9007199254741000"`)

	t.Log("a player's text stays text")
	const hostile = `<img src=x onerror=a()>`
	change(func(s *SquireAI) { s.Name, s.Bag[hostile] = hostile, 1 })
	page.Shows("aside h2", hostile)
	for _, view := range []string{"Objects", "History"} {
		page.Click("nav", view)
		page.Shows("main [role=row]", hostile)
		page.Until(`document.images.length === 1`) // the logo
	}
	searchConsole(page, "<img", hostile)
	page.Shows("aside [data-field=Bag]", hostile)
	page.Until(`document.images.length === 1`)

	t.Log("an object goes while one looks at it")
	searchConsole(page, "cellar", "Cellar door")
	page.Click("[data-field=Name]", "Edit")
	require.NoError(t, game.DoWait(t.Context(), func(context.Context) error { return ai.Find[CellarDoor](game, cellarDoorID).Delete() }))
	page.Shows("aside", "This object is gone")
	set("Name", "Trapdoor")
	page.Shows("[data-field=Name] .error", "")

	t.Log("mistyped links are answered, and break nothing")
	for _, c := range []struct{ link, answer string }{ // the page keeps the last one, which must not set a time
		{"map?at=noon", "noon"}, {"map?eyes=nobody", "offline"}, {"history?zone=cellar", "cellar"}, {"messages?class=Dragon", "Dragon"}, {"nowhere", "no such view"},
	} {
		page.Eval(fmt.Sprintf(`location.hash = '#/%s'`, c.link), nil)
		page.Shows("main :is(.note, .empty, .bar .cut)", c.answer)
	}

	t.Log("a viewer logs in, and can neither change anything nor see private fields")
	s.asOperator(http.MethodPost, "/operators", `{"name": "vera", "role": "viewer", "password": "correct horse"}`)
	page.Eval(`document.querySelector('[aria-label="Log out"]').click()`, nil)
	page.Fill("[name=name]", "vera")
	page.Fill("[name=password]", "wrong horse")
	page.Press("Enter")
	page.Shows(".login [role=alert]", "password")
	page.Fill("[name=password]", "correct horse")
	page.Press("Enter")
	page.Shows("nav footer", "veraviewer")
	searchConsole(page, id.String(), hostile)
	page.Shows("[data-field=Gold]", "private")
	page.Until(`document.querySelector('[data-field=Name] button:disabled').title === 'Needs the role developer'`)
	searchConsole(page, "anna", "annasession")
	page.Until(`document.querySelectorAll('aside button:disabled[title="Needs the role moderator"]').length === 3`)

	t.Log("the daemon goes away and comes back, and so does the page")
	page.Click("nav", "Daemons1")
	page.Shows("main", "1online")
	s.kill()
	page.Shows("main", "The daemon has not answered since")
	page.Shows("main", "1online")
	again := serve(t, s.data, "--admin="+s.admin)
	again.says("/console/#token=")
	page.Shows("main", "0online")
	awaitLive(page)

	t.Log("a link ends with its daemon, and a new one in another tab revives the page in its view")
	page.Eval(`location.href = `+strconv.Quote(printedConsole.FindString(s.out.String())), nil)
	page.Shows(".login .note", "otpd console")
	b.Open(printedConsole.FindString(again.out.String())).Shows("nav", "developer")
	page.DevTools("Page.bringToFront", nil)
	page.Shows("nav footer", "developer")
	page.Shows("main h1", "Daemons")
}

// asOperator sends a request to the admin API, which must succeed.
func (s *server) asOperator(method, path, body string) {
	s.t.Helper()
	r, err := http.NewRequestWithContext(s.t.Context(), method, "http://"+s.admin+"/api/v1"+path, strings.NewReader(body))
	require.NoError(s.t, err)
	r.Header.Set("Authorization", "Bearer "+s.file(s.data, daemon.AdminKeyFile))
	r.Header.Set("Content-Type", "application/json")
	answer, err := http.DefaultClient.Do(r)
	require.NoError(s.t, err)
	require.NoError(s.t, answer.Body.Close())
	require.Less(s.t, answer.StatusCode, 300)
}
