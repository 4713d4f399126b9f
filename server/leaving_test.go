package server_test

import (
	"context"
	"errors"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/linktest"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/server"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

// The game of docs/games/leaving.md. Each login gets a new porter with 100 ore.

// asQuarry makes the test binary its program.
const asQuarry = "SERVER_TEST_AS_QUARRY"

var quarryID = do.WellKnown(12)

type Quarry struct{ do.Object }

type Porter struct {
	do.Object `do:"persistent,aimove"`
	Account   do.ID `do:"required,db,index"`
	Ore       int32 `do:"required,db"`
}

type Heap struct {
	do.Object `do:"persistent"`
	Ore       int32 `do:"required,db,broadcast"`
}

type PorterAI struct {
	Porter
	repo *ai.Repository
}

// OnBeforeLeave drops the porter's load where he stands.
func (p *PorterAI) OnBeforeLeave(to do.Location) error {
	if p.Ore == 0 {
		return nil
	}

	heap := &Heap{Ore: p.Ore}
	p.Ore = 0
	return p.repo.Create(heap, p.Location())
}

// Foreman lets a player take another porter, and counts the ore in the database.
type Foreman struct {
	do.Object
	Hire  do.Call[struct{}, bool]  `do:"clsend"`
	Count do.Call[struct{}, Stock] `do:"clsend"`
}

type Stock struct{ Carried, Dropped int32 }

var foremanID = do.WellKnown(13)

type ForemanUD struct {
	Foreman
	*quarry
}

func (f *ForemanUD) OnHire(ctx context.Context, _ struct{}) (bool, error) {
	places, err := f.hire(ctx, auth.Identity{Account: ai.CallerOf(ctx).Account})
	if err != nil {
		return false, err
	}
	return true, f.accounts.Play(ctx, places[0])
}

func (f *ForemanUD) OnCount(ctx context.Context, _ struct{}) (stock Stock, err error) {
	porters, err := ai.Select[Porter](ctx, f.repo, ai.Order{}, nil, 0)
	if err != nil {
		return stock, err
	}
	for _, row := range porters {
		stock.Carried += row.Object.Ore
	}

	heaps, err := ai.Select[Heap](ctx, f.repo, ai.Order{}, nil, 0)
	for _, row := range heaps {
		stock.Dropped += row.Object.Ore
	}
	return stock, err
}

type quarry struct {
	repo     *ai.Repository
	accounts *accounts.AuthUD
}

func (q *quarry) classes(r *do.Registry) error {
	return errors.Join(
		auth.Register(r), accounts.Register(r), r.Class(Quarry{}), r.Class(Heap{}),
		r.Behave(func() *PorterAI { return &PorterAI{repo: q.repo} }),
		r.UberDOG(foremanID, Foreman{}, false), r.Behave(func() *ForemanUD { return &ForemanUD{quarry: q} }),
	)
}

func (q *quarry) hire(ctx context.Context, who auth.Identity) ([]ai.Place, error) {
	id, err := q.repo.CreateStored(ctx, &Porter{Account: who.Account, Ore: 100}, ai.Place{})
	return []ai.Place{{ID: id, At: do.Location{Parent: quarryID}}}, err
}

func quarryGame() server.Game {
	q := new(quarry)
	start := func(repo *ai.Repository) (err error) {
		q.repo = repo
		if q.accounts, err = accounts.Serve(repo, accounts.Config{Guests: true, Objects: q.hire}); err != nil {
			return err
		}
		return repo.Serve(foremanID, &ForemanUD{quarry: q})
	}
	restore := func(ctx context.Context, repo *ai.Repository) error {
		if repo.Runs(quarryID) {
			return nil
		}
		return repo.CreateWait(ctx, new(Quarry), ai.Place{ID: quarryID})
	}
	return server.Game{Name: "quarry", Classes: q.classes, Start: start, Restore: restore}
}

// laborer is a player of the quarry.
type laborer struct {
	*client.Repository
	foreman *Foreman
	leave   func()
}

func enterQuarry(t *testing.T, data string) *laborer {
	t.Helper()
	classes := do.NewRegistry()
	require.NoError(t, errors.Join(
		auth.Register(classes), classes.Class(Porter{}), classes.UberDOG(foremanID, Foreman{}, false),
	))

	addr, trust := where(t, data)
	c, err := client.Dial(t.Context(), addr, client.Config{Registry: classes, TLS: trust, Timeout: patience})
	require.NoError(t, err)

	ctx, leave := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- c.Run(ctx) }()
	t.Cleanup(func() { <-done })

	l := &laborer{Repository: c, leave: leave}
	require.NoError(t, c.DoWait(ctx, func(ctx context.Context) error {
		door, err := client.UberDOG[auth.Auth](c, auth.ID())
		if err != nil {
			return err
		}
		if _, err = door.Guest.Call(ctx, auth.Resumption{}); err != nil {
			return err
		}

		l.foreman, err = client.UberDOG[Foreman](c, foremanID)
		return err
	}))
	return l
}

