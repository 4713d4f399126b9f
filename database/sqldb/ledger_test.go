package sqldb

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/stored/ledger"
	"github.com/otpd/otpd/wire"
)

// Trader is the class of these tests.
type Trader struct {
	do.Object
	Account do.ID            `do:"required,db"`
	Name    string           `do:"db,unique"`
	Gold    int64            `do:"required,db,ledger"`
	Bag     map[string]int32 `do:"required,db,ledger"`
	Pin     string           `do:"db,ledger,secret"`
}

type ledgerBackend interface {
	database.Backend
	Ledger(context.Context, ledger.Filter) ([]ledger.Entry, error)
	EraseLedger(context.Context, do.ID, []do.ID) (int64, error)
}

// market is a database with two traders, each of whom has 100 gold. Trader n belongs to the account nth(10+n).
type market struct {
	*testing.T
	b      ledgerBackend
	schema *do.Schema
	now    time.Time
	seen   int // entries
}

func newMarket(t *testing.T, b ledgerBackend) *market {
	r := do.NewRegistry()
	require.NoError(t, r.Class(Trader{}))
	_, err := b.SetSchema(t.Context(), 0, r.Schema())
	require.NoError(t, err)

	m := &market{T: t, b: b, schema: r.Schema(), now: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)}
	for n := range 2 {
		m.must(m.whole(database.OpCreate, n, fmt.Sprintf(`Account=%s|Name="t%d"|Gold=100`, nth(10+n), n)))
	}
	m.added("0 create  > +1", "0 create Gold >100 +100", "1 create  > +1", "1 create Gold >100 +100")
	return m
}

func onAllBackends(t *testing.T, test func(m *market)) {
	t.Run("Memory", func(t *testing.T) { test(newMarket(t, database.NewMemory())) })
	both(t, func(t *testing.T, address string) { test(newMarket(t, opened(t, address))) })
}

func (m *market) values(text string) fields.Map {
	if text == "" {
		return nil
	}
	return (&evolution{t: m.T, schema: m.schema}).parsed(text)
}

// note returns a note that is a minute later than the last one.
func (m *market) note(kind wire.NoteKind, n int, values string) wire.Note {
	m.now = m.now.Add(time.Minute)
	return wire.Note{DO: nth(n), Kind: kind, Time: m.now.UnixNano(), Tx: uint64(m.now.Unix()), Fields: m.values(values)}
}

func (m *market) op(kind database.OpKind, n int, values string, notes ...wire.Note) database.Op {
	return database.Op{Kind: kind, ID: nth(n), Class: m.schema.Class("Trader"), Fields: m.values(values), Notes: notes}
}

func (m *market) whole(kind database.OpKind, n int, values string) database.Op {
	return m.op(kind, n, values, m.note(wire.NoteWhole, n, ""))
}

func (m *market) try(ops ...database.Op) []database.Result {
	results, err := m.b.Do(m.Context(), m.schema, ops)
	require.NoError(m, err)
	return results
}

func (m *market) must(ops ...database.Op) {
	for _, r := range m.try(ops...) {
		require.NoError(m, r.Err)
	}
}

func (m *market) find(f ledger.Filter) []ledger.Entry {
	entries, err := m.b.Ledger(m.Context(), f)
	require.NoError(m, err)
	return entries
}

// added checks the entries since its last call.
func (m *market) added(want ...string) {
	m.Helper()
	all := m.find(ledger.Filter{})

	var got []string
	for _, e := range slices.Backward(all[:len(all)-m.seen]) {
		if e.Key != nil {
			e.Field += "[" + *e.Key + "]"
		}
		got = append(got, fmt.Sprintf("%d %s %s %s>%s %+g", e.Object[15]-1, e.Kind, e.Field, e.Old, e.New, e.Amount))
	}

	m.seen = len(all)
	require.Equal(m, want, got)
}

func inGroup(parts ...database.Op) database.Op {
	return database.Op{Kind: database.OpGroup, Parts: parts}
}

