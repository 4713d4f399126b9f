package sqldb

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/ledger"
	"github.com/otpd/otpd/internal/sys/sleep"
)

// hasOwnTable reports whether one of the tables exists that otpd makes when it first needs them.
func (b *Backend) hasOwnTable(ctx context.Context, name string) (bool, error) {
	query := "SELECT 1 FROM sqlite_master WHERE type = 'table' AND name = '" + name + "'"
	if b.isPostgres() {
		query = tableExists(name)
	}

	rows, err := b.readRows(ctx, "look for the table "+name, query)
	return len(rows) > 0, err
}

// Ledger, for otpd's own packages, returns entries of the ledger, the newest first.
func (b *Backend) Ledger(ctx context.Context, f ledger.Filter) ([]ledger.Entry, error) {
	exists, err := b.hasOwnTable(ctx, ledgerName)
	if err != nil || !exists {
		return nil, err
	}

	return read(ctx, b, "search the ledger", func(tx transaction) (found []ledger.Entry, _ error) {
		byPlace, err := b.placeIndexHelps(ctx, tx, &f)
		if err != nil {
			return nil, err
		}
		if err := b.planAfresh(ctx, tx); err != nil {
			return nil, err
		}

		for _, query := range b.ledgerQueries(&f, byPlace) {
			rows, err := tx.query(ctx, query)
			if err != nil {
				return nil, err
			}

			for _, row := range rows {
				found = append(found, entryOf(row))
			}
			found = f.Newest(found)
		}
		return found, nil
	})
}

// ledgerQueries returns a query for each alternative of a filter. Each can follow an index and stop at the limit, where
// a single query would sort all entries of a player.
func (b *Backend) ledgerQueries(f *ledger.Filter, byPlace bool) (queries []statement) {
	add := func(condition func(q *builder)) {
		q := &builder{d: b.d}
		q.text("SELECT %s FROM otpd_ledger WHERE ", ledgerColumns)
		condition(q)
		q.narrow(f, byPlace)
		if f.Span != nil {
			q.text(" ORDER BY object")
		} else {
			q.text(" ORDER BY id DESC")
		}
		if f.Limit > 0 {
			q.text(" LIMIT %s OFFSET %s", q.param(int64(f.Limit)), q.param(int64(f.Skip)))
		}
		queries = append(queries, q.statement())
	}
	addFor := func(condition string, id do.ID) {
		if !id.IsZero() {
			add(func(q *builder) { q.text("%s = %s", condition, q.param(b.d.id(id))) })
		}
	}

	addFor("owner", f.Owner)
	addFor(byStranger+" AND account", f.Caller)
	if f.Caller != f.Owner {
		addFor("account = owner AND owner", f.Caller)
	}
	for some := range slices.Chunk(f.Objects, maxIn) {
		if len(some) == 1 {
			add(func(q *builder) { q.text("object = %s", q.param(b.d.id(some[0]))) })
		} else {
			add(func(q *builder) { q.text("object %s", q.among(some)) })
		}
	}

	if len(queries) == 0 {
		add(func(q *builder) { q.text("true") })
	}
	return queries
}

// narrow adds the conditions that all entries of a filter meet.
func (b *builder) narrow(f *ledger.Filter, byPlace bool) {
	and := func(wanted bool, comparison string, value any) {
		if wanted {
			b.text(" AND %s %s", comparison, b.param(value))
		}
	}

	and(!f.Parent.IsZero(), b.indexedIf(byPlace, "parent")+" =", b.d.id(f.Parent))
	if f.Zone != nil {
		and(true, "zone =", int64(*f.Zone))
	}
	and(f.Field != "", "field =", storable(f.Field))
	if f.Key != nil {
		and(true, "entry =", storable(*f.Key))
	}
	and(f.Kind != "", "kind =", string(f.Kind))
	and(f.Tx != 0, "tx =", int64(f.Tx))
	if f.Span != nil {
		and(true, "object >=", b.d.id(f.Span.From))
		and(!f.Span.Before.IsZero(), "object <", b.d.id(f.Span.Before))
	}

	id := b.indexedIf(f.Span == nil, "id")
	from, before := idRange(f)
	and(!from.IsZero(), id+" >=", b.d.id(from))
	and(!f.Before.IsZero() || !f.Until.IsZero(), id+" <", b.d.id(before))

	if len(f.Classes) > 0 {
		names := make([]string, len(f.Classes))
		for i, name := range f.Classes {
			names[i] = b.param(storable(name))
		}
		b.text(" AND class IN (%s)", strings.Join(names, ", "))
	}
}

// LedgerBegins, for otpd's own packages, returns the time of the oldest entry, or zero if there is none.
func (b *Backend) LedgerBegins(ctx context.Context) (time.Time, error) {
	exists, err := b.hasOwnTable(ctx, ledgerName)
	if err != nil || !exists {
		return time.Time{}, err
	}

	rows, err := b.readRows(ctx, "search the ledger", "SELECT id FROM otpd_ledger ORDER BY id LIMIT 1")
	if err != nil || len(rows) == 0 {
		return time.Time{}, err
	}
	return ledger.TimeOf(idOrZero(rows[0][0])), nil
}

// LedgerGain, for otpd's own packages, is what the entries of one object have added to a total.
type LedgerGain struct {
	Net     float64
	Changes int
	Largest ledger.Entry
}

