package database

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// A database goes back when an asynchronous replica is promoted: it lacks the last transactions, although they were acknowledged.
// So every writing transaction gets a number, and every transaction checks that the database has the last one. The check is part
// of the transaction, because a connection pool reconnects without notice. docs/development/consistency.md has the steps.
//
// A number is the time in Unix nanoseconds, raised where that would not be higher than the one before. So two database roles do
// not give the same number, and a role can tell its own transactions from those of another one.

const (
	// logAge is how long a transaction is kept. The time in which the database is away does not count.
	logAge = time.Minute
	// logBytes limits the memory of the kept transactions.
	logBytes = 32 << 20
)

// txLog has the last writing transactions of a database role. It belongs to the workers: the State only passes it on.
type txLog struct {
	last atomic.Uint64 // the number that the database is known to have; changed under mu

	mu sync.Mutex // held during a writing transaction
	// Guarded by mu.
	given   uint64
	kept    []keptTx // without a gap, up to last
	bytes   int      // of kept
	inDoubt keptTx   // follows last if its commit succeeded, which is not known; zero: none
}

// keptTx is what a transaction has changed.
type keptTx struct {
	previous, number uint64
	writes           []keptWrite
	values           []byte      // of the plain sets, one after the other
	classes          []*do.Class // of the plain sets
	others           []Op
	bytes            int
}

// keptWrite is an operation without its conditions. Nearly all are plain sets, of which the log may have half a million. So it has no
// pointer that the collector would have to follow.
type keptWrite struct {
	id    do.ID
	class int32  // index in classes; -1: it is the next of others
	size  uint32 // of its values
}

// add adds an operation that has succeeded.
func (t *keptTx) add(op *Op) {
	switch {
	case op.Kind == OpGroup:
		for i := range op.Parts {
			t.add(&op.Parts[i])
		}
	case op.Kind == OpSet && len(op.Unset)+len(op.Notes) == 0:
		class := slices.Index(t.classes, op.Class)
		if class < 0 {
			class, t.classes = len(t.classes), append(t.classes, op.Class)
		}
		t.writes, t.values = append(t.writes, keptWrite{op.ID, int32(class), uint32(len(op.Fields))}), append(t.values, op.Fields...)
		t.bytes += 64 + len(op.Fields)
	case op.Kind.writes():
		t.writes, t.others = append(t.writes, keptWrite{class: -1}), append(t.others, t.unconditional(op))
	}
}

// appendOps appends the operations in their order.
func (t *keptTx) appendOps(ops []Op) []Op {
	values, others := t.values, t.others
	for _, w := range t.writes {
		if w.class < 0 {
			ops, others = append(ops, others[0]), others[1:]
		} else {
			ops, values = append(ops, Op{Kind: OpSet, ID: w.id, Class: t.classes[w.class], Fields: values[:w.size:w.size]}), values[w.size:]
		}
	}
	return ops
}

// unconditional returns a copy of an operation without its conditions. They held when it was done, and its epoch may be over.
func (t *keptTx) unconditional(op *Op) Op {
	kept := Op{Kind: op.Kind, ID: op.ID, Class: op.Class, Fields: slices.Clone(op.Fields), Unset: op.Unset, Repeatable: op.Repeatable}
	kept.Keep, kept.FirstVersion = op.Keep, op.FirstVersion
	kept.Notes = t.keepNotes(op)
	t.bytes += 384 + len(op.Fields)
	for i := range op.Parts {
		kept.Parts = append(kept.Parts, t.unconditional(&op.Parts[i]))
	}
	return kept
}

// append keeps a transaction that the database has.
func (l *txLog) append(t keptTx) {
	l.kept, l.bytes, l.inDoubt = append(l.kept, t), l.bytes+t.bytes, keptTx{}
	l.last.Store(t.number)
}

// trim forgets the oldest transactions.
func (l *txLog) trim(now int64) {
	for len(l.kept) > 0 && (l.bytes > logBytes || now-int64(l.kept[0].number) > int64(logAge)) {
		l.bytes -= l.kept[0].bytes
		l.kept[0], l.kept = keptTx{}, l.kept[1:]
	}
}

// restart continues from a number that is none of the kept ones.
func (l *txLog) restart(number uint64) {
	l.kept, l.bytes, l.inDoubt = nil, 0, keptTx{}
	l.last.Store(number)
}

// numbered is the backend as one Work uses it. Its Do takes any number of operations.
type numbered struct {
	Backend
	numbering
	inLane bool          // the work has expensive queries
	adopts bool          // the work reads the schema record, with which a role begins, and begins again after an outage
	back   []wire.DBBack // what was found
}

// numbering is what a Work needs to number its transactions.
type numbering struct {
	log     *txLog     // nil: they are not numbered
	now     int64      // Unix nanoseconds
	schema  *do.Schema // the record as the State knows it
	version uint64
}

// Do implements Backend. Without operations it only compares the numbers.
func (b *numbered) Do(ctx context.Context, s *do.Schema, ops []Op) (results []Result, err error) {
	switch n, ok := b.Backend.(Numberer); {
	case b.keeps():
		return b.checked(ctx, s, ops)
	case ok && !n.CanGoBack() && len(ops) > MaxBatch:
		return b.do(ctx, s, ops, Op{})
	}
	for some := range slices.Chunk(ops, MaxBatch) {
		more, err := b.Backend.Do(ctx, s, some)
		if err != nil && results != nil {
			err = fmt.Errorf("%w: %s", ErrUnavailable, err.Error()) // the first ones are stored
		}
		if err != nil {
			return nil, err
		}
		results = append(results, more...)
	}
	return results, nil
}

