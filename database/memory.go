package database

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/stored/ledger"
	"github.com/otpd/otpd/internal/stored/sanctions"
)

// Memory is a Backend that keeps everything in memory, for simulations and tests. It passes the same suite as the others, has no
// clock and no randomness, and can be made to fail.
type Memory struct {
	mu sync.Mutex
	// Guarded by mu.
	fail   error // of every call
	refuse error // of writes
	check  func(f *do.Field, value []byte) error
	memoryData
}

// memoryData is what is stored.
type memoryData struct {
	number  uint64 // of the last transaction: see Numberer
	cluster Cluster
	epochs  map[do.Partition]uint32
	epoch   uint32 // the last one given
	record  SchemaRecord
	schemas []*do.Schema // all that it has had, the present one last
	tables  map[string]memoryTable
	objects map[do.ID]*memoryRow
	unique  map[memoryKey]do.ID
	// outcomes has the outcomes of transactions: whether they were done. Without a clock, none is forgotten.
	outcomes map[do.ID]bool
	grids    memoryGrids
	entries  []ledger.Entry // in the order of their writes; never changed in place

	sanctions sanctions.Rows // never changed in place
}

// memoryRow is one object.
type memoryRow struct {
	class   string
	version uint64
	values  map[string][]byte // by name of the field, in normal form; never changed in place
}

// memoryTable has the columns of a class by name.
type memoryTable map[string]memoryColumn

// memoryColumn is the column of a field.
type memoryColumn struct {
	decl                  string
	index, unique, nocase bool
	byLooks               bool // nolookalike
}

// memoryKey is a value of a unique field.
type memoryKey struct{ class, field, value string }

var _ Backend = (*Memory)(nil)

// NewMemory returns an empty database.
func NewMemory() *Memory {
	return &Memory{memoryData: memoryData{
		epochs:   make(map[do.Partition]uint32),
		tables:   make(map[string]memoryTable),
		objects:  make(map[do.ID]*memoryRow),
		unique:   make(map[memoryKey]do.ID),
		outcomes: make(map[do.ID]bool),
		grids:    make(memoryGrids),
	}}
}

// Fail makes every call fail with err, usually ErrUnavailable, until Fail(nil).
func (b *Memory) Fail(err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.fail = err
}

// Refuse makes every write fail with err, usually ErrReadOnly or ErrFull, until Refuse(nil).
func (b *Memory) Refuse(err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.refuse = err
}

// Constrain adds a constraint to all tables, as somebody may do who knows SQL. check is called for each value that is written, and
// returns an error, which usually wraps ErrValue, if the table does not take it.
func (b *Memory) Constrain(check func(f *do.Field, value []byte) error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.check = check
}

// Probe implements Backend.
func (b *Memory) Probe(ctx context.Context) error {
	if err := b.beginWrite(ctx); err != nil {
		return err
	}
	b.mu.Unlock()
	return nil
}

// begin locks b for a call, unless the call has to fail.
func (b *Memory) begin(ctx context.Context) error {
	b.mu.Lock()
	err := b.fail
	if err == nil && ctx.Err() != nil {
		err = fmt.Errorf("%w: %w", ErrUnavailable, ctx.Err())
	}
	if err != nil {
		b.mu.Unlock()
		return fmt.Errorf("database: memory: %w", err)
	}
	return nil
}

// beginWrite is begin for a call that writes.
func (b *Memory) beginWrite(ctx context.Context) error {
	if err := b.begin(ctx); err != nil {
		return err
	}
	if b.refuse != nil {
		b.mu.Unlock()
		return fmt.Errorf("database: memory: %w", b.refuse)
	}
	return nil
}

