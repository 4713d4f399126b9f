package database

import (
	"errors"
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/stored/migration"
	"github.com/otpd/otpd/internal/test/scenario"
)

func doOne(t *testing.T, b Backend, s *do.Schema, op Op) Result {
	t.Helper()
	results, err := b.Do(t.Context(), s, []Op{op})
	require.NoError(t, err)
	return results[0]
}

// valuesOf parses fields as a scenario has them.
func valuesOf(t *testing.T, class *do.Class, text string) fields.Map {
	t.Helper()
	commands, err := scenario.ParseCommands([]string{"values " + text}, 1)
	require.NoError(t, err)
	values, err := scenario.NewWorld(nil).Fields(class, &commands[0])
	require.NoError(t, err)
	return values
}

// heroes is a Memory with one class.
type heroes struct {
	*Memory
	t      *testing.T
	schema *do.Schema
}

func newHeroes(t *testing.T, declarations string) *heroes {
	h := &heroes{Memory: NewMemory(), t: t}
	require.NoError(t, h.declare(declarations))
	return h
}

func (h *heroes) declare(declarations string) error {
	record, err := h.Schema(h.t.Context())
	require.NoError(h.t, err)
	s := parsed(h.t, "dclass Hero { "+declarations+" };")
	if _, err = h.SetSchema(h.t.Context(), record.Version, s); err == nil {
		h.schema = s
	}
	return err
}

func (h *heroes) values(text string) fields.Map { return valuesOf(h.t, h.schema.Class("Hero"), text) }

func (h *heroes) op(kind OpKind, n uint64, values string) Op {
	return Op{Kind: kind, ID: do.NewID(1, 1, n), Class: h.schema.Class("Hero"), Fields: h.values(values), All: true}
}

func (h *heroes) do(op Op) Result { return doOne(h.t, h.Memory, h.schema, op) }

func (h *heroes) must(op Op) {
	h.t.Helper()
	require.NoError(h.t, h.do(op).Err)
}

func (h *heroes) has(n uint64, values string) {
	h.t.Helper()
	r := h.do(h.op(OpGet, n, ""))
	require.NoError(h.t, r.Err)
	require.Equal(h.t, h.values(values), r.Fields)
}

func TestMemoryFailsAndRefusesAsItIsTold(t *testing.T) {
	h, ctx := newHeroes(t, "int32 Gold db;"), t.Context()
	second := func(_ any, err error) error { return err }
	reads := func() []error {
		return []error{
			second(h.Cluster(ctx, Cluster{})), second(h.Schema(ctx)), second(h.Plan(ctx, h.schema)), second(h.Do(ctx, h.schema, []Op{h.op(OpGet, 1, "")})),
		}
	}
	writes := func() []error {
		return []error{
			h.Probe(ctx), second(h.RaiseEpoch(ctx, nil)), second(h.SetSchema(ctx, 1, h.schema)), second(h.Migrate(ctx, &migration.Job{})),
			second(h.Do(ctx, h.schema, []Op{h.op(OpCreate, 1, "")})), second(h.Do(ctx, h.schema, []Op{{Kind: OpNumber, Next: 1}})),
		}
	}
	h.Refuse(ErrFull)
	require.NoError(t, errors.Join(reads()...))
	for i, err := range writes() {
		require.ErrorIs(t, err, ErrFull, i)
	}
	h.Fail(ErrUnavailable)
	for i, err := range append(reads(), writes()...) {
		require.ErrorIs(t, err, ErrUnavailable, i)
	}
}

// It keeps no values that were set aside, and has no world of its own.
func TestMemoryRefusesJobsThatItCannotDo(t *testing.T) {
	h := newHeroes(t, "int32 Gold db;")
	_, err := h.Migrate(t.Context(), &migration.Job{Schema: h.schema})
	require.ErrorIs(t, err, errors.ErrUnsupported)
}

func TestMemoryEpochsDoNotWrapAround(t *testing.T) {
	h := newHeroes(t, "int32 Gold db;")
	create := h.op(OpCreate, 1, "")
	create.Epoch = math.MaxUint32
	h.must(create)
	_, err := h.RaiseEpoch(t.Context(), []do.Partition{1})
	require.ErrorContains(t, err, "no epoch is left")
}

