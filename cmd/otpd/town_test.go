package main

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/browser"
	"github.com/otpd/otpd/migrate"
	whole "github.com/otpd/otpd/server"
)

// A game with places. The Moor #3 is paged, and each of its cells is generated with a Birch, except for one whose hook fails.

type Moor struct {
	do.Object `do:"paged=1s"`
	Cells     do.Grid `do:"required,broadcast,grid"`
}

// Birch has a row, and no field.
type Birch struct {
	do.Object `do:"persistent"`
}

type Rampart struct {
	do.Object `do:"persistent"`
	Name      string `do:"required,db"`
}

type Strongbox struct {
	do.Object `do:"persistent"`
	Code      string `do:"required,db,secret"`
}

type Pony struct {
	do.Object `do:"persistent"`
	Account   do.ID `do:"required,db,index"`
}

var landID = do.WellKnown(3)

const barrenCell = 67

type moorAI struct {
	Moor
	repo **ai.Repository
}

func (m *moorAI) OnZoneGenerate(zone do.Zone) error {
	if zone == barrenCell {
		return errors.New("nothing grows here")
	}
	return (*m.repo).Create(new(Birch), do.Location{Parent: landID, Zone: zone})
}

func placeWall(row *migrate.Row) error {
	var chunk uint32
	if err := row.Get("Chunk", &chunk); err != nil {
		return err
	}
	at := do.Location{Parent: landID, Zone: do.Zone(chunk)}
	return errors.Join(row.SetLocation(at), row.MarkGenerated(at))
}

func placeStrongbox(row *migrate.Row) error {
	var in string
	if err := row.Get("In", &in); err != nil {
		return err
	}
	at, err := do.ParseLocation(in)
	return errors.Join(err, row.SetLocation(at))
}

func townClasses(r *do.Registry, repo **ai.Repository) error {
	return errors.Join(r.Behave(func() *moorAI { return &moorAI{repo: repo} }), r.Class(Birch{}), r.Class(Rampart{}), r.Class(Strongbox{}), r.Class(Pony{}))
}

func createMoor(ctx context.Context, repo *ai.Repository) error {
	if ai.Find[Moor](repo, landID) != nil {
		return nil
	}
	return repo.CreateWait(ctx, &moorAI{Moor{Cells: do.Grid{Cols: 12, Rows: 8, Cell: 10, Radius: 1}}, &repo}, ai.Place{ID: landID})
}

// withTown adds the places to the game of the scripts.
func withTown(game whole.Game) whole.Game {
	var repo *ai.Repository
	town := game
	town.Classes = func(r *do.Registry) error {
		return errors.Join(game.Classes(r), townClasses(r, &repo), migrate.Register(r,
			migrate.Step{Number: 1, Class: "Rampart", Run: placeWall}, migrate.Step{Number: 2, Class: "Strongbox", Run: placeStrongbox}))
	}
	town.Start = func(r *ai.Repository) error {
		repo = r
		return game.Start(r)
	}
	town.Restore = func(ctx context.Context, r *ai.Repository) error {
		return errors.Join(game.Restore(ctx, r), createMoor(ctx, r))
	}
	return town
}

func TestConsoleLooksIntoASleepingZone(t *testing.T) {
	t.Parallel()
	b := browser.Start(t)
	s := serve(t, t.TempDir())
	runCastle(t, s)
	var game *ai.Repository
	registry := do.NewRegistry()
	require.NoError(t, townClasses(registry, &game))
	game = joined(t, s.join, "town", registry, patience)
	drive(t, game.Run)
	require.NoError(t, game.DoWait(t.Context(), func(ctx context.Context) error { return createMoor(ctx, game) }))
	require.NoError(t, game.DoWait(t.Context(), func(ctx context.Context) error {
		if err := game.WakeZones(ctx, landID, 10); err != nil {
			return err
		}
		return game.Create(&Rampart{Name: "<b>Old wall"}, do.Location{Parent: landID, Zone: 10})
	}))
	anna := playSquire(t, s, "anna")
	anna.does(func(context.Context) error {
		_, err := anna.repo.AddInterest(landID, barrenCell-13)
		return err
	})

	page := openConsole(t, b, s.process)
	page.Shows(".legend", "awake8")
	page.Shows(".legend", "waking1")
	page.Eval(`location.hash = '#/map?place=%233/54'`, nil)
	page.Shows("aside", "the sessions that watch it")
	page.Eval(`location.hash = '#/map?place=%233/55'`, nil)
	page.Shows("aside", "Kept awake bya player who sees the next cell")
	page.Eval(`location.hash = '#/map?place=%233/10'`, nil)
	page.Shows("aside header", "asleep")
	page.Shows("aside [aria-label='In the database']", "Birch")
	page.Click("aside [aria-label='In the database']", "<b>Old wall")
	page.Shows("aside header", "not in memory")
	page.Shows("aside dl", "Stored inMoor")

	metrics := s.get("http://" + s.admin + "/metrics")
	require.Regexp(t, `otpd_zones_awake\S+ 9\n`, metrics)
	require.Regexp(t, `otpd_zone_wakes_total\S+ (9|1\d)\n`, metrics)
	require.Regexp(t, `otpd_zone_wake_seconds_total\S+ [\d.]*[1-9]`, metrics)

	page.Eval(`location.hash = '#/objects?zone=3/10'`, nil)
	page.Shows("main header", "2 objects")
	page.Shows("main [role=row]", "10database")

	t.Log("the history tells a deletion from a zone that sleeps")
	require.NoError(t, game.DoWait(t.Context(), func(ctx context.Context) error {
		if err := game.WakeZones(ctx, landID, 10); err != nil {
			return err
		}
		return ai.In[Rampart](game, landID, 10)[0].Delete()
	}))
	page.Eval(`location.hash = '#/history?zone=3/10&class=Rampart'`, nil)
	page.Until(`document.querySelector('main [role=rowgroup]')?.textContent.match(/create|activate|unload|delete/g)?.join() === 'delete,activate,unload,create'`)

	page.Eval(`location.hash = '#/schema'`, nil)
	page.Shows("main [aria-label=Moor]", "paged=1s")
	page.Until(`!document.querySelector('[aria-label=PlaceMark]')`)
}