// Do implements Backend.
func (b *Memory) Do(ctx context.Context, s *do.Schema, ops []Op) ([]Result, error) {
	results := make([]Result, len(ops))
	ops, number, err := CutNumber(ops)
	if err != nil {
		return nil, err
	}
	begin := b.begin
	if writes(ops) || number != nil && number.Next != 0 {
		begin = b.beginWrite
	}
	if err := begin(ctx); err != nil {
		return nil, err
	}
	defer b.mu.Unlock()
	if number == nil {
		number = &Op{Expect: b.number}
	}
	if number.Expect != b.number {
		return nil, &NumberError{b.number}
	}
	var before memoryData
	if number.All {
		before = b.clone()
	}
	for i := range ops {
		if err := b.run(s, &ops[i], &results[i]); err != nil {
			if results[i].Err = fmt.Errorf("database: %s %s: %w", ops[i].Kind, ops[i].ID, err); number.All {
				b.memoryData = before
				return nil, results[i].Err
			}
		}
	}
	b.number = cmp.Or(number.Next, b.number)
	return results, nil
}

// runOnRows is run without the ledger.
func (b *Memory) runOnRows(s *do.Schema, op *Op, r *Result) error {
	switch op.Kind {
	case OpTransact, OpGroup:
		return b.transact(s, op, r)
	case OpOutcome:
		return b.outcome(op, r)
	}
	writes := op.Kind == OpCreate || op.Kind == OpSet || op.Kind == OpDelete
	if p := op.ID.Partition(); writes && op.Epoch != 0 {
		if b.epochs[p] > op.Epoch {
			return fmt.Errorf("%w: partition %d has epoch %d, the writer %d", ErrEpoch, p, b.epochs[p], op.Epoch)
		}
		b.epochs[p], b.epoch = op.Epoch, max(b.epoch, op.Epoch) // a lower one has gone back, and is restored
	}
	class, err := b.classOf(s, op)
	if err != nil {
		return err
	}
	if !stores(class) {
		return fmt.Errorf("%w: %s has no db field", ErrClass, class)
	}
	r.Class = class
	if err := b.migrated(class); err != nil {
		return err
	}
	switch op.Kind {
	case OpCreate:
		return b.create(class, op, r)
	case OpDelete:
		if op.Repeatable && b.objects[op.ID] == nil {
			return nil
		}
	case OpFind:
		return b.find(class, op, r)
	case OpList:
		return b.page(class, op, r, func(*memoryRow) bool { return true })
	case OpSelect, OpCount, OpRank:
		r.Vacant = b.survey(s, class, op)
		return b.query(class, op, r)
	}
	row := b.objects[op.ID]
	if row == nil || row.class != class.Name() {
		// An error in the operation itself is reported before a missing object.
		if err := checkOp(class, op); err != nil {
			return err
		}
		return ErrNotFound
	}
	switch op.Kind {
	case OpGet:
		r.Version, r.Fields = row.version, row.wanted(class, op)
		return nil
	case OpSet:
		return b.set(class, row, op, r)
	case OpDelete:
		return b.remove(row, op, r)
	}
	return fmt.Errorf("%w: kind %d", ErrField, op.Kind)
}

// classOf returns the class of an operation's object.
func (b *Memory) classOf(s *do.Schema, op *Op) (*do.Class, error) {
	if row := b.objects[op.ID]; op.Kind == OpDelete && row != nil && s != nil && op.Class != nil && op.Class.Traits().Subclasses {
		if c := s.Class(row.class); c != nil && c.IsA(s.Class(op.Class.Name())) {
			return c, nil
		}
	}
	if op.Class != nil {
		return op.Class, nil
	}
	if op.Kind != OpGet && op.Kind != OpSet && op.Kind != OpDelete {
		return nil, fmt.Errorf("%w: none is given", ErrClass)
	}
	row := b.objects[op.ID]
	if row == nil {
		return nil, ErrNotFound
	}
	if s != nil {
		if c := s.Class(row.class); c != nil {
			return c, nil
		}
	}
	return nil, fmt.Errorf("%w: %s is not in the schema", ErrClass, row.class)
}

// checkOp checks a set regardless of the row.
func checkOp(class *do.Class, op *Op) error {
	if op.Kind != OpSet {
		return nil
	}
	if _, err := normalAll(class, op.Equals); err != nil {
		return err
	}
	if _, err := normalAll(class, op.Fields); err != nil {
		return err
	}
	for _, n := range append(slices.Clone(op.Unset), op.Empty...) {
		if _, err := storedField(class, n); err != nil {
			return err
		}
	}
	return nil
}

