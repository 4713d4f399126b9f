package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"regexp"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/stored/receipt"
	"github.com/otpd/otpd/internal/sys/sleep"
	"github.com/otpd/otpd/internal/test/browser"
)

var additionRows = flag.Int("addition.rows", 20_000, "the number of rows in TestAdditionToManyRows")

// treasury is a world of coffers, each of which is to get 100 gold and one trade.
type treasury struct {
	t       *testing.T
	db      string
	cashier *cashier
	rows    int
}

func newTreasury(t *testing.T, db string, s *server, rows int) *treasury {
	w := &treasury{t, db, newCashier(t, s.join, slices.Repeat([]do.Partition{1, 2, 3, 4, 5, 6, 7, 8}, 3)), rows}
	w.number(`WITH made AS (
		INSERT INTO "Coffer" (otpd_id, otpd_version, otpd_created, otpd_updated, "Gold", "Count", "Trades")
		SELECT ('000' || (1 + i % 8) || '0000000080008000' || lpad(to_hex(i), 12, '0'))::uuid, 1, now(), now(), $1, 0, 0
		FROM generate_series(1, $2::int) i RETURNING otpd_id
	), listed AS (INSERT INTO otpd_object SELECT otpd_id, 'Coffer' FROM made) SELECT 1`,
		cofferGold, rows-len(w.cashier.ids))
	return w
}

func (w *treasury) number(query string, args ...any) (n int) {
	conn, err := pgx.Connect(w.t.Context(), w.db)
	require.NoError(w.t, err)
	defer conn.Close(w.t.Context())

	require.NoError(w.t, conn.QueryRow(w.t.Context(), query, args...).Scan(&n))
	return n
}

func (w *treasury) served() int { return w.number(`SELECT count(*) FROM "Coffer" WHERE "Trades" = 1`) }

func (w *treasury) give(at *server) *process {
	return start(w.t, nil, otpd(w.t),
		"object", "add", "Coffer", "Gold=100", "Trades=1", "--once=outage", "--json", "--data="+at.data)
}

// advance waits until more coffers have got the addition.
func (w *treasury) advance() {
	want := min(w.served()+100, w.rows)
	for end := time.Now().Add(patience); w.served() < want; time.Sleep(20 * time.Millisecond) { // polls
		require.True(w.t, time.Now().Before(end), "the addition does not go on")
	}
}

// play has some coffers log in, pay and log out, until stop is called.
func (w *treasury) play() (stop func()) {
	ctx, cancel := context.WithCancel(w.t.Context())
	c := w.cashier
	var playing sync.WaitGroup
	for i := 0; i < len(c.ids); i += 2 {
		playing.Go(func() {
			for sleep.For(ctx, 50*time.Millisecond) {
				_, _ = c.pay(ctx, i, i+1, false) // daemons die meanwhile
				_ = c.r.DoWait(ctx, func(ctx context.Context) error { return c.r.Unload(ctx, c.ids[i]) })
			}
		})
	}
	return func() {
		cancel()
		playing.Wait()
	}
}

// result waits for a command that must have found every coffer.
func (w *treasury) result(command *process) (all api.AddedToMany) {
	require.NoError(w.t, json.Unmarshal([]byte(command.succeeds().out.String()), &all))
	require.Equal(w.t, w.rows, all.Added+all.Had, "%+v", all)
	return all
}

func (w *treasury) audit() {
	require.Equal(w.t, w.rows, w.served())
	require.Equal(w.t, w.rows*(cofferGold+100), w.number(`SELECT sum("Gold") FROM "Coffer"`))
}

func TestAdditionIsGivenOnceThroughKills(t *testing.T) {
	t.Parallel()
	db := testpg.URL(t)
	all := sharing(t, db, 2)
	w := newTreasury(t, db, all[1], 4000)
	owner, standby := protected(all...)
	defer w.play()()

	command := w.give(standby)
	w.advance()
	command.kill()

	t.Log("two operators resume it, and the daemon of one dies with the shard")
	lost, kept := w.give(owner), w.give(standby)
	w.advance()
	owner.kill()
	t.Logf("%d of %d have it", w.served(), w.rows)
	lost.wait()

	w.result(kept)
	w.audit()
	require.Positive(t, w.number(`SELECT sum("Count") FROM "Coffer"`), "payments")
}