// LedgerGains, for otpd's own packages, returns the objects whose entries have moved the total of some addends most,
// and what all entries have added. The filter has the period, the number of objects, and may name one or a span.
func (b *Backend) LedgerGains(ctx context.Context, addends []Addend, f ledger.Filter) ([]LedgerGain, float64, error) {
	q := b.aboutAddends("object, sum(amount), count(*), sum(sum(amount)) OVER ()", addends, &f)
	q.text(" GROUP BY object ORDER BY abs(sum(amount)) DESC, object LIMIT %d", f.Limit)

	var net float64
	gains, err := read(ctx, b, "add up the ledger", func(tx transaction) (gains []LedgerGain, _ error) {
		if err := b.planAfresh(ctx, tx); err != nil {
			return nil, err
		}
		rows, err := tx.query(ctx, q.statement())
		if err != nil {
			return nil, err
		}

		for _, row := range rows {
			f.Objects, f.Span = []do.ID{idOrZero(row[0])}, nil
			one := b.aboutAddends(ledgerColumns, addends, &f)
			one.text(" ORDER BY abs(amount) DESC, id LIMIT 1")
			largest, err := tx.query(ctx, one.statement())
			if err != nil {
				return nil, err
			}

			gained, _ := row[1].(float64)
			changes, _ := asInt(row[2])
			net, _ = row[3].(float64)
			for _, entry := range largest { // it may just have expired
				gains = append(gains, LedgerGain{gained, int(changes), entryOf(entry)})
			}
		}
		return gains, nil
	})
	return gains, net, err
}

// aboutAddends begins a query for the entries that change the total of some addends.
func (b *Backend) aboutAddends(columns string, addends []Addend, f *ledger.Filter) *builder {
	q := &builder{d: b.d}
	q.text("SELECT %s FROM otpd_ledger WHERE amount <> 0 AND (false", columns)
	for _, a := range addends {
		field := ""
		if a.Field != nil {
			field = a.Field.Name
		}
		q.text(" OR (class = %s AND field = %s", q.param(a.Class.Name()), q.param(field))
		q.text(" AND coalesce(entry, '') = %s)", q.param(a.Key))
	}

	q.text(")")
	if len(f.Objects) == 1 {
		q.text(" AND object = %s", q.param(b.d.id(f.Objects[0])))
	}
	q.narrow(f, false)
	return q
}

const deleteEntries = "DELETE FROM otpd_ledger"

// ExpireLedger, for otpd's own packages, removes the entries and the jumps from before a time.
func (b *Backend) ExpireLedger(ctx context.Context, before time.Time) (expired int64, err error) {
	if err := b.expireJumps(ctx, before); err != nil {
		return 0, err
	}

	return b.changeEntries(ctx, time.Time{}, deleteEntries, func(q *builder) {
		q.text("id < %s ORDER BY id", q.param(b.d.id(ledger.FirstID(before))))
	})
}

// EraseLedger, for otpd's own packages, removes the entries of some objects, and of all that belonged to an account.
// The entries of other objects no longer name the account as their caller. It does the same to the gainers of jumps.
// After an error it can be repeated. Well before the deadline of ctx, it returns ledger.ErrUnfinished.
func (b *Backend) EraseLedger(ctx context.Context, account do.ID, objects []do.ID) (erased int64, err error) {
	pause := pauseTime(ctx)
	if err := b.eraseGainers(ctx, account, objects); err != nil {
		return 0, err
	}

	for some := range slices.Chunk(objects, maxIn) {
		n, err := b.changeEntries(ctx, pause, deleteEntries, func(q *builder) { q.text("object %s", q.among(some)) })
		erased += n
		if err != nil {
			return erased, err
		}
	}
	if account.IsZero() {
		return erased, nil
	}

	n, err := b.changeEntries(ctx, pause, deleteEntries, func(q *builder) {
		q.text("owner = %s ORDER BY id DESC", q.param(b.d.id(account))) // so the newest entry shows the progress
	})
	if err != nil {
		return erased + n, err
	}

	_, err = b.changeEntries(ctx, pause, "UPDATE otpd_ledger SET account = NULL", func(q *builder) {
		q.text("account = %s AND %s", q.param(b.d.id(account)), byStranger)
	})
	return erased + n, err
}

// changeAtOnce is how many entries one transaction removes or changes. On SQLite, the world's writes wait for it.
const changeAtOnce = 1000

// changeEntries repeats a change until no entry meets a condition any more, and returns how many did. If pause is
// not zero and has passed after a full transaction, it returns ledger.ErrUnfinished.
func (b *Backend) changeEntries(
	ctx context.Context, pause time.Time, change string, condition func(*builder),
) (n int64, err error) {
	exists, err := b.hasOwnTable(ctx, ledgerName)
	if err != nil || !exists {
		return 0, err
	}

	q := builder{d: b.d}
	q.text("%s WHERE id IN (SELECT id FROM otpd_ledger WHERE ", change)
	condition(&q)
	q.text(" LIMIT %d) RETURNING 1", changeAtOnce)

	for {
		var rows []sqlRow
		began := time.Now()
		err := b.engine.transact(ctx, writing, func(tx transaction) (err error) {
			rows, err = tx.query(ctx, q.statement())
			return err
		})
		if err != nil || len(rows) == 0 {
			return n, during("change the ledger", err)
		}

		n += int64(len(rows))
		sleep.For(ctx, time.Since(began)) // leaves half of the time to the world. The next transaction notices the end
		if len(rows) == changeAtOnce && !pause.IsZero() && time.Now().After(pause) {
			return n, ledger.ErrUnfinished
		}
	}
}
