package main

import (
	"context"
	"errors"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/browser"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

// The game of the console's tests. Squires stand in zone 1 of the castle, and players look at that zone. The door is in zone 2.

type Castle struct {
	do.Object
	Name string `do:"required,broadcast"`
}

type CellarDoor struct {
	do.Object
	Name string `do:"required,broadcast"`
}

type Squire struct {
	do.Object
	Name    string                 `do:"required,db,index,broadcast,max=24"`
	Motto   string                 `do:"ram,broadcast,ownsend,pattern='[^#]*'"`
	Gold    int64                  `do:"required,db,ownrecv,min=0,default=10"`
	Bag     map[string]int32       `do:"required,db,ownrecv"`
	Sell    do.Call[string, int64] `do:"ownsend"`
	Account do.ID                  `do:"required,db,index"`
}

type SquireAI struct{ Squire }

func (s *SquireAI) OnSell(item string) (int64, error) {
	if s.Bag[item] == 0 {
		return 0, errors.New("there is no " + item + " in the bag")
	}
	delete(s.Bag, item)
	s.Gold += 7
	return s.Gold, nil
}

var castleID, cellarDoorID = do.WellKnown(1), do.WellKnown(2)

func castleClasses(t *testing.T) *do.Registry {
	r := do.NewRegistry()
	require.NoError(t, errors.Join(auth.Register(r), r.Class(Castle{}), r.Class(CellarDoor{}), r.Class(Squire{})))
	return r
}

// runCastle runs the game's AI.
func runCastle(t *testing.T, at *server) *ai.Repository {
	registry := castleClasses(t)
	require.NoError(t, errors.Join(accounts.Register(registry), registry.Behave(func() *SquireAI { return new(SquireAI) })))
	game := joined(t, at.join, "castle", registry, patience)
	drive(t, game.Run)
	squire := func(ctx context.Context, who auth.Identity) (_ []ai.Place, err error) {
		s := do.New[Squire]()
		s.Account, s.Name, s.Bag = who.Account, who.Name, map[string]int32{"sword": 1, "apple": 3}
		place := ai.Place{At: do.Location{Parent: castleID, Zone: 1}}
		place.ID, err = game.CreateStored(ctx, s, place)
		return []ai.Place{place}, err
	}
	require.NoError(t, game.DoWait(t.Context(), func(ctx context.Context) error {
		_, err := accounts.Serve(game, accounts.Config{Objects: squire, Params: accounts.Cheap()})
		return errors.Join(err,
			game.CreateWait(ctx, &Castle{Name: "Castle"}, ai.Place{ID: castleID}),
			game.CreateWait(ctx, &CellarDoor{Name: "Cellar door"}, ai.Place{ID: cellarDoorID, At: do.Location{Parent: castleID, Zone: 2}}))
	}))
	return game
}

// squirePlayer is a player of that game.
type squirePlayer struct {
	t     *testing.T
	repo  *client.Repository
	me    *Squire
	ended <-chan struct{}
}

func playSquire(t *testing.T, at *server, name string, moreClasses ...any) *squirePlayer {
	registry := castleClasses(t)
	for _, class := range moreClasses {
		require.NoError(t, registry.Class(class))
	}

	repo, err := client.Dial(t.Context(), at.addr, client.Config{Registry: registry, TLS: at.tls().TLS})
	require.NoError(t, err)
	p := &squirePlayer{t: t, repo: repo}
	_, p.ended = drive(t, repo.Run)
	p.does(func(ctx context.Context) error {
		door, err := client.UberDOG[auth.Auth](repo, auth.ID())
		if err != nil {
			return err
		}
		if _, err = door.SignUp.Call(ctx, auth.Login{Name: name, Password: "correct horse"}); err != nil {
			return err
		}
		if p.me, err = client.AwaitOwn[Squire](ctx, repo); err != nil {
			return err
		}
		view, err := repo.AddInterest(castleID, 1)
		if err != nil {
			return err
		}
		return view.Wait(ctx)
	})
	return p
}

func (p *squirePlayer) does(f func(ctx context.Context) error) {
	p.t.Helper()
	require.NoError(p.t, p.repo.DoWait(p.t.Context(), f))
}

// has waits until the player's own squire fits.
func (p *squirePlayer) has(at *server, what string, fits func(*Squire) bool) {
	p.t.Helper()
	at.until(func() (ok bool) {
		p.does(func(context.Context) error { ok = fits(p.me); return nil })
		return ok
	}, "%s", what)
}

var printedConsole = regexp.MustCompile(`http://\S+/console/#token=[\w.~&=-]+`)

// openConsole opens the link that a process has printed. The test fails if the page reports an error or breaks its content security policy.
func openConsole(t testing.TB, b *browser.Browser, p *process) *browser.Page {
	var link string
	p.until(func() bool {
		link = printedConsole.FindString(p.out.String())
		return link != ""
	}, "the link to the console")
	page := b.Open(link)
	page.Emulate(1440, 860, map[string]string{"prefers-reduced-motion": "reduce", "prefers-color-scheme": "dark"})
	page.Shows("nav", "developer")
	page.Eval(`addEventListener('securitypolicyviolation', e => console.error(e.violatedDirective, e.sample))`, nil)
	t.Cleanup(func() {
		if text := ""; t.Failed() && page.Try(`location.hash + '\n' + document.body.innerText.replaceAll('\n', ' | ')`, &text) == nil {
			t.Log("the console shows:", text)
		}
		require.Empty(t, page.Said())
	})
	return page
}

// searchConsole opens what the palette finds, by keyboard.
func searchConsole(page *browser.Page, text, first string) {
	page.Eval(`document.activeElement.blur()`, nil)
	page.Press("/")
	page.Fill("dialog input", text)
	page.Shows("dialog [aria-selected=true]", first)
	page.Press("Enter")
	page.Until(`!document.querySelector('dialog')`)
}