func TestAdditionIsGivenOnceWhenTheDatabaseGoesBack(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	primary := testpg.Own(t)
	replica := primary.Replica(t)
	s := serve(t, t.TempDir(), "--db="+replica.FailoverURL(), "--shards=2")
	w := newTreasury(t, primary.URL(), s, 3000)
	defer w.play()()
	require.NoError(t, replica.Detach(t.Context()))

	command := w.give(s)
	w.advance()
	require.NoError(t, primary.Kill())
	require.NoError(t, replica.Promote(t.Context()))
	w.db = replica.URL()

	w.result(command)
	require.Zero(t, w.result(w.give(s)).Added)
	w.audit()
}

// The daemon is restarted before the failover, so it cannot write the lost transactions again.
func TestAdditionIsNotRepeatedAfterItsReceiptsAreLost(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	primary := testpg.Own(t)
	replica := primary.Replica(t)
	data, db := t.TempDir(), "--db="+replica.FailoverURL()
	s := serve(t, data, db)
	w := newTreasury(t, primary.URL(), s, 30)
	require.NoError(t, replica.Detach(t.Context()))
	w.result(w.give(s))

	s.kill()
	s = serve(t, data, db)
	// With its first read, the database role learns how far the primary has got.
	start(t, nil, otpd(t), "object", "get", "--data="+data, w.cashier.ids[0].String()).succeeds()
	require.NoError(t, primary.Kill())
	require.NoError(t, replica.Promote(t.Context()))
	w.db = replica.URL()
	const losses = `SELECT count(*) FROM otpd_object WHERE class LIKE 'lost transactions%'`
	for end := time.Now().Add(patience); w.number(losses) == 0; time.Sleep(50 * time.Millisecond) { // polls
		require.True(t, time.Now().Before(end), "the loss is not recorded")
	}

	refused := w.give(s)
	refused.wait()
	suffix := regexp.MustCompile(`\.after-[\d-]+`).FindString(refused.errs.String())
	require.NotEmpty(t, suffix, refused.errs.String())

	add := func(args ...string) *process {
		return start(t, nil, otpd(t), append([]string{"object", "add", "--data=" + data}, args...)...)
	}
	add("Coffer", "Gold=1", "--once=new"+suffix, "--dry-run").succeeds()
	for _, name := range []string{"ticket-7", receipt.NewName(time.Now().Add(-time.Hour))} {
		repeated := add(w.cashier.ids[0].String(), "Gold=1", "--once="+name)
		repeated.wait()
		require.Contains(t, repeated.errs.String(), suffix)
	}

	time.Sleep(time.Second) // the time in a name has whole seconds
	paused := add(w.cashier.ids[0].String(), "Gold=1")
	paused.wait()
	require.Contains(t, paused.errs.String(), "additions pause for a minute")
}

// Only the version of its row shows that the database has gone back: the values are those that the coffer has.
func TestAdditionNoticesALossByTheVersionOfARow(t *testing.T) {
	t.Parallel()
	db := testpg.URL(t)
	s := serve(t, t.TempDir(), "--db="+db)
	w := newTreasury(t, db, s, 30)
	_, err := w.cashier.pay(t.Context(), 0, 1, true)
	require.NoError(t, err)

	add := func() *process {
		return start(t, nil, otpd(t),
			"object", "add", w.cashier.ids[0].String(), "Trades=1", "--once=ticket-7", "--data="+s.data)
	}
	add().succeeds()
	w.number(`WITH receipts AS (DELETE FROM otpd_outcome)
		UPDATE "Coffer" SET otpd_version = otpd_version - 1 WHERE "Trades" = 1 RETURNING 1`)

	repeated := add()
	repeated.wait()
	require.Equal(t, 1, w.served())
	require.Regexp(t, "lost transactions|loss of transactions", repeated.errs.String())
}

