package aicore

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// Meadow is what sheep walk on.
type Meadow struct {
	do.Object
	Ground do.Grid `do:"required,broadcast,grid"`
}

type Sheep struct {
	do.Object
	Pos coretest.Ground `do:"required,broadcast,position"`
}

// rules 164, 169: what an AI walks over a grid goes to the next cell with the position that is there.
func TestRule169AIWalks(t *testing.T) {
	x := newAITest(t, func(c *Config) {
		c.Registry = do.NewRegistry()
		require.NoError(t, c.Registry.Class(Meadow{}))
		require.NoError(t, c.Registry.Class(Sheep{}))
	})
	meadow, sheep := do.New[Meadow](), do.New[Sheep]()
	meadow.Ground = do.Grid{Start: 20, Cols: 2, Rows: 1, Cell: 10, Hysteresis: 1}
	require.NoError(t, x.a.Create(meadow, Place{ID: coretest.Street}))
	sheep.Pos.X = -5
	require.NoError(t, x.a.Create(sheep, Place{At: coretest.StreetAt}))
	x.sent()

	sheep.Pos.X = 0.5
	require.NoError(t, x.a.Walk(&sheep.Object))
	require.IsType(t, &wire.SetFields{}, x.one())
	sheep.Pos.X = 1.5
	require.NoError(t, x.a.Walk(&sheep.Object))
	ops := x.one().(*wire.Bundle).Ops
	require.Len(t, ops, 2)
	require.Equal(t, 1, ops[0].Fields.Len())
	require.Equal(t, do.Location{Parent: coretest.Street, Zone: 21}, ops[1].Location)
	sheep.Pos.X = 12
	require.ErrorIs(t, x.a.Walk(&sheep.Object), repository.ErrOffGrid)

	require.NoError(t, sheep.Move(do.Location{Parent: do.WellKnown(11), Zone: 20}))
	x.sent()
	require.ErrorIs(t, x.a.Walk(&sheep.Object), repository.ErrNoObject, "whether there is a grid is not known")
	require.Empty(t, x.sent())
}
