package sqldb

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// A daemon stalls before it reads a request, and loses the role. The sender repeats the request at the next role, with a newer value.
func TestStalledRoleDoesNotOverwriteItsSuccessor(t *testing.T) {
	address, schema, id := newPostgres(t), declared(t, "Thing", "A db int32"), do.NewID(1, 1, 1)
	_, err := opened(t, address).SetSchema(t.Context(), 0, schema)
	require.NoError(t, err)
	start := func() *role {
		state, err := database.New(database.Config{Partitions: 1})
		require.NoError(t, err)
		r := &role{t: t, b: opened(t, address), state: state, answers: map[uint32]wire.Body{}}
		r.after(time.Hour)
		return r
	}
	old := start()
	old.after(0, &wire.DBCreate{Context: 1, DO: id, Fields: thingA(schema, 1)})
	require.IsType(t, &wire.Done{}, old.answers[1])

	next := start()
	next.after(0, &wire.DBSet{Context: 2, DO: id, Fields: thingA(schema, 3)})
	old.after(0, &wire.DBSet{Context: 2, DO: id, Fields: thingA(schema, 2)})
	next.after(0, &wire.DBGet{Context: 3, DO: id})
	require.Equal(t, thingA(schema, 3), next.answers[3].(*wire.DBObject).Fields)
	require.Equal(t, wire.CodeAway, old.answers[2].(*wire.Failed).Code)

	old.after(0, &wire.DBGet{Context: 4, DO: id})
	require.IsType(t, &wire.DBObject{}, old.answers[4], "a role that is still asked goes on")
}
