package database

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/stored/sanctions"
	"github.com/otpd/otpd/wire"
)

// WorkKind is a kind of work.
type WorkKind uint8

// The kinds of work.
const (
	WorkBatch       WorkKind = iota // run operations in one transaction
	WorkReadSchema                  // read the schema record
	WorkWriteSchema                 // change the tables and the schema record
	WorkProbe                       // ask whether the database takes writes again
	workGrid                        // compare and record the geometry of a grid
	workTraces                      // read or erase what is stored of a player outside of the rows
	workSanctions                   // read or change mutes and former logins
)

// Work is something that the backend has to do for a State.
type Work struct {
	Number  uint32 // identifies the outcome; never 0 in the work of a State
	Kind    WorkKind
	Schema  *do.Schema // batch: the classes that operations leave out; write: the new schema
	Ops     []Op       // batch; Run may use its spare capacity
	Expect  uint64     // write: the present version of the record
	Manual  bool       // write: refuse changes of the tables
	Forgive bool       // write: set aside what the new schema cannot keep

	longer    uint8 // batch: see wire.DBWriteAll
	inLane    bool  // batch: of expensive queries
	away      bool  // read: the database was away, so it must also answer a write
	numbering numbering

	marksLocks bool // batch: an operation that meets a lock gets codeLocked

	grid   *wire.DBGrid
	traces *wire.DBTraces

	sanctions *sanctions.Request
}

// Replacer is a Backend that can change its tables to fit any schema.
type Replacer interface {
	// Replace is SetSchema for development. Values that the new schema cannot keep are set aside and reported.
	Replace(ctx context.Context, s *do.Schema) (aside []string, err error)
}

// Run does the work with a backend and returns the outcome, which is an input for the State. Errors are part of the outcome.
func (w *Work) Run(ctx context.Context, backend Backend) wire.Message {
	b := &numbered{Backend: backend, numbering: w.numbering, inLane: w.inLane, adopts: w.Kind == WorkReadSchema}
	var is *wire.DBSchemaIs
	switch w.Kind {
	case WorkReadSchema:
		is = w.readSchema(ctx, b)
	case WorkWriteSchema:
		is = w.writeSchema(ctx, b)
	case WorkProbe:
		return wire.Message{From: service, Body: w.probe(ctx, b)}
	case workTraces:
		return wire.Message{From: service, Body: w.runTraces(ctx, backend)}
	case workSanctions:
		return wire.Message{From: service, Body: w.runSanctions(ctx, backend)}
	case workGrid:
		return wire.Message{From: service, Body: w.runGrid(ctx, backend)}
	default:
		run := w.batch
		if w.inLane {
			run = w.queries
		}
		worked := run(ctx, b)
		worked.Back = b.back
		return wire.Message{From: service, Body: worked}
	}
	is.Back = b.back
	return wire.Message{From: service, Body: is}
}

// chunks returns how many times the work may take as long as a small one.
func (w *Work) chunks() int {
	if w.traces != nil {
		return 3 // a player may have many entries
	}
	if w.inLane {
		return 2 // see queries
	}
	rows := 0
	for i := range w.Ops {
		rows += max(1, len(w.Ops[i].Parts)) + w.Ops[i].noteCount()
	}
	return (1 + rows/wire.ChunkRows) << w.longer
}

func (w *Work) readSchema(ctx context.Context, b *numbered) *wire.DBSchemaIs {
	// A locked SQLite file can still be read. A write that is refused is an answer: that database is back.
	if w.away {
		if err := b.Probe(ctx); errors.Is(err, ErrUnavailable) {
			return &wire.DBSchemaIs{Work: w.Number, Code: wire.CodeAway, Reason: err.Error()}
		}
	}
	var record SchemaRecord
	_, err := b.Do(ctx, nil, nil) // a database that has gone back may have an old record
	if err == nil {
		record, err = b.Schema(ctx)
	}
	if err != nil {
		return &wire.DBSchemaIs{Work: w.Number, Code: wire.CodeAway, Reason: err.Error()}
	}
	return &wire.DBSchemaIs{Work: w.Number, Version: uint32(record.Version), Text: record.Text}
}