func TestMemoryReportsAWrongOperationBeforeAMissingRow(t *testing.T) {
	h := newHeroes(t, "int8 Gold db; int8 Mood ram;")
	mood, wrong := h.schema.Class("Hero").FieldByName("Mood").Number, h.values("Gold:raw=0xa178")
	for name, c := range map[string]struct {
		op   Op
		want error
	}{
		"a wrong value":             {Op{Kind: OpSet, Fields: wrong}, ErrValue},
		"a wrong condition":         {Op{Kind: OpSet, Equals: wrong}, ErrValue},
		"a field without a column":  {Op{Kind: OpSet, Unset: []fields.Number{mood}}, ErrField},
		"what a delete ignores":     {Op{Kind: OpDelete, Fields: wrong}, ErrNotFound},
		"an order without an index": {Op{Kind: OpRank, Order: &Order{Field: mood}}, ErrField},
	} {
		c.op.ID, c.op.Class = avatarID, h.schema.Class("Hero")
		require.ErrorIs(t, h.do(c.op).Err, c.want, name)
	}
	stranger := Op{Kind: OpList, Class: parsed(t, "dclass Pet { int8 Age db; };").Class("Pet")}
	require.ErrorContains(t, h.do(stranger).Err, "there is no table Pet")
}

func TestMemoryUndoesTheCreatesOfAGroupThatFails(t *testing.T) {
	h := newHeroes(t, "string Name db unique;")
	require.ErrorIs(t, h.do(Op{Kind: OpGroup, Parts: []Op{h.op(OpCreate, 1, "Name=fay"), h.op(OpSet, 9, "")}}).Err, ErrNotFound)
	require.ErrorIs(t, h.do(h.op(OpGet, 1, "")).Err, ErrNotFound)
	h.must(h.op(OpCreate, 2, "Name=fay"))
}

func TestMemoryComparesAnAbsentFieldByItsInitialValueOnRequest(t *testing.T) {
	h := newHeroes(t, "int32 Gold = 5 required db;")
	h.must(h.op(OpCreate, 1, ""))
	set := h.op(OpSet, 1, "Gold=4")
	set.Equals = h.values("Gold=5")
	require.ErrorIs(t, h.do(set).Err, ErrCondition)
	set.Initial = true
	h.must(set)
}

func TestMemoryWritesImpliedValuesUnlessTheyAreUnique(t *testing.T) {
	h := newHeroes(t, "int32 Gold db;")
	h.must(h.op(OpCreate, 1, ""))
	require.NoError(t, h.declare("int32 Gold db; int32 Rating = 1000 db index; int32 Seat = 7 db unique;"))
	h.must(h.op(OpCreate, 2, ""))
	h.has(1, "Rating=1000")
	h.has(2, "Rating=1000")
}

func TestMemoryRemovedValuesAreNoDuplicates(t *testing.T) {
	h := newHeroes(t, "string Name db;")
	for n := range uint64(2) {
		h.must(h.op(OpCreate, n, "Name=fay"))
		remove := h.op(OpSet, n, "")
		remove.Unset = []fields.Number{h.schema.Class("Hero").FieldByName("Name").Number}
		h.must(remove)
	}
	require.NoError(t, h.declare("string Name db unique;"))
}

func TestMemoryListOfAnotherTypeNeedsAMigration(t *testing.T) {
	const list = "blob Bag db; //! type=\"[]int8\"\n"
	require.ErrorIs(t, newHeroes(t, list).declare(strings.Replace(list, "int8", "string", 1)), ErrDestructive)
}

func TestMemoryReplacesARowOnlyAsAWhole(t *testing.T) {
	h := newHeroes(t, "string Name db unique; int8 Gold db;")
	h.must(h.op(OpCreate, 1, "Name=fay Gold=1"))
	h.must(h.op(OpCreate, 2, "Name=joe"))
	put := func(values string) Result {
		op := h.op(OpCreate, 1, values)
		op.Repeatable = true
		return h.do(op)
	}
	require.ErrorIs(t, put("Name=joe").Err, ErrUnique)
	h.has(1, "Name=fay Gold=1")
	require.ErrorIs(t, put("Gold:raw=0xa178").Err, ErrValue)
	h.has(1, "Name=fay Gold=1")
	require.ErrorIs(t, h.do(h.op(OpCreate, 3, "Name=fay")).Err, ErrUnique)

	require.EqualValues(t, 2, put("Name=ann").Version)
	h.has(1, "Name=ann")
	h.must(h.op(OpCreate, 3, "Name=fay"))
}
