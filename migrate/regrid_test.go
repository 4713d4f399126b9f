package migrate_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/migrate"
)

func growLand(r *do.Registry, land do.ID) error {
	before := do.Grid{Cols: 101, Rows: 101, Cell: 20, Radius: 1}
	after := do.Grid{Cols: 60_001, Rows: 60_001, Cell: 20, Radius: 1}
	return migrate.Register(r, migrate.Regrid(1, land, before, after))
}

func TestRegridIsCheckedWhenItIsRegistered(t *testing.T) {
	land := do.WellKnown(1)
	require.NoError(t, growLand(do.NewRegistry(), land))
	require.ErrorContains(t, growLand(do.NewRegistry(), do.ID{}), "step 1: it needs the id")

	from := do.Grid{Cols: 1, Rows: 1, Cell: 33}
	for want, to := range map[string]do.Grid{"0 x 0 cells": {}, "32 times smaller": {Cols: 33, Rows: 33, Cell: 1}} {
		require.ErrorContains(t, migrate.Register(do.NewRegistry(), migrate.Regrid(1, land, from, to)), want)
	}
}
