package main

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/browser"
	whole "github.com/otpd/otpd/server"
)

// What games get on top for the tests of the ledger. Scripts ask for it with SOUK=1.

// Souk is #4, in zone 1 of #1. Each player who trades there has a Moneybag.
type Souk struct {
	do.Object
	Enter do.Call[string, bool] `do:"clsend"` // gives the caller a bag with this name
	Rob   do.Call[string, bool] `do:"clsend"` // takes 40 coins and a gem from the bag with this name
	Build do.Call[string, bool] `do:"clsend"`
	Raze  do.Call[string, bool] `do:"clsend"`
	Bags  int32                 `do:"required"`
}

// Moneybag is never in memory.
type Moneybag struct {
	do.Object
	Account do.ID            `do:"required,db,index"`
	Name    string           `do:"required,db,index"`
	Coins   int64            `do:"required,db,ledger"`
	Wares   map[string]int32 `do:"required,db,ledger"`
	Code    string           `do:"required,db,ledger,secret"`
}

// Cottage stands in zone 7 of the souk.
type Cottage struct {
	do.Object `do:"persistent"`
	Name      string `do:"required,db,ledger"`
}

var soukID = do.WellKnown(4)

type soukAI struct {
	Souk
	repo **ai.Repository
}

func (b *soukAI) OnEnter(ctx context.Context, name string) (bool, error) {
	b.Bags++
	_, err := ai.Insert(*b.repo, &Moneybag{
		Account: ai.CallerOf(ctx).Account, Name: name, Coins: 100, Wares: map[string]int32{"<img>": 2}, Code: "sesame",
	})
	return true, err
}

func (b *soukAI) OnRob(ctx context.Context, name string) (bool, error) {
	mine, err := ai.Query[Moneybag](ctx, *b.repo, "Account", ai.CallerOf(ctx).Account, 1)
	if err != nil {
		return false, err
	}
	theirs, err := ai.Query[Moneybag](ctx, *b.repo, "Name", name, 1)
	if err != nil {
		return false, err
	}

	thief, victim := mine[0].Object, theirs[0].Object
	return true, (*b.repo).Transact(ctx, func() error {
		victim.Coins -= 40
		thief.Coins += 40
		victim.Wares["<img>"]--
		return nil
	}, &thief.Object, &victim.Object)
}

func (b *soukAI) OnBuild(name string) (bool, error) {
	return true, (*b.repo).Create(&Cottage{Name: name}, do.Location{Parent: soukID, Zone: 7})
}

func (b *soukAI) OnRaze(name string) (bool, error) {
	for _, c := range ai.FindAll[Cottage](*b.repo) {
		if c.Name == name {
			return true, c.Delete()
		}
	}
	return false, nil
}

func soukClasses(r *do.Registry, repo **ai.Repository) error {
	return errors.Join(r.Behave(func() *soukAI { return &soukAI{repo: repo} }), r.Class(Moneybag{}), r.Class(Cottage{}))
}

func openSouk(ctx context.Context, repo *ai.Repository) error {
	if ai.Find[Souk](repo, soukID) != nil {
		return nil
	}

	at := do.Location{Parent: do.WellKnown(1), Zone: 1}
	return repo.CreateWait(ctx, &soukAI{repo: &repo}, ai.Place{ID: soukID, At: at, AI: repo.Channel()})
}

func withSouk(game whole.Game) whole.Game {
	var repo *ai.Repository
	with := game
	with.Classes = func(r *do.Registry) error { return errors.Join(game.Classes(r), soukClasses(r, &repo)) }
	with.Start = func(r *ai.Repository) error {
		repo = r
		return game.Start(r)
	}
	with.Restore = func(ctx context.Context, r *ai.Repository) error {
		if err := game.Restore(ctx, r); err != nil {
			return err
		}
		return openSouk(ctx, r)
	}
	return with
}

// The souk joins a running world. The console, the game and the thief each use another daemon.
func TestConsoleTellsSupportWhereTheGoldWent(t *testing.T) {
	t.Parallel()
	b := browser.Start(t)
	_, all := daemons(t, 3)
	runCastle(t, all[1])

	var game *ai.Repository
	registry := castleClasses(t)
	require.NoError(t, soukClasses(registry, &game))
	game = joined(t, all[1].join, "souk", registry, patience)
	drive(t, game.Run)
	require.NoError(t, game.DoWait(t.Context(), func(ctx context.Context) error { return openSouk(ctx, game) }))

	play := func(at *server, name string, calls func(b *Souk, call func(*do.Call[string, bool], string))) {
		p := playSquire(t, at, name, Souk{})
		p.does(func(ctx context.Context) (failed error) {
			calls(client.Find[Souk](p.repo, soukID), func(c *do.Call[string, bool], argument string) {
				_, err := c.Call(ctx, argument)
				failed = errors.Join(failed, err)
			})
			return failed
		})
		p.repo.Close()
	}
	play(all[1], "anna", func(b *Souk, call func(*do.Call[string, bool], string)) {
		call(&b.Enter, "Annabel")
		call(&b.Build, "Rose Cottage")
	})
	play(all[2], "bert", func(b *Souk, call func(*do.Call[string, bool], string)) {
		call(&b.Raze, "Rose Cottage")
		call(&b.Enter, "Blackhand")
		call(&b.Rob, "Annabel")
	})

	page := openConsole(t, b, all[0].process)
	logIn := func(role string) {
		operator := `{"name": "sam_` + role + `", "role": "` + role + `", "password": "correct horse"}`
		all[0].asOperator(http.MethodPost, "/operators", operator)
		page.Eval(`document.querySelector('[aria-label="Log out"]').click()`, nil)
		page.Fill("[name=name]", "sam_"+role)
		page.Fill("[name=password]", "correct horse")
		page.Press("Enter")
		page.Shows("nav footer", role)
		page.Click("nav", "Ledger")
	}
	search := func(label, text string) {
		page.Fill("main [aria-label="+label+"]", text)
		page.Press("Enter")
	}
	const rows = `document.querySelectorAll('main [role=rowgroup] > [role=row]').length`

	t.Log("a moderator may not look")
	logIn("moderator")
	page.Shows("main .note", "support")

	t.Log("Anna is offline, and asks where her gold went")
	logIn("support")
	search("Player", "anna")
	search("Field", "Coins")
	search("Since", time.Now().AddDate(0, 0, -1).Format(time.DateOnly))
	page.Until(rows + ` === 2`)
	page.Shows("main [role=row]", "Coins 100 → 60")
	page.Shows("main [role=row]", "Souk.Rob, for bert")

	page.Click("main [role=rowgroup] > :first-child", "transaction")
	page.Shows("main [role=row]", "Coins 100 → 140")
	page.Shows("main [role=row]", "Wares[<img>] 2 → 1")
	page.Until(rows + ` === 3 && document.images.length === 1`) // the logo

	t.Log("and who tore down her house")
	page.Click("nav", "Ledger")
	search("Zone", "4/7")
	page.Until(rows + ` === 4`)
	page.Shows("main [role=row]", `delete Name "Rose Cottage"`)
	page.Shows("main [role=row]", "Souk.Raze, for bert")

	search("Until", "2020-01-01")
	page.Shows("main", "No entry matches. The ledger keeps the changes of Moneybag.Coins")
}
