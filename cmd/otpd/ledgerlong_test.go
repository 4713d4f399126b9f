package main

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/test/browser"
)

// Fen is #4. Each of its zones is generated with a Thistle.
type Fen struct {
	do.Object `do:"paged=1s"`
}

type Thistle struct {
	do.Object `do:"persistent"`
	Seeds     int64            `do:"required,db,ledger"`
	Lore      map[string]int32 `do:"required,db,ledger,secret"`
}

var fenID = do.WellKnown(4)

type fenAI struct {
	Fen
	world *fenWorld
}

func (f *fenAI) OnZoneGenerate(zone do.Zone) error {
	return f.world.game.Create(&Thistle{Seeds: 5}, do.Location{Parent: fenID, Zone: zone})
}

type fenWorld struct {
	*server
	database string
	game     *ai.Repository
}

func newFen(t *testing.T) *fenWorld {
	w := &fenWorld{database: testpg.URL(t)}
	w.server = serve(t, t.TempDir(), clustered(w.database, "--sums=seeds=Thistle.Seeds")...)

	r := do.NewRegistry()
	require.NoError(t, errors.Join(r.Behave(func() *fenAI { return &fenAI{world: w} }), r.Class(Thistle{})))
	w.game = joined(t, w.join, "fen", r, patience)
	drive(t, w.game.Run)
	require.NoError(t, w.game.DoWait(t.Context(), func(ctx context.Context) error {
		return w.game.CreateWait(ctx, &fenAI{world: w}, ai.Place{ID: fenID, AI: w.game.Channel()})
	}))
	return w
}

func askFen[A any](w *fenWorld, status int, method, path string) (answer A) {
	w.t.Helper()
	r, err := http.NewRequestWithContext(w.t.Context(), method, "http://"+w.admin+api.Prefix+path, nil)
	require.NoError(w.t, err)
	r.Header.Set("Authorization", "Bearer "+w.file(w.data, daemon.AdminKeyFile))
	r.Header.Set("Content-Type", "application/json")

	response, err := http.DefaultClient.Do(r)
	require.NoError(w.t, err)
	defer response.Body.Close()

	require.Equal(w.t, status, response.StatusCode)
	require.NoError(w.t, json.NewDecoder(response.Body).Decode(&answer))
	return answer
}

func (w *fenWorld) search(query string) api.Ledger {
	return askFen[api.Ledger](w, http.StatusOK, http.MethodPost, "/ledger/search?"+query)
}

func TestPruningTakesSceneryOutOfTheLedger(t *testing.T) {
	t.Parallel()
	w := newFen(t)
	require.NoError(t, w.game.DoWait(t.Context(), func(ctx context.Context) error {
		return w.game.WakeZones(ctx, fenID, 1, 2, 3)
	}))
	until := func(query string, entries int, attempt func()) {
		for end := time.Now().Add(patience); len(w.search(query).Entries) != entries; attempt() {
			require.True(t, time.Now().Before(end), "%s does not get to %d entries", query, entries)
			time.Sleep(50 * time.Millisecond)
		}
	}

	until("zone=4", 6, func() {})
	until("zone=4/1", 0, func() { w.asOperator(http.MethodPost, "/zones/4/prune", `{"zones":[1]}`) })
	until("zone=4/2", 0, func() {
		require.NoError(t, w.game.DoWait(t.Context(), func(ctx context.Context) error {
			_, err := w.game.PruneZones(ctx, fenID, 2)
			return err
		}))
	})
	until("", 4, func() { w.asOperator(http.MethodPost, "/zones/4/reset", `{"zones":[3]}`) })
}

func newFenWithLongLedger(t *testing.T, entries int) *fenWorld {
	w := newFen(t)
	conn, err := pgx.Connect(t.Context(), w.database)
	require.NoError(t, err)
	defer conn.Close(t.Context())

	// #105 has half of the entries. The deletions are on both sides of the ends of steps.
	_, err = conn.Exec(t.Context(), `INSERT INTO otpd_ledger (id, time, tx, kind, object, class, field, amount, merged)
		SELECT rpad(to_hex($1::bigint + n), 32, '0')::uuid, now(), n,
			CASE WHEN n % 1000 < 2 THEN 'delete' ELSE 'set' END,
			lpad(to_hex(CASE WHEN n % 2 = 1 THEN 105 ELSE 100 + n % 20 END), 32, '0')::uuid,
			'Thistle', 'Seeds', n, false
		FROM generate_series(1, $2::int) n`, time.Now().Add(-time.Hour).UnixNano(), entries)
	require.NoError(t, err)
	return w
}

func TestConsoleGoesOnWithALongSearch(t *testing.T) {
	t.Parallel()
	b := browser.Start(t)
	page := openConsole(t, b, newFenWithLongLedger(t, 3500).process)

	// The daemon is to pause after each step.
	page.Eval(`{
		const send = fetch
		window.fetch = (url, options) => send(String(url).replace('wait=2s', 'wait=0s'), options)
	}`, nil)
	page.Click("nav", "Ledger")
	page.Fill("main [aria-label=Field]", "Lore")
	page.Press("Enter")
	page.Shows("main", "No entry matches")
}

func TestLongLedgerIsReadByACursor(t *testing.T) {
	t.Parallel()
	w := newFenWithLongLedger(t, 34_000)

	page := w.search("kind=delete&wait=0s")
	require.NotZero(t, page.Reached)
	found := page.Entries
	for page.Next != "" {
		page = w.search("kind=delete&wait=0s&after=" + page.Next)
		found = append(found, page.Entries...)
	}
	require.Len(t, found, 68)

	const path = "/sums/seeds/gains?since=1d&limit=3"
	whole := askFen[api.Gains](w, http.StatusOK, http.MethodGet, path)
	stepped := askFen[api.Gains](w, http.StatusOK, http.MethodGet, path+"&wait=0s")
	first := stepped.Next
	for stepped.Next != "" {
		stepped = askFen[api.Gains](w, http.StatusOK, http.MethodGet, path+"&wait=0s&after="+stepped.Next)
	}
	require.Len(t, whole.Objects, 3)
	require.Equal(t, whole.Objects, stepped.Objects)
	require.InDelta(t, whole.Net, stepped.Net, 0)

	askFen[any](w, http.StatusNotFound, http.MethodGet, path+"&after="+first)
	askFen[any](w, http.StatusBadRequest, http.MethodGet, path+"&wait=1h")
	askFen[any](w, http.StatusBadRequest, http.MethodPost, "/ledger/search?field=Lore.word") // it is secret
}
