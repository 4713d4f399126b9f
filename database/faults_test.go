package database

import (
	"context"
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// faulty is a backend of which single methods fail.
type faulty struct {
	*Memory
	cluster, schema, plan error
	text                  string // of the schema record, if it is not empty
	calls                 int    // of Do
	// instead may answer a call of Do, counted from 1. If it returns nil and nil, the call is done.
	instead func(ctx context.Context, call int, ops []Op) ([]Result, error)
}

func (b *faulty) Cluster(ctx context.Context, want Cluster) (Cluster, error) {
	if b.cluster != nil {
		return Cluster{}, b.cluster
	}
	return b.Memory.Cluster(ctx, want)
}

func (b *faulty) Schema(ctx context.Context) (SchemaRecord, error) {
	switch {
	case b.schema != nil:
		return SchemaRecord{}, b.schema
	case b.text != "":
		return SchemaRecord{Version: 3, Text: []byte(b.text)}, nil
	}
	return b.Memory.Schema(ctx)
}

func (b *faulty) Plan(ctx context.Context, s *do.Schema) (Plan, error) {
	if b.plan != nil {
		return Plan{}, b.plan
	}
	return b.Memory.Plan(ctx, s)
}

func (b *faulty) Do(ctx context.Context, s *do.Schema, ops []Op) ([]Result, error) {
	if b.calls++; b.instead != nil {
		if results, err := b.instead(ctx, b.calls, ops); results != nil || err != nil {
			return results, err
		}
	}
	return b.Memory.Do(ctx, s, ops)
}

// failCall has one of the next calls of Do fail, counted from 1.
func (b *faulty) failCall(n int, err error) {
	b.calls, b.instead = 0, func(_ context.Context, call int, _ []Op) ([]Result, error) {
		if call == n {
			return nil, err
		}
		return nil, nil
	}
}

// withSchemas returns a database that has had some schemas, one after the other.
func withSchemas(t *testing.T, texts ...string) *Memory {
	t.Helper()
	mem := NewMemory()
	for i, text := range texts {
		_, err := mem.SetSchema(t.Context(), uint64(i), parsed(t, text))
		require.NoError(t, err)
	}
	return mem
}

func TestBeginSaysWhyItCannot(t *testing.T) {
	standby := NewMemory()
	standby.Refuse(ErrReadOnly)
	for want, b := range map[string]Backend{
		"database: begin: database refuses access":                                    &faulty{Memory: NewMemory(), cluster: ErrDenied},
		"database: begin: database has a newer format":                                &faulty{Memory: NewMemory(), schema: ErrNewer},
		"database: begin: schema record 3: the schema record cannot be read":          &faulty{Memory: NewMemory(), text: "of a newer release"},
		"database: begin: database: memory: database refuses access: it is read-only": standby,
	} {
		_, err := Begin(t.Context(), b, Cluster{ID: do.WellKnown(1)})
		require.ErrorContains(t, err, want)
	}
	_, err := Read(t.Context(), standby, Cluster{ID: do.WellKnown(1)})
	require.NoError(t, err, "Read takes over nothing")
	_, err = Read(t.Context(), NewMemory(), Cluster{ID: do.WellKnown(1), Partitions: math.MaxUint16})
	require.ErrorIs(t, err, ErrConfig)
}

func TestDatabaseWhoseSchemaRecordCannotBeReadIsAway(t *testing.T) {
	is := (&Work{Kind: WorkReadSchema}).Run(t.Context(), &faulty{Memory: NewMemory(), schema: ErrNewer}).Body
	require.Equal(t, &wire.DBSchemaIs{Code: wire.CodeAway, Reason: ErrNewer.Error()}, is)
}

func runBatch(t *testing.T, b Backend, s *do.Schema, ops ...Op) *wire.DBWorked {
	return (&Work{Schema: s, Ops: ops}).Run(t.Context(), b).Body.(*wire.DBWorked)
}

func TestBackendThatLosesResultsIsAway(t *testing.T) {
	get := Op{Kind: OpGet, ID: avatarID}
	b := &faulty{Memory: NewMemory(), instead: func(context.Context, int, []Op) ([]Result, error) { return make([]Result, 1), nil }}
	require.Equal(t, &wire.DBWorked{Code: wire.CodeAway, Text: "database: 1 results for 2 operations: database is not available"}, runBatch(t, b, nil, get, get))

	b = &faulty{Memory: NewMemory(), instead: func(_ context.Context, call int, _ []Op) ([]Result, error) {
		if call == 1 {
			return nil, errStrange
		}
		return []Result{}, nil
	}}
	require.Equal(t, wire.CodeAway, runBatch(t, b, nil, get).Results[0].Code, "also when an operation is tried alone")
}

// A backend without numbers takes a large batch in parts. After the first one, a refusal must not say that nothing was stored.
func TestBatchThatFailsHalfwayMayBeStored(t *testing.T) {
	b := &faulty{Memory: NewMemory(), instead: func(_ context.Context, call int, ops []Op) ([]Result, error) {
		if call == 1 {
			return make([]Result, len(ops)), nil
		}
		return nil, ErrFull
	}}
	worked := runBatch(t, b, nil, make([]Op, MaxBatch+1)...)
	require.Equal(t, wire.CodeAway, worked.Code)
	require.Equal(t, "database is not available: database disk is full", worked.Text)
}

// simpleQuerier is a backend from before prefixes, orders by two fields and nolookalike.
type simpleQuerier struct{ *Memory }

func (simpleQuerier) CanQueryExtended() bool { return false }

func TestBackendThatIsNoExtendedQuerier(t *testing.T) {
	lookalike := parsed(t, "dclass A { string Name db unique nocase nolookalike; };")
	is := (&Work{Kind: WorkWriteSchema, Schema: lookalike}).Run(t.Context(), simpleQuerier{NewMemory()}).Body
	require.Equal(t, &wire.DBSchemaIs{Code: wire.CodeSchema, Reason: "A.Name is nolookalike: the backend is no database.ExtendedQuerier"}, is)

	s := schemaNamed(t, "roster")
	hero := s.Class("Hero")
	name, guild := hero.FieldByName("Name").Number, hero.FieldByName("Guild").Number
	var texts []string
	for _, r := range runBatch(t, simpleQuerier{withSchemas(t, schemaTexts["roster"])}, s,
		Op{Kind: OpCount, Class: hero, Where: []Condition{{guild, wire.Prefix, fields.AppendString(nil, "r")}}},
		Op{Kind: OpList, Class: hero, Order: &Order{Field: guild, Then: &Order{Field: name}}},
		Op{Kind: OpCount, Class: hero, Where: []Condition{{guild, wire.Less, fields.AppendString(nil, "r")}}},
	).Results {
		texts = append(texts, r.Text)
	}
	require.Equal(t, []string{"the backend is no database.ExtendedQuerier", "the backend is no database.ExtendedQuerier", ""}, texts)
}

// goldGroup returns a database with n heroes, and a group that gives each of them gold and experience.
func goldGroup(t *testing.T, n int) (*faulty, *do.Schema, Op) {
	s, b := schemaNamed(t, "hero"), &faulty{Memory: withSchemas(t, schemaTexts["hero"])}
	group := Op{Kind: OpGroup}
	for i := range uint64(n) {
		create := Op{Kind: OpCreate, ID: do.NewID(1, 1, i), Class: s.Class("Hero")}
		require.NoError(t, doOne(t, b.Memory, s, create).Err)
		group.Parts = append(group.Parts, Op{Kind: OpSet, ID: create.ID, Class: create.Class, Fields: valuesOf(t, create.Class, "Gold=1 XP=2")})
	}
	return b, s, group
}

func noGold(f *do.Field, _ []byte) error {
	if f.Name == "Gold" {
		return fmt.Errorf("%w: no gold", ErrValue)
	}
	return nil
}

func TestManyWrongRowsOfAGroupTakeFewAttempts(t *testing.T) {
	b, s, group := goldGroup(t, 30)
	b.Constrain(noGold)
	result := runBatch(t, b, s, group).Results[0]
	require.Equal(t, wire.CodeOK, result.Code)
	require.Len(t, result.Rows, 30)
	require.Len(t, result.Lost, 30)
	for _, lost := range result.Lost {
		require.Equal(t, []fields.Number{s.Class("Hero").FieldByName("Gold").Number}, lost.Fields)
	}
	require.Equal(t, 1+2*(fewWrong+1), b.calls)
}

// A change is only given up if the database has said that it never takes it.
func TestNothingIsLeftOutBecauseOfAPassingFault(t *testing.T) {
	b, s, group := goldGroup(t, 2)
	b.Constrain(noGold)
	b.failCall(2, ErrUnavailable)
	result := runBatch(t, b, s, group).Results[0]
	require.Equal(t, wire.CodeAway, result.Code)
	require.Empty(t, result.Lost)

	b.failCall(0, nil)
	b.Constrain(func(f *do.Field, value []byte) error {
		if b.calls == 2 && f.Name == "XP" {
			return ErrLocked
		}
		return noGold(f, value)
	})
	result = runBatch(t, b, s, group).Results[0]
	require.Equal(t, wire.CodeDBError, result.Code)
	require.Empty(t, result.Lost)
	require.EqualValues(t, 1, doOne(t, b.Memory, s, Op{Kind: OpGet, ID: group.Parts[0].ID}).Version)
}

// behind returns a database that has lost a write of the team red.
func behind(t *testing.T) (b *faulty, w writer, replica *Memory) {
	b = &faulty{Memory: withAvatar(t)}
	w, replica = newWriter(t, b, 100), b.Snapshot()
	require.NoError(t, w.set("red"))
	b.Restore(replica)
	return b, w, replica
}

func TestReadTakesOneRoundTrip(t *testing.T) {
	b := &faulty{Memory: withAvatar(t)}
	w := newWriter(t, b, 100)
	require.NoError(t, w.set("red"))
	w.has("red", 2)
	require.Equal(t, 2, b.calls)
}

// The database may go back between any two transactions, so a read has the comparison of the numbers in its own.
func TestReadAfterARepairComparesTheNumbersAgain(t *testing.T) {
	b, w, replica := behind(t)
	b.instead = func(_ context.Context, _ int, ops []Op) ([]Result, error) {
		if ops[len(ops)-1].Kind != OpNumber {
			b.Restore(replica)
		}
		return nil, nil
	}
	w.has("red", 2)
}

func TestQueriesAfterAFailoverWaitForNoLockAndForTheRepair(t *testing.T) {
	b, w, _ := behind(t)
	w.inLane = true
	counts := slices.Repeat([]Op{{Kind: OpCount, Class: w.schema.Class("Avatar")}}, 2)
	b.failCall(2, ErrUnavailable)
	_, err := w.Do(t.Context(), w.schema, counts)
	require.ErrorIs(t, err, ErrUnavailable)

	b.instead = func(_ context.Context, _ int, ops []Op) ([]Result, error) {
		if ops[0].Kind == OpGet {
			return []Result{{Err: ErrLocked}}, nil
		}
		return nil, nil
	}
	results, err := w.Do(t.Context(), w.schema, counts)
	require.NoError(t, err)
	require.Equal(t, []Result{{Err: ErrLocked}, {Err: ErrLocked}}, results)
}

func TestInterruptedRepairIsDoneLater(t *testing.T) {
	b, w, _ := behind(t)
	b.failCall(2, ErrUnavailable)
	require.ErrorIs(t, w.set("blue"), ErrUnavailable)
	require.Empty(t, w.back)
	w.has("red", 2)
	require.Equal(t, []wire.DBBack{{Repaired: 1}}, w.back)
}

// Somebody has deleted the row on the replica. The role reports the loss once, and goes on.
func TestRepairThatCannotSucceedIsGivenUp(t *testing.T) {
	b, w, _ := behind(t)
	require.NoError(t, doOne(t, b.Memory, w.schema, Op{Kind: OpDelete, ID: avatarID}).Err)
	require.ErrorIs(t, w.set("blue"), ErrUnavailable)
	require.NoError(t, w.set("blue"))
	require.Equal(t, []wire.DBBack{{}}, w.back)
}

func TestRefusedWriteIsNotRepeatedByARepair(t *testing.T) {
	mem := withAvatar(t)
	w, replica := newWriter(t, mem, 100), mem.Snapshot()
	require.NoError(t, w.set("red"))
	require.ErrorIs(t, doOne(t, w, w.schema, Op{Kind: OpDelete, ID: avatarID, Expect: 7}).Err, ErrVersion)
	mem.Restore(replica)
	w.has("red", 2)
}

// A standby that lacks more than is kept may still catch up, so nothing counts as lost.
func TestStandbyThatIsFarBehindHasLostNothing(t *testing.T) {
	mem := withAvatar(t)
	w, standby := newWriter(t, mem, 100), mem.Snapshot()
	require.NoError(t, w.set("red"))
	w.now += int64(2 * time.Minute)
	require.NoError(t, w.set("blue"))
	primary := mem.Snapshot()
	mem.Restore(standby)
	mem.Refuse(ErrReadOnly)
	_, err := w.Do(t.Context(), w.schema, []Op{{Kind: OpGet, ID: avatarID}})
	require.ErrorIs(t, err, ErrUnavailable)
	mem.Restore(primary)
	w.has("blue", 3)
	require.Empty(t, w.back)
}