func TestLedgerHasTheValuesOfEachWrite(t *testing.T) {
	t.Parallel()
	onAllBackends(t, func(m *market) {
		m.must(m.whole(database.OpSet, 0, `Name="Ann"|Gold=100`))
		m.added()

		m.must(m.whole(database.OpSet, 0, `Bag={"":1 "axe":2 "rope":3}|Pin="1234"`),
			m.whole(database.OpSet, 0, `Bag={"axe":1 "rope":3}`))
		m.added("0 set Bag[] >1 +1", "0 set Bag[axe] >2 +2", "0 set Bag[rope] >3 +3", "0 set Pin > +0",
			"0 set Bag[] 1> -1", "0 set Bag[axe] 2>1 -1")

		unset, remove := m.whole(database.OpSet, 0, ""), m.whole(database.OpDelete, 0, "")
		unset.Unset = []fields.Number{unset.Class.FieldByName("Gold").Number}
		remove.Class = nil
		m.must(unset, remove)
		m.added("0 set Gold 100>0 -100", "0 delete Bag[axe] 1> -1", "0 delete Bag[rope] 3> -3", "0 delete  > -1")

		m.must(m.whole(database.OpSet, 1, "Gold=9007199254740992"))
		m.seen++
		m.must(m.whole(database.OpSet, 1, "Gold=9007199254740993"))
		require.InDelta(m, 1, m.find(ledger.Filter{Limit: 1})[0].Amount, 0)
		m.seen++

		var keys strings.Builder
		for i := range 1001 {
			fmt.Fprintf(&keys, `"%04d":1 `, i)
		}
		m.must(m.op(database.OpSet, 1, "Bag={"+keys.String()+"}"))
		require.Len(m, m.find(ledger.Filter{}), m.seen+1, "too many keys have changed")
	})
}

func TestLedgerHasEachStepOfARepeatedWriteOnce(t *testing.T) {
	t.Parallel()
	onAllBackends(t, func(m *market) {
		notes := []wire.Note{m.note(wire.NoteSet, 0, "Gold=90"), m.note(wire.NoteSet, 0, "Gold=100")}
		m.must(inGroup(m.op(database.OpSet, 0, "Gold=100", notes...)))
		m.added("0 set Gold 100>90 -10", "0 set Gold 90>100 +10")

		// The second note has merged with a later change meanwhile.
		notes[0].Again = true
		notes[1] = m.note(wire.NoteSet, 0, "Gold=70")
		m.must(inGroup(m.op(database.OpSet, 0, "Gold=70", notes...)))
		m.added("0 set Gold 100>70 -30")

		brief := m.op(database.OpDelete, 2, "", m.note(wire.NoteCreate, 2, "Gold=5"), m.note(wire.NoteDelete, 2, ""))
		brief.Repeatable = true
		m.must(inGroup(brief))
		m.added("2 create  > +1", "2 create Gold >5 +5", "2 delete Gold 5> -5", "2 delete  > -1")

		for _, values := range []string{"Gold=101", "Gold=102"} {
			parts := []database.Op{m.whole(database.OpSet, 1, values)}
			m.must(database.Op{Kind: database.OpTransact, ID: nth(99), Parts: parts})
		}
		m.added("1 set Gold 100>101 +1")
	})
}

func TestLedgerEntryThatIsStoredAlreadyStopsNoWrite(t *testing.T) {
	t.Parallel()
	both(t, func(t *testing.T, address string) {
		m := newMarket(t, opened(t, address))
		steps := m.op(database.OpSet, 0, "Gold=100",
			m.note(wire.NoteSet, 0, "Gold=90"), m.note(wire.NoteSet, 0, "Gold=100"))

		m.must(inGroup(steps))
		m.must(inGroup(steps), inGroup(m.whole(database.OpSet, 1, "Gold=2")))
		m.added("0 set Gold 100>90 -10", "0 set Gold 90>100 +10", "1 set Gold 100>2 -98")
	})
}

func TestLedgerHasAllOfABatchThatIsStoredInParts(t *testing.T) {
	t.Parallel()
	onAllBackends(t, func(m *market) {
		var notes []wire.Note
		for n := range entriesAtOnce {
			notes = append(notes, m.note(wire.NoteSet, 0, fmt.Sprint("Gold=", entriesAtOnce-n)))
		}

		m.must(inGroup(m.op(database.OpSet, 0, "Gold=1", notes...), m.whole(database.OpSet, 1, "Gold=2")))
		m.seen += entriesAtOnce - 1
		m.added("0 set Gold 2>1 -1", "1 set Gold 100>2 -98")
	})
}

