package sqldb

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/google/uuid"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/stored/ledger"
	"github.com/otpd/otpd/wire"
)

// A batch that changes marked fields reads their rows before its jobs run, and inserts the entries of those that have
// succeeded at its end. It needs no locks for that, because the writing transactions of a world follow each other.

// bookedWrite is a write that can have entries.
type bookedWrite struct {
	ledger.Write
	job *job // of its whole group or transaction
}

// size returns the bytes of the values in the write and its notes.
func (w *bookedWrite) size() int {
	n := len(w.Fields)
	for i := range w.Notes {
		n += len(w.Notes[i].Fields)
	}
	return n
}

// openBook reads what the entries of the batch depend on. In a batch that runs apart, only the jobs on a table that
// cannot be read fail.
func (b *batch) openBook(ctx context.Context, tx transaction, runsApart bool) error {
	b.runsApart = runsApart
	b.findBooked()
	if len(b.booked) == 0 {
		return nil
	}

	var classes []*do.Class
	var doubts []do.ID
	objects := map[*do.Class][]do.ID{}
	for i := range b.booked {
		w := &b.booked[i]
		if objects[w.Class] == nil {
			classes = append(classes, w.Class)
		}
		objects[w.Class] = append(objects[w.Class], w.ID)
		doubts = w.AppendDoubts(doubts)
	}

	b.book = ledger.NewBook(b.now.UnixNano())
	for _, class := range classes {
		var err error
		if runsApart {
			err = inSavepoint(ctx, tx, func() error { return b.readBooked(ctx, tx, class, objects[class]) })
			err = b.failBooked(class, err)
		} else {
			err = apart(b.readBooked(ctx, tx, class, objects[class]))
		}
		if err != nil {
			return err
		}
	}

	rows, err := selectByIDs(ctx, tx, b.d, "SELECT id FROM otpd_ledger WHERE id", doubts)
	for _, row := range rows {
		b.book.HasEntry(idOrZero(row[0]))
	}
	return ledgerError(err)
}

// findBooked lists the writes of the batch that can have entries, in order.
func (b *batch) findBooked() {
	b.booked = nil
	if b.schema != nil && !persist.HasLedger(b.schema) {
		return
	}

	b.booked = make([]bookedWrite, 0, min(len(b.named), b.notes))
	for _, j := range b.jobs {
		for _, part := range j.onTables() {
			if w, matters := database.LedgerWrite(part.op, part.result.Class); matters {
				b.booked = append(b.booked, bookedWrite{w, j})
			}
		}
	}
}

// readBooked gives the book the rows of some objects of a class.
func (b *batch) readBooked(ctx context.Context, tx transaction, class *do.Class, ids []do.ID) error {
	t := b.tables.of(class)
	columns := t.wanted(&database.Op{All: true})
	columns = slices.DeleteFunc(columns, func(col *column) bool { return !ledger.Reads(col.field) })

	rows, err := selectByIDs(ctx, tx, b.d, "SELECT "+selectList(columns)+" FROM "+t.name+" WHERE otpd_id", ids)
	if err != nil {
		return err
	}

	var pairs []fields.Pair
	for _, row := range rows {
		pairs = pairs[:0]
		for i, col := range columns {
			if row[2+i] == nil {
				continue
			}

			// A value that another program has spoiled must not stop the write that repairs it.
			if value, err := col.encodeAny(row[2+i]); err == nil {
				pairs = append(pairs, fields.Pair{Number: col.field.Number, Value: value})
			}
		}
		b.book.HasRow(idOrZero(row[0]), class, fields.MapOf(pairs...))
	}
	return nil
}

// failBooked fails the jobs with entries of a class, if its table has refused a statement. It returns any other error.
func (b *batch) failBooked(class *do.Class, err error) error {
	if _, refused := errors.AsType[*refusedError](err); !refused {
		return err
	}

	for i := range b.booked {
		if w := &b.booked[i]; w.Class == class {
			w.job.result.Class = class
			fail(w.job.op, w.job.result, fmt.Errorf("%w: read for the ledger: %s", database.ErrFailed, err.Error()))
		}
	}
	b.jobs = slices.DeleteFunc(b.jobs, func(j *job) bool { return j.result.Err != nil })
	return nil
}

// Entries are stored whenever there are so many, or their writes have so many bytes. After an outage, making all of a
// batch's entries first could exceed idleLimit, and take many times the memory of its notes.
const (
	entriesAtOnce = 1000
	bytesAtOnce   = 1 << 20
)

