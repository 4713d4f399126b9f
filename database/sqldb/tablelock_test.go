package sqldb

import (
	"context"
	"fmt"
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/evolve"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/wire"
)

// role is the database role on a backend, with a clock that the test moves.
type role struct {
	t       *testing.T
	b       database.Backend
	state   *database.State
	now     time.Duration
	answers map[uint32]wire.Body // by context
}

// after gives the role requests after some time, and does all the work that is due.
func (r *role) after(d time.Duration, requests ...wire.Body) {
	var out wire.Outbox
	r.now += d
	tick := wire.Message{Body: &wire.Tick{Unix: int64(r.now)}}
	for _, b := range requests {
		require.NoError(r.t, r.state.Step(wire.Message{From: do.Control(do.RoleStateServer), Body: b}, &out))
	}
	for idle := false; !idle; {
		require.NoError(r.t, r.state.Step(tick, &out))
		works := r.state.Work()
		for _, w := range works {
			ctx, cancel := context.WithTimeout(r.t.Context(), 20*time.Second)
			require.NoError(r.t, r.state.Step(w.Run(ctx, r.b), &out))
			cancel()
		}
		idle = len(works) == 0
	}
	for _, m := range out.Messages {
		if context := reflect.ValueOf(m.Body).Elem().FieldByName("Context"); context.IsValid() {
			r.answers[uint32(context.Uint())] = m.Body
		}
	}
}

// overtaking makes the next transaction expect an outdated number, as if a write of the same role had committed just before it.
type overtaking struct {
	*Backend
	next bool
}

func (b *overtaking) Do(ctx context.Context, s *do.Schema, ops []database.Op) ([]database.Result, error) {
	if b.next {
		b.next = false
		ops[len(ops)-1].Expect--
	}
	return b.Backend.Do(ctx, s, ops)
}

// Requests that need a locked table or row wait in the role, and not in PostgreSQL, where the others would wait with them.
func TestLockHoldsUpOnlyWhatNeedsIt(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	address := newPostgres(t)
	b := opened(t, address)
	classNamed := func(name string) decl.Class {
		a := declared(t, name, "A db int32").Class(name).FieldByName("A")
		return decl.Class{
			Name: name, Fields: []decl.Field{{Name: "A", Kind: do.FieldState, Keywords: a.Keywords, Type: a.Type}},
		}
	}
	schema, err := evolve.NewSchema([]decl.Class{classNamed("Thing"), classNamed("Other")}, nil)
	require.NoError(t, err)
	_, err = b.SetSchema(t.Context(), 0, schema)
	require.NoError(t, err)
	thing, other, id := schema.Class("Thing").Number(), schema.Class("Other").Number(), do.NewID(1, 1, 1)
	state, err := database.New(database.Config{Partitions: 1, Workers: 4})
	require.NoError(t, err)
	writer := &overtaking{Backend: b}
	r := &role{t: t, b: writer, state: state, answers: map[uint32]wire.Body{}}
	r.after(time.Hour)
	r.after(0, &wire.DBCreate{DO: id, Class: thing, Fields: thingA(schema, 0)})

	n := uint64(1)
	fresh := func() do.ID { n++; return do.NewID(1, 1, n) }
	const get, list, tally, create, set, transaction, free = 1, 2, 3, 4, 5, 6, 7
	for _, c := range []struct {
		lock  string
		waits []uint32
		named string
	}{
		{`LOCK TABLE "Thing"`, []uint32{get, list, tally, create, set, transaction}, `table "Thing" \(pid \d+ holds AccessExclusiveLock\)`},
		{`LOCK TABLE "Thing" IN SHARE MODE`, []uint32{create, set, transaction}, `table "Thing" \(pid \d+ holds ShareLock\)`},
		{`SELECT FROM "Thing" FOR UPDATE`, []uint32{set, transaction}, `row in "Thing"`},
	} {
		for _, lasts := range []bool{true, false} {
			release := holding(t, address, c.lock)
			clear(r.answers)
			value, together := thingA(schema, int64(n)), fresh()
			r.after(0,
				&wire.DBGet{Context: get, DO: id}, &wire.DBList{Context: list, Class: thing}, &wire.DBSelect{Context: tally, Class: thing, Count: true},
				&wire.DBCreate{Context: create, DO: fresh(), Class: thing}, &wire.DBSet{Context: set, DO: id, Fields: value},
				&wire.DBCommit{Context: transaction, Tx: fresh(), Writes: []wire.DBWrite{
					{Kind: wire.DBWriteCreate, DO: together, Class: other}, {Kind: wire.DBWriteSet, DO: id, Class: thing, Fields: value},
				}},
				&wire.DBCommit{Context: free, Tx: fresh(), Writes: []wire.DBWrite{{Kind: wire.DBWriteCreate, DO: fresh(), Class: other}}},
				&wire.DBList{Context: free + 1, Class: other}, &wire.DBSelect{Context: free + 2, Class: other, Count: true},
			)
			// With a number that the role does not know, as during a write, a count takes another path.
			writer.next = true
			r.after(0, &wire.DBSelect{Context: tally, Class: thing, Count: true})
			require.False(t, writer.next)
			for _, context := range c.waits {
				require.Nil(t, r.answers[context], "%s: request %d waits", c.lock, context)
			}
			require.Len(t, r.answers, free+2-len(c.waits), c.lock)
			require.Zero(t, state.Counters().Failures, "the database is not away")

			stored := 1
			if lasts {
				r.after(2 * time.Second)
				for _, context := range c.waits {
					require.IsType(t, &wire.Failed{}, r.answers[context])
					require.Equal(t, wire.CodeDBError, r.answers[context].(*wire.Failed).Code)
					delete(r.answers, context)
				}
				require.Regexp(t, c.named, state.Counters().LastError)
				stored = 0
			}
			release()
			raw(t, address, `BEGIN; LOCK TABLE "Thing"; COMMIT`) // the server has noticed
			r.after(time.Second)
			require.True(t, state.Idle())
			for context, answer := range r.answers {
				require.IsNotType(t, &wire.Failed{}, answer, "%s: request %d: %v", c.lock, context, answer)
			}
			query := fmt.Sprintf(`SELECT count(*) FROM "Other" WHERE otpd_id = '%s'`, together)
			require.EqualValues(t, stored, count(t, address, query), "a transaction is stored whole or not at all")
		}
	}
}