func TestLedgerReadsFewRowsOfATableThatHasGrown(t *testing.T) {
	t.Parallel()
	ctx, address := t.Context(), newPostgres(t)
	b := opened(t, address)

	const fill = "INSERT INTO grows SELECT md5(n::text)::uuid FROM generate_series"
	raw(t, address, "CREATE TABLE grows (id uuid PRIMARY KEY)", fill+"(1, 180) n", "ANALYZE grows")

	var ids []do.ID
	for n := range 10 {
		ids = append(ids, nth(n))
	}

	require.NoError(t, b.engine.transact(ctx, writing, func(tx transaction) error {
		find := func() {
			_, err := selectByIDs(ctx, tx, b.d, "SELECT id FROM grows WHERE id", ids)
			require.NoError(t, err)
		}
		for range 10 { // PostgreSQL settles on a plan after five
			find()
		}
		require.NoError(t, execute(ctx, tx, statement{sql: fill + "(181, 10000) n"}))
		find()

		scanned, err := countOf(ctx, tx, "SELECT seq_tup_read FROM pg_stat_xact_user_tables WHERE relname = 'grows'")
		require.Less(t, scanned, int64(5000))
		return err
	}))
}

func TestLedgerLacksWhatWasNotWritten(t *testing.T) {
	t.Parallel()
	onAllBackends(t, func(m *market) {
		results := m.try(
			inGroup(m.whole(database.OpSet, 0, "Gold=1"), m.whole(database.OpCreate, 2, `Name="t1"`)),
			inGroup(m.whole(database.OpSet, 1, "Gold=2")))
		require.ErrorIs(m, results[0].Err, database.ErrUnique)
		m.added("1 set Gold 100>2 -98")

		// The role leaves out a value that a constraint refuses.
		m.must(m.op(database.OpSet, 0, "Gold=3", m.note(wire.NoteSet, 0, `Gold=3|Bag={"axe":1}`)))
		m.added("0 set Gold 100>3 -97")
	})
}

// theft has trader 1's player take gold from trader 0, and returns the two entries, the newest first.
func (m *market) theft() []ledger.Entry {
	ops := []database.Op{m.whole(database.OpSet, 0, "Gold=60"), m.whole(database.OpSet, 1, "Gold=150")}
	for i := range ops {
		note := &ops[i].Notes[0]
		note.Tx, note.With, note.Merged = 1<<63+7, []do.ID{nth(0), nth(1)}, i == 0
		note.At = do.Location{Parent: do.WellKnown(1), Zone: do.Zone(i)}
		note.By = wire.Cause{Handler: "Trader.Rob", Account: nth(11), Caller: do.Session(nth(20))}
	}

	m.must(inGroup(ops...))
	return m.find(ledger.Filter{Limit: 2})
}

func TestLedgerIsSearchedAndErased(t *testing.T) {
	t.Parallel()
	onAllBackends(t, func(m *market) {
		theft, all := m.theft(), m.find(ledger.Filter{})
		require.Equal(m, ledger.Entry{
			ID: theft[1].ID, Tx: 1<<63 + 7, Kind: ledger.Set, Object: nth(0), Class: "Trader", Owner: nth(10),
			At: do.Location{Parent: do.WellKnown(1)}, Field: "Gold", Old: "100", New: "60", Amount: -40,
			By: wire.Cause{Handler: "Trader.Rob", Account: nth(11)}, Others: []do.ID{nth(1)}, Merged: true,
		}, theft[1])

		for i, c := range []struct {
			filter ledger.Filter
			want   []ledger.Entry
		}{
			{ledger.Filter{Caller: nth(11)}, theft},
			{ledger.Filter{Owner: nth(11), Caller: nth(11)}, all[:4]},
			{ledger.Filter{Owner: nth(11), Caller: nth(11), Before: all[0].ID, Limit: 2}, all[1:3]},
			{ledger.Filter{Owner: nth(11), Objects: []do.ID{nth(0), nth(1)}}, all},
			{ledger.Filter{Objects: []do.ID{nth(0)}, Kind: ledger.Create, Field: "Gold"}, all[4:5]},
			{ledger.Filter{Parent: do.WellKnown(1), Classes: []string{"Trader"}}, theft},
			{ledger.Filter{Parent: do.WellKnown(1), Zone: new(do.Zone(0))}, theft[1:]},
			{ledger.Filter{Since: all[2].Time(), Until: all[1].Time()}, all[1:4]},
			{ledger.Filter{Tx: theft[0].Tx}, theft},
			{ledger.Filter{Classes: []string{"Dragon"}}, nil},
		} {
			require.Equal(m, c.want, m.find(c.filter), "filter %d", i)
		}

		erased, err := m.b.EraseLedger(m.Context(), nth(11), nil)
		require.NoError(m, err)
		require.EqualValues(m, 3, erased)
		all[1].By.Account = do.ID{}
		require.Equal(m, []ledger.Entry{all[1], all[4], all[5]}, m.find(ledger.Filter{}))
	})
}