// closeBook stores the entries of the writes that the batch has done.
func (b *batch) closeBook(ctx context.Context, tx transaction) error {
	if len(b.booked) == 0 {
		return nil
	}
	if b.impatient() {
		tx = &opening{transaction: tx, before: []statement{usualWait}, judge: func([][]sqlRow) error { return nil }}
	}

	b.book.Entries = make([]ledger.Entry, 0, min(max(len(b.booked), b.notes), entriesAtOnce))
	size := 0
	var scenery map[do.ID]bool // of the present job
	for i := range b.booked {
		w := &b.booked[i]
		doneBefore := w.job.several != nil && len(w.job.result.Rows) == 0
		if w.job.result.Err != nil || doneBefore {
			continue
		}

		if i == 0 || w.job != b.booked[i-1].job {
			var err error
			if scenery, err = b.eraseScenery(ctx, tx, b.booked[i:]); err != nil {
				return err
			}
		}

		earlier := len(b.book.Entries)
		b.book.Add(&w.Write)
		if scenery[w.ID] {
			b.book.Entries = b.book.Entries[:earlier]
		}

		size += w.size()
		if len(b.book.Entries) >= entriesAtOnce || size >= bytesAtOnce {
			if err := b.storeEntries(ctx, tx); err != nil {
				return err
			}
			size = 0
		}
	}
	return b.storeEntries(ctx, tx)
}

// storeEntries moves the entries of the book to the table. It rarely has one of them already, and PostgreSQL inserts
// faster if it need not allow for that. So there only a batch that runs apart does.
func (b *batch) storeEntries(ctx context.Context, tx transaction) error {
	_, onPostgres := b.d.(postgresDialect)
	skipStored := b.runsApart || !onPostgres

	err := insertEntries(ctx, tx, b.d, b.book.Entries, skipStored)
	b.book.Entries = b.book.Entries[:0]
	if _, stored := errors.AsType[*uniqueError](err); stored && !skipStored {
		return errApart
	}
	return ledgerError(err)
}

// usualWait undoes shortWait. Vacuum locks the ledger for a moment when it returns the pages of expired entries.
var usualWait = statement{sql: "SET LOCAL lock_timeout TO DEFAULT"}

// ledgerError interprets an error about the table of the ledger. A refusal must not pass for one of a row's value,
// which the State would give up: the batch has to be repeated when the table is repaired.
func ledgerError(err error) error {
	if _, refused := errors.AsType[*refusedError](err); !refused {
		return err
	}
	if errors.Is(err, database.ErrDenied) {
		return fmt.Errorf("%w: %s", database.ErrDenied, withoutValue(err).Error())
	}
	return fmt.Errorf("%w: the table %s: %s", database.ErrFailed, ledgerName, withoutValue(err).Error())
}

// PostgreSQL would keep the plan that it has made while a table was small, until the table is analyzed. That plan
// compares each row with each id.
var (
	freshPlans = statement{sql: "SET LOCAL plan_cache_mode = force_custom_plan"}
	usualPlans = statement{sql: "SET LOCAL plan_cache_mode TO DEFAULT"}
)

// selectByIDs runs a statement that ends with a column, for the rows that have one of some ids there.
func selectByIDs(ctx context.Context, tx transaction, d dialect, query string, ids []do.ID) (all []sqlRow, _ error) {
	for some := range slices.Chunk(ids, wire.ChunkRows) {
		q := builder{d: d}
		q.text("%s %s", query, q.among(some))

		statements := []statement{q.statement()}
		if _, ok := d.(postgresDialect); ok {
			statements = []statement{freshPlans, q.statement(), usualPlans}
		}

		answers, err := exchange(ctx, tx, statements)
		if err != nil {
			return nil, err
		}
		for _, rows := range answers {
			all = append(all, rows...)
		}
	}
	return all, nil
}

// among returns the condition that a column has one of some ids. Its text does not depend on their number.
func (b *builder) among(ids []do.ID) string {
	if _, ok := b.d.(postgresDialect); ok {
		array := make([][16]byte, len(ids))
		for i, id := range ids {
			array[i] = id
		}
		return "= ANY(" + b.param(array) + "::uuid[])"
	}

	array := make([]uuid.UUID, len(ids))
	for i, id := range ids {
		array[i] = uuid.UUID(id)
	}
	text, _ := json.Marshal(array) // cannot fail
	return "IN (SELECT value FROM json_each(" + b.param(string(text)) + "))"
}
