package database

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// writer is the workers of one database role, which set the Team of one avatar.
type writer struct {
	*numbered
	t *testing.T
}

func newWriter(t *testing.T, b Backend, now int64) writer {
	return writer{&numbered{Backend: b, numbering: numbering{log: new(txLog), now: now, schema: schemaOf(t, tavern(t)), version: 1}}, t}
}

func withAvatar(t *testing.T) *Memory {
	mem, schema := NewMemory(), schemaOf(t, tavern(t))
	_, err := mem.SetSchema(t.Context(), 0, schema)
	require.NoError(t, err)
	_, err = mem.Do(t.Context(), schema, []Op{{Kind: OpCreate, ID: avatarID, Class: schema.Class("Avatar")}})
	require.NoError(t, err)
	return mem
}

func (w writer) set(team string) error {
	value := fields.MapOf(fields.Pair{Number: w.schema.Class("Avatar").FieldByName("Team").Number, Value: fields.AppendString(nil, team)})
	_, err := w.Do(w.t.Context(), w.schema, []Op{{Kind: OpSet, ID: avatarID, Fields: value}})
	return err
}

// readSchema is what a role does at its start, and after the database was away.
func (w writer) readSchema() {
	w.t.Helper()
	is := (&Work{Kind: WorkReadSchema, numbering: w.numbering}).Run(w.t.Context(), w.Backend).Body.(*wire.DBSchemaIs)
	require.Equal(w.t, wire.CodeOK, is.Code, is.Reason)
}

func (w writer) has(team string, version uint64) {
	w.t.Helper()
	got, err := w.Do(w.t.Context(), w.schema, []Op{{Kind: OpGet, ID: avatarID, All: true}})
	require.NoError(w.t, err)
	require.Contains(w.t, string(got[0].Fields), team)
	require.Equal(w.t, version, got[0].Version)
}

// unsure loses the answer to the next commit, which succeeds or not.
type unsure struct {
	*Memory
	next, commits bool
}

func (b *unsure) Do(ctx context.Context, s *do.Schema, ops []Op) ([]Result, error) {
	before := b.Snapshot()
	results, err := b.Memory.Do(ctx, s, ops)
	if !b.next || err != nil {
		return results, err
	}
	if b.next = false; !b.commits {
		b.Restore(before)
	}
	return results, ErrUnavailable
}

func TestTransactionInDoubtIsRepairedOnlyIfItWasCommitted(t *testing.T) {
	for commits, version := range map[bool]uint64{true: 3, false: 2} {
		b := &unsure{Memory: withAvatar(t), next: true, commits: commits}
		w, replica := newWriter(t, b, 100), b.Snapshot()
		require.ErrorIs(t, w.set("red"), ErrUnavailable)
		require.NoError(t, w.set("blue"))
		b.Restore(replica)
		w.has("blue", version)
	}
}

// An alarm that was set must come back with its time, and with the version that a courier may have read.
func TestRepairKeepsAnEnsuredRowAndItsFirstVersion(t *testing.T) {
	mem := withAvatar(t)
	w, replica := newWriter(t, mem, 100), mem.Snapshot()
	class := w.schema.Class("Avatar")
	ensure := func(team string, version uint64) Op {
		value := fields.Pair{Number: class.FieldByName("Team").Number, Value: fields.AppendString(nil, team)}
		return Op{
			Kind: OpCreate, ID: avatarID, Class: class, Fields: fields.MapOf(value),
			Repeatable: true, Keep: true, FirstVersion: version,
		}
	}

	for _, op := range []Op{{Kind: OpDelete, ID: avatarID}, ensure("red", 70), ensure("blue", 90)} {
		_, err := w.Do(t.Context(), w.schema, []Op{op})
		require.NoError(t, err)
	}
	w.has("red", 70)

	mem.Restore(replica)
	w.has("red", 70)
}