func TestLedgerAddsUpAndExpires(t *testing.T) {
	t.Parallel()
	both(t, func(t *testing.T, address string) {
		b, ctx := opened(t, address), t.Context()
		m := newMarket(t, b)
		theft, class := m.theft(), m.schema.Class("Trader")

		gold := []Addend{{Class: class, Field: class.FieldByName("Gold")}}
		gains, net, err := b.LedgerGains(ctx, gold, ledger.Filter{Since: theft[1].Time(), Limit: 1})
		require.NoError(t, err)
		require.Equal(t, []LedgerGain{{50, 1, theft[0]}}, gains)
		require.InDelta(t, 10, net, 0)

		gainers := []Gainer{{nth(1), nth(11), "thief", "by him"}, {nth(0), nth(11), "victim", "by him"}}
		require.NoError(t, b.AddJump(ctx, "gold", m.now.Add(-time.Hour), "old", nil))
		require.NoError(t, b.AddJump(ctx, "gold", m.now, "new", gainers))

		_, err = b.ExpireLedger(ctx, theft[1].Time())
		require.NoError(t, err)
		require.Equal(t, theft, m.find(ledger.Filter{}))
		jumps, err := b.Jumps(ctx, "gold", m.now, 10)
		require.NoError(t, err)
		require.Equal(t, []string{"new"}, jumps)

		_, err = b.EraseLedger(ctx, nth(11), []do.ID{nth(1)})
		require.NoError(t, err)
		gainers, err = b.Gainers(ctx, "gold", m.now)
		require.NoError(t, err)
		require.Equal(t, []Gainer{{Object: nth(0), Data: "victim"}}, gainers)
	})
}

// A State would give up a value for any code but DBError.
func TestLedgerThatIsBrokenOnlyDelaysMarkedWrites(t *testing.T) {
	t.Parallel()
	both(t, func(t *testing.T, address string) {
		m := newMarket(t, opened(t, address))
		work := database.Work{Schema: m.schema, Ops: []database.Op{
			inGroup(m.whole(database.OpSet, 0, "Gold=1")), inGroup(m.whole(database.OpSet, 1, `Name="Bob"`)),
		}}

		for _, alter := range []string{`otpd_ledger RENAME COLUMN %s TO %s`, `"Trader" RENAME COLUMN %s TO %s`} {
			column := "amount"
			if strings.Contains(alter, "Trader") {
				column = `"Bag"`
			}

			raw(t, address, "ALTER TABLE "+fmt.Sprintf(alter, column, "away"))
			results := work.Run(t.Context(), m.b).Body.(*wire.DBWorked).Results
			require.Equal(t, []wire.Code{wire.CodeDBError, wire.CodeOK}, []wire.Code{results[0].Code, results[1].Code})
			raw(t, address, "ALTER TABLE "+fmt.Sprintf(alter, "away", column))
		}

		m.must(work.Ops...)
		m.added("0 set Gold 100>1 -99")
	})
}

func TestLedgerIsCopied(t *testing.T) {
	t.Parallel()
	from := newSQLite(t)

	var want []ledger.Entry
	whileOpen(t, from, func(b *Backend) {
		m := newMarket(t, b)
		m.theft()
		want = m.find(ledger.Filter{})
		require.NoError(t, b.AddJump(t.Context(), "gold", time.Now(), "{}", []Gainer{{Object: nth(0)}}))
	})

	for _, to := range []string{newPostgres(t), newSQLite(t)} {
		copied, err := Copy(t.Context(), from, to, nil)
		require.NoError(t, err)
		require.Contains(t, copied.Tables, CopiedTable{jumpName, 2})

		whileOpen(t, to, func(b *Backend) { require.Equal(t, want, (&market{T: t, b: b}).find(ledger.Filter{})) })
		from = to
	}
}

func TestLedgerComesWithTheKeywordAndFollowsRenames(t *testing.T) {
	t.Parallel()
	story(t, `dclass Hero { int32 Gold db; };`, []string{"Gold=1"}, func(t *testing.T, e *evolution) {
		exists, err := e.b.hasOwnTable(e.ctx, ledgerName)
		require.NoError(t, err)
		require.False(t, exists)

		e.release(`dclass Hero { int32 Gold db /*4 ledger */; };`)
		e.set(0, "Gold=2")
		e.release(`dclass Knight /*3 was="Hero" */ { int32 Coins db /*4 ledger */ /*3 was="Gold" */; };`)
		e.set(0, "Coins=3")

		entries, err := e.b.Ledger(e.ctx, ledger.Filter{Classes: []string{"Knight"}, Field: "Coins"})
		require.NoError(t, err)
		require.Len(t, entries, 2)
		require.Equal(t, "1", entries[1].Old)
	})
}