// keeps reports whether transactions are numbered and kept.
func (b *numbered) keeps() bool {
	n, ok := b.Backend.(Numberer)
	return ok && b.log != nil && n.CanGoBack()
}

// do runs operations with an OpNumber, for which it uses the spare capacity of ops.
func (b *numbered) do(ctx context.Context, s *do.Schema, ops []Op, number Op) ([]Result, error) {
	number.Kind = OpNumber
	results, err := b.Backend.Do(ctx, s, append(ops, number))
	return results[:min(len(results), len(ops))], err
}

// checked runs operations once the database has all earlier transactions.
func (b *numbered) checked(ctx context.Context, s *do.Schema, ops []Op) ([]Result, error) {
	if writes := writes(ops); writes || len(ops) == 0 {
		return b.inOrder(ctx, s, ops, writes)
	}
	// Reads do not wait for a writer.
	if results, err := b.do(ctx, s, ops, Op{Expect: b.log.last.Load()}); !errors.As(err, new(*NumberError)) {
		return results, err
	}
	if !b.inLane {
		return b.inOrder(ctx, s, ops, false)
	}
	// Writers must not wait for the queries, so the numbers are compared just before them. Without a number they would wait for a lock on
	// their table, which a cheap read finds.
	probe, err := b.inOrder(ctx, s, []Op{{Kind: OpGet, Class: ops[0].Class}}, false)
	if err != nil {
		return nil, err
	}
	if errors.Is(probe[0].Err, ErrLocked) {
		return slices.Repeat(probe, len(ops)), nil
	}
	return b.Backend.Do(ctx, s, ops)
}

// inOrder runs operations while no other transaction writes, and first repairs a database that has gone back.
func (b *numbered) inOrder(ctx context.Context, s *do.Schema, ops []Op, writes bool) ([]Result, error) {
	l := b.log
	l.mu.Lock()
	defer l.mu.Unlock()
	for {
		t := keptTx{previous: l.last.Load(), bytes: 64}
		if writes {
			l.given = max(l.given+1, t.previous+1, uint64(b.now))
			t.number = l.given
		}
		results, err := b.do(ctx, s, ops, Op{Expect: t.previous, Next: t.number})
		if other, ok := errors.AsType[*NumberError](err); ok {
			if other.Found > t.previous && other.Found != l.inDoubt.number && !b.adopts { // it may be a successor, with newer values
				return nil, fmt.Errorf("%w: another database role has written to it", ErrUnavailable)
			}
			if err := b.reconcile(ctx, other.Found); err != nil {
				return nil, fmt.Errorf("%w: it has gone back: %s", ErrUnavailable, err.Error())
			}
			continue
		}
		if writes && results != nil {
			parts, size := 0, 0
			for i := range ops {
				parts += max(1, len(ops[i].Parts))
				for j := 0; j < len(ops[i].Parts) && ops[i].Kind == OpGroup; j++ {
					size += len(ops[i].Parts[j].Fields)
				}
			}
			t.writes, t.values = make([]keptWrite, 0, parts), make([]byte, 0, size)
			for i := range results {
				if results[i].Err == nil {
					t.add(&ops[i])
				}
			}
			if l.inDoubt = t; err == nil {
				l.append(t)
			}
		}
		if err != nil {
			return nil, err
		}
		if showsLoss(ops, results) {
			if err := b.noteLoss(ctx); err != nil {
				return nil, err
			}
		}
		l.trim(b.now)
		return results, nil
	}
}

var errNotKept = errors.New("the missing transactions cannot be written again")

// reconcile handles a database that has another number than the last one.
func (b *numbered) reconcile(ctx context.Context, found uint64) error {
	l := b.log
	switch {
	case found == l.inDoubt.number && found != 0:
		l.append(l.inDoubt)
		return nil
	case found > l.last.Load(): // at the start, or another database role has written since
		l.restart(found)
		return nil
	}
	l.inDoubt = keptTx{}
	if err := b.restoreSchema(ctx); err != nil {
		return err
	}
	err := b.repair(ctx, found)
	if errors.Is(err, errNotKept) {
		if err := b.noteLoss(ctx); err != nil {
			return err
		}
		l.restart(found)
		b.back = append(b.back, wire.DBBack{Number: found})
	}
	return err
}

// restoreSchema makes the tables again that the database has lost. It fails on a standby, which may only be behind.
func (b *numbered) restoreSchema(ctx context.Context) error {
	if err := b.Probe(ctx); err != nil {
		return err
	}
	record, err := b.Schema(ctx)
	for version := record.Version; err == nil && version < b.version; {
		version, err = b.SetSchema(ctx, version, b.schema)
	}
	return err
}

// repair writes the transactions again that follow a number, many in one. Each step is whole and has the number of its last
// transaction, so a repair that is interrupted continues where it was.
func (b *numbered) repair(ctx context.Context, found uint64) error {
	at := slices.IndexFunc(b.log.kept, func(t keptTx) bool { return t.previous == found })
	if at < 0 {
		return errNotKept
	}
	for missing := b.log.kept[at:]; len(missing) > 0; {
		var ops []Op
		n := 0
		for ; n < len(missing) && len(ops) < wire.ChunkRows; n++ {
			ops = missing[n].appendOps(ops)
		}
		_, err := b.do(ctx, b.schema, ops, Op{Expect: missing[0].previous, Next: missing[n-1].number, All: true})
		if isForGood(err) || errors.Is(err, ErrExists) || errors.Is(err, ErrAborted) {
			return fmt.Errorf("%w: %w", errNotKept, err)
		}
		if err != nil {
			return err
		}
		b.back = append(b.back, wire.DBBack{Number: missing[0].previous, Repaired: uint32(n)})
		missing = missing[n:]
	}
	return nil
}