// A role that was replaced does not write its old transactions over those of its successor, whichever clock is ahead.
func TestReplacedRoleRepairsNothing(t *testing.T) {
	for _, now := range []int64{50, 200} {
		mem := withAvatar(t)
		old, replica := newWriter(t, mem, 100), mem.Snapshot()
		require.NoError(t, old.set("red"))
		require.NoError(t, old.set("green"))
		mem.Restore(replica)
		require.NoError(t, newWriter(t, mem, now).set("blue"))
		_, _ = old.Do(t.Context(), nil, nil)
		old.readSchema()
		old.has("blue", 2)
	}
}

// The successor may have written newer values of the same rows. So a role that was replaced fails all that it was asked before.
func TestReplacedRoleWritesNothingLate(t *testing.T) {
	for name, first := range map[string]func(writer){
		"a write finds the other number": func(writer) {},
		"a read has found it":            func(w writer) { _, _ = w.Do(t.Context(), w.schema, []Op{{Kind: OpGet, ID: avatarID}}) },
		"an idle check has found it":     func(w writer) { (&Work{numbering: w.numbering}).Run(t.Context(), w.Backend) },
	} {
		t.Run(name, func(t *testing.T) {
			mem := withAvatar(t)
			old, next := newWriter(t, mem, 100), newWriter(t, mem, 50)
			require.NoError(t, old.set("red"))
			next.readSchema()
			require.NoError(t, next.set("blue"))
			first(old)
			for range 2 {
				require.ErrorIs(t, old.set("green"), ErrUnavailable)
			}
			next.has("blue", 3)
		})
	}
}

// The old role's last commit may arrive between the start of its successor and that one's first write.
func TestRoleGoesOnAfterALateCommitOfItsPredecessor(t *testing.T) {
	mem := withAvatar(t)
	old, next := newWriter(t, mem, 100), newWriter(t, mem, 50)
	next.readSchema()
	require.NoError(t, old.set("red"))
	require.ErrorContains(t, next.set("blue"), "another database role")
	next.readSchema()
	require.NoError(t, next.set("blue"))
	next.has("blue", 3)
}

// Plain sets are kept in another form than the other writes. A repair needs all of them in their order.
func TestKeptWritesComeBackAsTheyWere(t *testing.T) {
	classes := []*do.Class{nil, new(do.Class), new(do.Class)}
	var want []Op
	for i := range 12 {
		op := Op{Kind: OpSet, ID: do.WellKnown(uint64(i + 1)), Class: classes[i%3]}
		op.Fields = fields.MapOf(fields.Pair{Number: 1, Value: fields.AppendString(nil, strings.Repeat("x", i))})
		switch i % 5 {
		case 1:
			op.Kind = OpCreate
		case 4:
			op.Unset = []fields.Number{2}
		}
		want = append(want, op)
	}
	var kept keptTx
	kept.add(&want[0])
	kept.add(&Op{Kind: OpGet})
	kept.add(&Op{Kind: OpGroup, Parts: want[1:]})
	got := kept.appendOps(nil)
	require.Equal(t, want, got)
	for i := range got {
		require.True(t, want[i].Class == got[i].Class, "the class of write %d", i)
	}
}

func TestKeptTransactionsAreBounded(t *testing.T) {
	mem := withAvatar(t)
	w, replica := newWriter(t, mem, 100), mem.Snapshot()
	team := strings.Repeat("x", 1000)
	for range logBytes/len(team) + 1 {
		require.NoError(t, w.set(team))
	}
	require.InDelta(t, logBytes-2000, w.log.bytes, 2000)
	mem.Restore(replica)
	require.ErrorIs(t, w.set("red"), ErrUnavailable)
	require.Equal(t, []wire.DBBack{{}}, w.back)
	require.NoError(t, w.set("red"))
}

// A backend without the optional interface gets no OpNumber, and no more than MaxBatch operations at once.
func TestBackendThatDoesNotNumber(t *testing.T) {
	mem := withAvatar(t)
	w := newWriter(t, struct{ Backend }{mem}, 100)
	require.NoError(t, w.set("red"))
	results, err := w.Do(t.Context(), w.schema, make([]Op, MaxBatch+1))
	require.NoError(t, err)
	require.Len(t, results, MaxBatch+1)
	require.Zero(t, mem.number)
}
