package main

import (
	"context"
	"errors"
	"net/http"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/sanctions"
	"github.com/otpd/otpd/internal/test/browser"
	"github.com/otpd/otpd/wire"
)

// addChat adds the word chat to a field of the running castle. Its AI and its clients stay as they were built.
func addChat(t *testing.T, at *server) {
	type Squire struct {
		do.Object
		Name  string                 `do:"required,db,index,broadcast,max=24"`
		Motto string                 `do:"ram,broadcast,ownsend,pattern='[^#]*'"`
		Gold  int64                  `do:"required,db,ownrecv,min=0,default=10"`
		Bag   map[string]int32       `do:"required,db,ownrecv"`
		Sell  do.Call[string, int64] `do:"ownsend,chat"`
	}

	registry := do.NewRegistry()
	require.NoError(t, registry.Class(Squire{}))
	drive(t, joined(t, at.join, "update", registry, patience).Run)
}

// says sends a text by that field. It returns nil if the text has reached the game, which knows no such item.
func (p *squirePlayer) says(text string) error {
	return p.repo.DoWait(p.t.Context(), func(ctx context.Context) error {
		_, err := p.me.Sell.Call(ctx, text)
		if errors.Is(err, wire.CodeHandler) {
			return nil
		}
		return err
	})
}

// "SirLancelot insulted me." The moderator, the game and the reported player each use another daemon.
func TestAModeratorAnswersAReportOnACluster(t *testing.T) {
	t.Parallel()
	b := browser.Start(t)
	db, all := daemons(t, 3)
	runCastle(t, all[1])
	rude, gone := playSquire(t, all[2], "xq77"), playSquire(t, all[1], "zz9")
	all[0].asOperator(http.MethodPatch, "/objects/"+rude.me.ID().String(), `{"fields": {"Name": "SirLancelot"}}`)
	all[0].asOperator(http.MethodPatch, "/objects/"+gone.me.ID().String(), `{"fields": {"Name": "DarkKnight"}}`)
	all[0].asOperator(http.MethodPost, "/kick", `{"player": "DarkKnight"}`)
	addChat(t, all[1])
	require.NoError(t, rude.says("you oaf"))

	page := openConsole(t, b, all[0].process)
	logIn := func(name, role string) {
		operator := `{"name": "` + name + `", "role": "` + role + `", "password": "correct horse"}`
		all[0].asOperator(http.MethodPost, "/operators", operator)
		page.Eval(`document.querySelector('[aria-label="Log out"]').click()`, nil)
		page.Fill("[name=name]", name)
		page.Fill("[name=password]", "correct horse")
		page.Press("Enter")
		page.Shows("nav footer", name+role)
	}
	submit := func() {
		page.Shows("dialog dl", "none in force")
		page.Press("Enter")
		page.Until(`!document.querySelector('dialog')`)
	}
	logIn("mo", "moderator")

	t.Log("a part of an offline hero's name leads to the player, and so does the hero")
	searchConsole(page, "knigh", "zz9accountplays DarkKnight")
	page.Shows("aside [aria-label=Sessions]", "Offline")
	page.Click("aside", "DarkKnight")
	page.Shows("aside [data-field=Account]", "private")
	page.Click("aside", "zz9")
	page.Click("aside", "Ban")
	page.Fill("dialog [name=text]", "insults")
	submit()
	page.Shows("aside", "Banned until")

	t.Log("the one who is online is muted")
	const playerLink = `aside a[href*="account="]`
	searchConsole(page, "lancel", "SirLancelot")
	page.Shows(playerLink, "xq77")
	page.Eval("document.querySelector(`"+playerLink+"`).click()", nil)
	page.Shows("aside header", "xq77account")
	page.Click("aside", "Mute")
	page.Fill("dialog [name=text]", "<b>insults</b>")
	submit()
	page.Shows("aside .note", "<b>insults</b>")
	require.ErrorContains(t, rude.says("you clod"), "you are muted until")

	t.Log("the mute holds when the session has moved to another daemon")
	all[2].signal(syscall.SIGTERM).succeeds()
	require.ErrorContains(t, rude.says("you lout"), "you are muted until")
	page.Click("aside", "Lift the mute")
	page.Click("dialog", "Lift the mute")
	page.Shows(".toast", "can chat again")
	require.NoError(t, rude.says("sorry"))

	t.Log("daemons also find a change of which nobody has told them")
	var account do.ID
	rude.does(func(context.Context) error {
		account = rude.repo.Session().Account
		return nil
	})
	backend, err := sqldb.Open(t.Context(), db)
	require.NoError(t, err)
	_, err = backend.Sanctions(t.Context(), sanctions.Request{
		Op: sanctions.SetMute, Now: time.Now(), Account: account, Terms: &sanctions.Terms{Reason: "again"},
	})
	require.NoError(t, err)
	require.NoError(t, backend.Close())
	page.Shows("aside .note", "Muted forever: again")

	t.Log("a developer takes the world down, and opens it again")
	logIn("ada", "developer")
	page.Eval(`location.hash = '#/sessions'`, nil)
	page.Click("main", "Maintenance")
	page.Fill("dialog [name=text]", "new maps")
	page.Fill("dialog [name=for]", "1h")
	submit()
	page.Shows("main .note", "new maps")
	page.Shows("main", "Nobody is online")

	_, err = client.Dial(t.Context(), all[1].addr, client.Config{Registry: castleClasses(t), TLS: all[1].tls().TLS})
	var eject *client.EjectError
	require.ErrorAs(t, err, &eject)
	require.Equal(t, wire.ReasonMaintenance, eject.Reason)
	require.WithinDuration(t, time.Now().Add(time.Hour), eject.Until(), 10*time.Minute)

	whileBlind(page, func() {
		all[0].asOperator(http.MethodPut, "/maintenance", `{"reason": "a restore", "until": "5h"}`)
		page.Click("main", "End maintenance")
		page.Click("dialog", "Let players in")
		page.Shows("dialog [role=alert]", "a restore")
	})
	page.Click("dialog", "I have read it")
	page.Click("dialog", "Let players in")
	page.Shows(".toast", "Everybody can play again")
	playSquire(t, all[1], "anna")
}