func (w *Work) writeSchema(ctx context.Context, b *numbered) *wire.DBSchemaIs {
	is := &wire.DBSchemaIs{Work: w.Number}
	if f := fieldWith(w.Schema, fields.NoCase); f != nil && !canQuery(b) {
		is.Code, is.Reason = wire.CodeSchema, fmt.Sprintf("%s is nocase: %s", f, detail(errNoQuerier))
		return is
	}
	if f := fieldWith(w.Schema, fields.NoLookalike); f != nil && !canQueryExtended(b) {
		is.Code, is.Reason = wire.CodeSchema, fmt.Sprintf("%s is nolookalike: %s", f, detail(errNoExtendedQuerier))
		return is
	}
	if w.Manual {
		plan, err := b.Plan(ctx, w.Schema)
		if why := plan.first(); err == nil && why != "" {
			is.Code, is.Reason = wire.CodeSchema, why
			return is
		}
	}
	set := b.SetSchema
	if c, ok := b.Backend.(Completer); ok {
		set = c.BeginSchema // all batches wait for this work. The Server completes the tables beside them
	}
	version, err := set(ctx, w.Expect, w.Schema)
	if r, ok := b.Backend.(Replacer); ok && w.Forgive && errors.Is(err, ErrDestructive) {
		var aside []string
		if aside, err = r.Replace(ctx, w.Schema); err == nil {
			version, is.Reason = w.Expect+1, strings.Join(aside, "; ")
		}
	}
	switch {
	case err == nil:
		if b.schema, b.version = w.Schema, version; b.keeps() {
			_, _ = b.inOrder(ctx, nil, nil, true) // a number, so that the loss of the change is noticed. The next batch has one, too
		}
		is.Version, is.Text = uint32(version), w.Schema.Text()
		return is
	case errors.Is(err, ErrSchemaVersion):
		is.Code = wire.CodeConflict
	case errors.Is(err, ErrLocked):
		is.Code = wire.CodeNotReady
	case errors.Is(err, ErrDestructive), errors.Is(err, ErrSchema), errors.Is(err, ErrFailed), errors.Is(err, ErrValue):
		is.Code = wire.CodeSchema
	default:
		is.Code = w.refusalOf(ctx, b, err)
	}
	is.Reason = err.Error()
	return is
}

// probe makes a write that changes nothing.
func (w *Work) probe(ctx context.Context, b Backend) *wire.DBWorked {
	worked := &wire.DBWorked{Work: w.Number}
	if err := b.Probe(ctx); err != nil {
		worked.Code, worked.Text = w.refusalOf(ctx, b, err), detail(err)
	}
	return worked
}

// refusalOf returns why the database refused a write: CodeReadOnly or CodeDiskFull if it can still be read, else CodeAway.
func (w *Work) refusalOf(ctx context.Context, b Backend, why error) wire.Code {
	code := wire.CodeReadOnly
	switch {
	case errors.Is(why, ErrFull):
		code = wire.CodeDiskFull
	case !errors.Is(why, ErrDenied):
		return wire.CodeAway
	}
	if _, err := b.Schema(ctx); err != nil {
		return wire.CodeAway
	}
	return code
}

// batch runs the operations together. If the backend refuses the batch although it is available, they are run one by one, so that
// only the operation at fault fails.
func (w *Work) batch(ctx context.Context, b Backend) *wire.DBWorked {
	worked := &wire.DBWorked{Work: w.Number}
	results, err := w.do(ctx, b, w.Ops)
	if err == nil && len(results) != len(w.Ops) {
		err = fmt.Errorf("database: %d results for %d operations: %w", len(results), len(w.Ops), ErrUnavailable)
	}
	switch {
	case err == nil:
		worked.Results = slices.Grow(worked.Results, len(results))
		for i := range results {
			worked.Results = append(worked.Results, w.result(ctx, b, i, results[i]))
		}
	case errors.Is(err, ErrFull), errors.Is(err, ErrDenied):
		w.refused(ctx, b, err, worked)
	case errors.Is(err, ErrUnavailable), errors.Is(err, ErrNewer):
		worked.Code, worked.Text = wire.CodeAway, err.Error()
	default:
		for i := range w.Ops {
			worked.Results = append(worked.Results, w.alone(ctx, b, i))
		}
	}
	return worked
}

// do runs operations, unless the backend does not know one of them.
func (w *Work) do(ctx context.Context, b Backend, ops []Op) ([]Result, error) {
	if !canQuery(b) && slices.ContainsFunc(ops, Op.isQuery) {
		return nil, errNoQuerier
	}
	if !canQueryExtended(b) && slices.ContainsFunc(ops, Op.isExtended) {
		return nil, errNoExtendedQuerier
	}
	return b.Do(ctx, w.Schema, ops)
}

// maxAlone is how many writes of a batch are tried one by one on a full disk: some, such as deletions, may succeed.
const maxAlone = 8