func (b *Memory) create(class *do.Class, op *Op, r *Result) error {
	old := b.objects[op.ID]
	if old != nil && (!op.Repeatable || old.class != class.Name()) {
		return ErrExists
	}
	values, err := normalAll(class, op.Fields)
	if err != nil {
		return err
	}
	if old != nil && op.Keep {
		return nil
	}
	row := &memoryRow{class: class.Name(), version: max(op.FirstVersion, 1), values: make(map[string][]byte)}
	if old != nil {
		row.version = old.version + 1
		_ = b.remove(old.clone(), &Op{ID: op.ID}, new(Result)) // which has no condition, and empties the row that it gets
	}
	if err := b.write(class, op.ID, row, values, nil, r); err != nil {
		b.restore(map[do.ID]*memoryRow{op.ID: old})
		return err
	}
	row.fill(class)
	b.objects[op.ID] = row
	r.Version = row.version
	return nil
}

func (b *Memory) set(class *do.Class, row *memoryRow, op *Op, r *Result) error {
	if err := checkOp(class, op); err != nil {
		return err
	}
	if op.Expect != 0 && op.Expect != row.version {
		r.Version = row.version
		return fmt.Errorf("%w: %d, expected %d", ErrVersion, row.version, op.Expect)
	}
	if err := compare(class, row, op, r); err != nil {
		return err
	}
	values, _ := normalAll(class, op.Fields) // checkOp has checked them
	if err := b.write(class, op.ID, row, values, op.Unset, r); err != nil {
		return err
	}
	row.fill(class)
	row.version++
	r.Version = row.version
	return nil
}

// compare fails with the present values if the conditions of a set do not hold (rules 146, 147). Equals wins over Empty.
func compare(class *do.Class, row *memoryRow, op *Op, r *Result) error {
	equals, err := normalAll(class, op.Equals)
	if err != nil {
		return err
	}
	var there []fields.Pair
	holds := true
	for _, f := range persist.RowFields(class) {
		want, equal := equals.Get(f.Number)
		if !equal && !slices.Contains(op.Empty, f.Number) {
			continue
		}
		have := row.values[f.Name]
		if have == nil && equal && op.Initial && f.Initial() != nil {
			if have, err = Normal(f, f.Initial()); err != nil {
				return err
			}
		}
		holds = holds && bytes.Equal(have, want)
		if have != nil {
			there = append(there, fields.Pair{Number: f.Number, Value: have})
		}
	}
	if holds {
		return nil
	}
	r.Version, r.Fields = row.version, fields.MapOf(there...)
	return ErrCondition
}

// write changes the values of a row, unless another object has the value of a unique field. If a field is both in values and in
// unset, the value wins.
func (b *Memory) write(class *do.Class, id do.ID, row *memoryRow, values fields.Map, unset []fields.Number, r *Result) error {
	table := b.tables[class.Name()]
	for it := values.Iter(); it.Next(); {
		f := class.Field(it.Number())
		if other, taken := b.unique[memoryKey{row.class, f.Name, string(table[f.Name].key(it.Value()))}]; taken && other != id && table[f.Name].unique {
			r.Field = f.Number
			return fmt.Errorf("%w: %s", ErrUnique, f)
		}
		if b.check == nil {
			continue
		}
		if err := b.check(f, it.Value()); err != nil {
			return err
		}
	}
	for _, n := range unset {
		if _, given := values.Get(n); !given {
			b.put(row, id, class.Field(n).Name, nil)
		}
	}
	for it := values.Iter(); it.Next(); {
		b.put(row, id, class.Field(it.Number()).Name, slices.Clone(it.Value()))
	}
	return nil
}

// put changes one value of a row, or removes it if value is nil.
func (b *Memory) put(row *memoryRow, id do.ID, name string, value []byte) {
	if col := b.tables[row.class][name]; col.unique {
		if old := row.values[name]; old != nil {
			delete(b.unique, memoryKey{row.class, name, string(col.key(old))})
		}
		if value != nil {
			b.unique[memoryKey{row.class, name, string(col.key(value))}] = id
		}
	}
	if value == nil {
		delete(row.values, name)
		return
	}
	row.values[name] = value
}