// finds waits until the database has a certain stock.
func (l *laborer) finds(t *testing.T, want Stock) {
	t.Helper()
	require.EventuallyWithT(t, func(t *assert.CollectT) {
		stock, err := otpdtest.Call(l, &l.foreman.Count, struct{}{})
		require.NoError(t, err)
		require.Equal(t, want, stock)
	}, patience, 250*time.Millisecond)
}

func TestTheLeaveHookRunsForAReplacedCharacterAndAtShutdown(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	first, err := server.Start(t.Context(), quarryGame(), freePorts(data, "--drain=0s")...)
	require.NoError(t, err)

	ann := enterQuarry(t, data)
	for range 2 {
		_, err := otpdtest.Call(ann, &ann.foreman.Hire, struct{}{})
		require.NoError(t, err)
	}
	ann.finds(t, Stock{Carried: 200, Dropped: 100})
	require.NoError(t, first.Stop())

	second, err := server.Start(t.Context(), quarryGame(), freePorts(data, "--drain=0s")...)
	require.NoError(t, err)
	defer func() { require.NoError(t, second.Stop()) }()
	enterQuarry(t, data).finds(t, Stock{Carried: 100, Dropped: 300})
}

// The daemon with the game and the shards is killed while players of the other one log out.
func TestLeaveHooksTakeEffectOnceThroughAFailover(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	self, err := os.Executable()
	require.NoError(t, err)

	db := testpg.URL(t)
	start := func(name string) (p *program, data, admin string) {
		data, admin = t.TempDir(), linktest.FreeAddr(t)
		flags := freePorts(data, "--cluster", "--db", db, "--bus-token=a-token-of-this-test", "--migrate=auto",
			"--bus="+linktest.FreeAddr(t), "--node-name", name, "--shards=2", "--admin="+admin)
		return run(t, []string{asQuarry + "=1"}, self, flags...).says(`"msg":"ready"`), data, admin
	}
	alpha, _, alphaAdmin := start("alpha")
	_, data, betaAdmin := start("beta")
	reports := func(admin, metric string) bool {
		return strings.Contains(get(t, http.DefaultClient, "http://"+admin+"/metrics"), "\n"+metric+"\n")
	}

	const leaving = 6
	watcher := enterQuarry(t, data)
	var all []*laborer
	for range leaving {
		all = append(all, enterQuarry(t, data))
	}

	require.Eventually(t, func() bool {
		return reports(alphaAdmin, "otpd_shards_unprotected 0") && reports(betaAdmin, "otpd_shards_unprotected 0")
	}, patience, 100*time.Millisecond)

	for i, l := range all {
		if i == leaving/2 {
			require.NoError(t, alpha.cmd.Process.Kill())
		}
		l.leave()
		time.Sleep(time.Millisecond)
	}
	watcher.finds(t, Stock{Carried: 100, Dropped: leaving * 100})
	require.False(t, reports(betaAdmin, "otpd_failovers_total 0"))
}
