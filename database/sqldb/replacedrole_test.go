package sqldb

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// steppedRole is a database role whose work runs when the test says so.
type steppedRole struct {
	t       *testing.T
	backend *Backend
	state   *database.State
	out     wire.Outbox
}

func newSteppedRole(t *testing.T, address string) *steppedRole {
	backend, err := Open(t.Context(), address)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, backend.Close()) })
	state, err := database.New(database.Config{Partitions: 4})
	require.NoError(t, err)
	r := &steppedRole{t: t, backend: backend, state: state}
	state.Start(&r.out)
	r.run()
	return r
}

func (r *steppedRole) take(b wire.Body) {
	m := wire.Message{To: []do.Channel{do.Control(do.RoleDatabase)}, From: do.AI(do.WellKnown(7)), Body: b}
	require.NoError(r.t, r.state.Step(m, &r.out))
}

// run does all work, and returns the last message of the role.
func (r *steppedRole) run() wire.Body {
	for {
		r.take(&wire.Tick{Unix: time.Now().UnixNano()})
		works := r.state.Work()
		if len(works) == 0 {
			return r.out.Messages[len(r.out.Messages)-1].Body
		}
		for _, w := range works {
			require.NoError(r.t, r.state.Step(w.Run(r.t.Context(), r.backend), &r.out))
		}
	}
}

func (r *steppedRole) ask(b wire.Body) wire.Body {
	r.take(b)
	return r.run()
}

// A daemon stalls with a request, and loses the role. The sender repeats it at the next role, with a newer value.
func TestStalledRoleDoesNotOverwriteItsSuccessor(t *testing.T) {
	address, id := newPostgres(t), do.NewID(1, 1, 1)
	gold := func(n int64) fields.Map { return fields.MapOf(fields.Pair{Value: fields.AppendInt(nil, n)}) }
	old := newSteppedRole(t, address)
	old.ask(&wire.SchemaSet{Context: 1, Text: []byte("dclass Hero {\n  int64 Gold db;\n};\n")})
	require.IsType(t, &wire.Done{}, old.ask(&wire.DBCreate{Context: 2, DO: id, Fields: gold(1)}))
	old.take(&wire.DBSet{Context: 3, DO: id, Fields: gold(2)})

	next := newSteppedRole(t, address)
	require.IsType(t, &wire.Done{}, next.ask(&wire.DBSet{Context: 4, DO: id, Fields: gold(3)}))
	late := old.run()
	require.Equal(t, gold(3), next.ask(&wire.DBGet{Context: 5, DO: id}).(*wire.DBObject).Fields)
	require.Equal(t, wire.CodeAway, late.(*wire.Failed).Code)
	require.IsType(t, &wire.DBObject{}, old.ask(&wire.DBGet{Context: 6, DO: id}), "a role that was only surprised goes on")
}