func TestTwoOperatorsCountEachObjectOnce(t *testing.T) {
	t.Parallel()
	db := testpg.URL(t)
	s := serve(t, t.TempDir(), "--db="+db, "--shards=2")
	w := newTreasury(t, db, s, 1500)

	first, second := w.give(s), w.give(s)
	require.Equal(t, w.rows, w.result(first).Added+w.result(second).Added)
	w.audit()
	require.Equal(t, w.rows, w.number(`SELECT count(*) FROM otpd_outcome WHERE decided > now() + interval '29 days'`))
}

// For a million rows: go test ./cmd/otpd -v -run TestAdditionToManyRows -addition.rows=1000000 -timeout 1h
func TestAdditionToManyRows(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	db := testpg.URL(t)
	s := serve(t, t.TempDir(), "--db="+db, "--history=0")
	w := newTreasury(t, db, s, *additionRows)

	began, peak := time.Now(), 0.0
	command := w.give(s)
	for ; !command.ended(); time.Sleep(200 * time.Millisecond) { // polls
		peak = max(peak, float64(s.metric("go_memstats_heap_inuse_bytes"))/(1<<20))
	}
	t.Logf("%d rows in %v; the daemon's heap had at most %.0f MiB", w.rows, time.Since(began).Round(time.Second), peak)

	w.result(command)
	w.audit()
	require.Less(t, peak, 400.0)
}

func TestConsoleGivesAndDeletes(t *testing.T) {
	t.Parallel()
	b := browser.Start(t)
	s := serve(t, t.TempDir())
	game := runCastle(t, s)
	anna, bert := playSquire(t, s, "anna"), playSquire(t, s, "bert")
	id := anna.me.ID()
	page := openConsole(t, b, s.process)

	page.Eval(fmt.Sprintf(`location.hash = '#/objects?class=Squire&object=%s'`, id), nil)
	page.Click("aside", "Give")
	page.Fill("dialog [name=add]", "Bag.crown=1\nGold=90")
	page.Shows("dialog", "Gold: 10 -> 100")
	page.Click("dialog", "Add")
	page.Shows(".toast", "Added to anna")
	anna.has(s, "the crown", func(s *Squire) bool { return s.Bag["crown"] == 1 && s.Gold == 100 })

	t.Log("the game goes on from these values")
	anna.does(func(ctx context.Context) error {
		_, err := anna.me.Sell.Call(ctx, "crown")
		return err
	})

	page.Click("main header", "Give to all")
	page.Fill("dialog [name=add]", "Gold=-50")
	page.Fill("dialog [name=once]", "tax")
	page.Click("dialog", "Dry run")
	page.Shows("dialog", "Would add to 1 object; 1 at a limit.")
	page.Shows("dialog table", "bertGold: -40 would be below its min of 0")
	page.Click("dialog", "Add")
	page.Shows("dialog", "Added to 1 object; 1 at a limit.")
	page.Click("dialog", "Add")
	page.Shows("dialog", "Added to 0 objects; 1 had it already")
	page.Click("dialog", "Close")
	anna.has(s, "the tax", func(s *Squire) bool { return s.Gold == 57 })
	bert.has(s, "no tax", func(s *Squire) bool { return s.Gold == 10 })

	t.Log("the name of a device does not reverse the text after it")
	page.Eval(`{
		const plain = fetch
		window.fetch = async (url, options) => {
			const answer = await plain(url, options)
			if (!String(url).endsWith('/accounts/bert')) return answer
			return Response.json({ ...await answer.json(), devices: [{ name: 'a\u202eb' }] })
		}
		location.hash = '#/accounts?account=bert'
	}`, nil)
	page.Shows("aside", `a\u202eb`)

	page.Eval(fmt.Sprintf(`location.hash = '#/objects?object=%s'`, id), nil)
	page.Shows("aside header", "anna")
	page.Click("aside", "Delete")
	page.Shows("dialog", "Nothing is below it")
	page.Click("dialog", "Delete")
	page.Shows("aside", "This object is gone")
	require.ErrorIs(t, game.DoWait(t.Context(), func(ctx context.Context) error {
		_, err := ai.Load[Squire](ctx, game, id)
		return err
	}), ai.CodeNoObject)
}