// refused handles a batch whose writes the database refused. If it can still be read, the reads are served and the writes
// refused. Otherwise it is away.
func (w *Work) refused(ctx context.Context, b Backend, why error, worked *wire.DBWorked) {
	code, left := w.refusalOf(ctx, b, why), 0
	switch code {
	case wire.CodeAway:
		worked.Code, worked.Text = code, why.Error()
		return
	case wire.CodeDiskFull:
		left = maxAlone
	}
	for i := range w.Ops {
		if w.Ops[i].Kind.writes() && left <= 0 {
			worked.Results = append(worked.Results, wire.DBResult{Class: wire.AnyClass, Code: code, Text: detail(why)})
			continue
		}
		r := w.alone(ctx, b, i)
		if r.Code == code {
			left--
		}
		worked.Results = append(worked.Results, r)
	}
}

// alone runs one operation of a batch.
func (w *Work) alone(ctx context.Context, b Backend, i int) wire.DBResult {
	return w.result(ctx, b, i, w.only(ctx, b, w.Ops[i]))
}

// only runs one operation.
func (w *Work) only(ctx context.Context, b Backend, op Op) Result {
	results, err := w.do(ctx, b, []Op{op})
	if err == nil && len(results) != 1 {
		err = ErrUnavailable
	}
	if err != nil {
		return Result{Err: fmt.Errorf("database: %s %s alone: %w", op.Kind, op.ID, err)}
	}
	return results[0]
}

// result returns the result of an operation as a message has it. A group that was refused is done without what is wrong in it.
func (w *Work) result(ctx context.Context, b Backend, i int, r Result) wire.DBResult {
	kind, lost := w.Ops[i].Kind, []wire.DBLost(nil)
	if kind == OpGroup && r.Err != nil {
		r, lost = w.leaveOut(ctx, b, w.Ops[i], r)
	}
	out := resultOf(kind, &r)
	out.Lost = lost
	if w.marksLocks && errors.Is(r.Err, ErrLocked) {
		out.Code = codeLocked
	}
	return out
}

// resultOf returns a result as a message has it.
func resultOf(kind OpKind, r *Result) wire.DBResult {
	out := wire.DBResult{Class: wire.AnyClass, Row: cmp.Or(r.Version, r.Count), Field: r.Field, Fields: r.Fields}
	if r.Class != nil {
		out.Class = r.Class.Number()
	}
	if r.Err != nil {
		out.Code, out.Text = codeOf(kind, r.Err), detail(r.Err)
	}
	if r.Committed {
		out.Row = 1
	}
	for _, class := range r.Vacant {
		out.Vacant = append(out.Vacant, class.Number())
	}
	out.Rows = slices.Grow(out.Rows, len(r.Rows))
	for _, row := range r.Rows {
		out.Rows = append(out.Rows, wire.DBRow{DO: row.ID, Row: row.Version, Fields: row.Fields})
	}
	return out
}

// outcomes maps the errors of operations to codes.
var outcomes = []struct {
	err  error
	code wire.Code
}{
	{ErrNotFound, wire.CodeNoObject},
	{ErrExists, wire.CodeExists},
	{ErrUnique, wire.CodeUnique},
	{ErrVersion, wire.CodeConflict},
	{ErrCondition, wire.CodeConflict},
	{ErrEpoch, wire.CodeEpoch},
	{ErrClass, wire.CodeNoClass},
	{ErrField, wire.CodeNoField},
	{ErrNotIndexed, wire.CodeNoField},
	{ErrAborted, wire.CodeTimeout},
	{ErrReadOnly, wire.CodeReadOnly},
	{ErrFull, wire.CodeDiskFull},
	{ErrFailed, wire.CodeDBError},
}

// detail returns an error without the operation, the id and the code, which answers contain anyway.
func detail(err error) string {
	behind := func(known error) string {
		_, text, _ := strings.Cut(err.Error(), known.Error())
		return strings.TrimPrefix(text, ": ")
	}
	for _, known := range outcomes {
		if errors.Is(err, known.err) {
			return behind(known.err)
		}
	}
	if errors.Is(err, ErrDenied) {
		return behind(ErrDenied)
	}
	return err.Error()
}

// codeOf returns the code for the error of one operation. After an unknown error the sender tries again. It does so, too, if the
// tables do not fit the schema (ErrSchema), because somebody who changed them by hand may repair them. Only transactions are
// refused then, so that their objects do not stay held.
func codeOf(kind OpKind, err error) wire.Code {
	for _, known := range outcomes {
		if errors.Is(err, known.err) {
			return known.code
		}
	}
	switch {
	case errors.Is(err, ErrValue):
		return wire.ValueCode(err)
	case errors.Is(err, ErrDenied) && kind.writes():
		return wire.CodeReadOnly
	case errors.Is(err, ErrSchema) && kind == OpTransact:
		return wire.CodeSchema
	case errors.Is(err, ErrUnavailable):
		return wire.CodeAway
	}
	return wire.CodeDBError
}