func (b *Memory) remove(row *memoryRow, op *Op, r *Result) error {
	r.Version = row.version
	if op.Expect != 0 && op.Expect != row.version {
		return fmt.Errorf("%w: %d, expected %d", ErrVersion, row.version, op.Expect)
	}
	for name := range row.values {
		b.put(row, op.ID, name, nil)
	}
	delete(b.objects, op.ID)
	return nil
}

func (b *Memory) find(class *do.Class, op *Op, r *Result) error {
	f, err := indexedField(class, op.Field)
	if err != nil {
		return err
	}
	value, err := normal(f, soughtCheck(f), op.Value)
	if err != nil {
		return err
	}
	key := keyOf(f, value)
	return b.page(class, op, r, func(row *memoryRow) bool { return bytes.Equal(keyOf(f, row.queried(f)), key) })
}

// page lists the rows of a class for which fits is true, in order.
func (b *Memory) page(class *do.Class, op *Op, r *Result, fits func(*memoryRow) bool) error {
	order, err := memoryOrder(class, op.Order)
	if err != nil {
		return err
	}
	after, err := order.after(op)
	if err != nil {
		return err
	}
	compare, first := order.compare, op.Order != nil && op.Order.Value == nil
	if op.Backward {
		compare = func(a, b memoryPlace) int { return order.compare(b, a) }
		first = first || op.Order == nil && op.After.IsZero()
	}
	var places []memoryPlace
	for id, row := range b.objects {
		if row.class != class.Name() || !fits(row) {
			continue
		}
		p, ok := order.place(id, row)
		if ok && (first || compare(p, after) > 0) {
			places = append(places, p)
		}
	}
	slices.SortFunc(places, compare)
	limit := op.Limit
	if limit <= 0 || limit > MaxPage {
		limit = MaxPage
	}
	r.Rows = make([]Row, 0, min(limit, len(places)))
	for _, p := range places[:min(limit, len(places))] {
		row := b.objects[p.id]
		r.Rows = append(r.Rows, Row{ID: p.id, Version: row.version, Fields: order.shown(row).wanted(class, op)})
	}
	return nil
}

// queried returns the value that queries see, nil if there is none.
func (row *memoryRow) queried(f *do.Field) []byte {
	value := row.values[f.Name]
	if value == nil && Implied(f) != nil {
		value, _ = Normal(f, Implied(f)) // a schema has only valid defaults
	}
	return value
}

// fill writes the implied values that the row lacks, except those of unique fields.
func (row *memoryRow) fill(class *do.Class) {
	for _, f := range persist.RowFields(class) {
		if Implied(f) != nil && !f.Keywords.Has(fields.Unique) {
			row.values[f.Name] = row.queried(f)
		}
	}
}

// wanted returns the wanted values that are present.
func (row *memoryRow) wanted(class *do.Class, op *Op) fields.Map {
	var pairs []fields.Pair
	for _, f := range persist.RowFields(class) {
		if value := row.values[f.Name]; value != nil && isStored(f) && (op.All || slices.Contains(op.Want, f.Number)) {
			pairs = append(pairs, fields.Pair{Number: f.Number, Value: value})
		}
	}
	return fields.MapOf(pairs...)
}

// Cluster implements Backend.
func (b *Memory) Cluster(ctx context.Context, want Cluster) (Cluster, error) {
	if err := b.begin(ctx); err != nil {
		return Cluster{}, err
	}
	defer b.mu.Unlock()
	if b.cluster.ID.IsZero() {
		want.Created = want.Created.UTC().Truncate(time.Microsecond)
		b.cluster = want
	}
	return b.cluster, nil
}

// RaiseEpoch implements Backend.
func (b *Memory) RaiseEpoch(ctx context.Context, partitions []do.Partition) (uint32, error) {
	if err := b.beginWrite(ctx); err != nil {
		return 0, err
	}
	defer b.mu.Unlock()
	if b.epoch == math.MaxUint32 {
		return 0, errors.New("database: memory: no epoch is left")
	}
	b.epoch++
	for _, p := range partitions {
		b.epochs[p] = b.epoch
	}
	return b.epoch, nil
}

// Close implements Backend.
func (*Memory) Close() error { return nil }
